//! Carries out the node's disk actions: appending to the append-only file, rewriting it, and saving
//! RDB files. Long operations run in the background and report their result to the node later.

use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use redrill_node::{AppendSync, CommandLine, FromDisk, Input, LogLevel, Rewrite, Save};

use super::descriptors::{BackgroundTask, Kind, TaskResult};
use super::{EventLoop, Exit, ServeError};
use crate::clock::Clock;
use crate::data::{RewriteOutcome, SaveOutcome, WriteResult};
use crate::disk::Disk;
use crate::file_system::{DataFile, os_error_text};
use crate::network::Network;
use crate::observer::Observer;
use crate::ready::Token;

/// The append-only file (AOF).
impl<N: Network, C: Clock, D: Disk, O: Observer> EventLoop<N, C, D, O> {
    /// Writes commands to the append-only file and syncs it as the node requests. Unlike the state
    /// file, this does not flush the output that was queued before.
    pub(super) async fn append(
        &mut self,
        commands: &[CommandLine],
        sync: AppendSync,
    ) -> Result<(), Exit> {
        if !commands.is_empty() {
            let ready = self.disk.ready_to_append();
            self.control.wait_for(ready).await.ok_or(Exit::Killed)?;
        }
        let now_s = self.clock.now().mono.0 / 1_000_000;
        let written = self.data.append(commands, now_s);
        self.log_lines();
        match written {
            WriteResult::Failed(error) if sync == AppendSync::Wait => {
                self.warn(
                    "Can't recover from AOF write error when the AOF fsync policy is 'always'. \
                     Exiting...",
                );
                return Err(ServeError::Append(error).into());
            }
            WriteResult::Failed(error) => {
                let reason = os_error_text(&error).into();
                self.report(FromDisk::AppendFailed(reason));
                return Ok(());
            }
            WriteResult::Complete { recovered } => {
                if recovered {
                    self.report(FromDisk::AppendRecovered);
                }
            }
        }
        match sync {
            AppendSync::No => Ok(()),
            AppendSync::Wait => self.sync_now().await,
            AppendSync::Beside => {
                match self.data.file_to_sync() {
                    Some(mut file) => {
                        self.disk.append_sync_begins();
                        let sync = self.disk.run_in_background(move || file.sync());
                        self.spawn_task(Box::pin(async { sync.await.map(TaskResult::Synced) }));
                    }
                    None => self.report(FromDisk::AppendSynced(Ok(()))),
                }
                Ok(())
            }
        }
    }

    async fn sync_now(&mut self) -> Result<(), Exit> {
        let Some(file) = self.data.file_to_sync() else {
            return Ok(());
        };
        if let Err(error) = self.sync(file).await? {
            let reason = os_error_text(&error);
            self.warn(&format!(
                "Can't persist AOF for fsync error when the AOF fsync policy is 'always': \
                 {reason}. Exiting..."
            ));
            return Err(ServeError::Append(error).into());
        }
        Ok(())
    }

    /// Syncs a file. The event loop is blocked until the sync is done.
    async fn sync(&mut self, mut file: Box<dyn DataFile>) -> Result<std::io::Result<()>, Exit> {
        let work = self.disk.run_blocking(move || file.sync());
        self.control.wait_for(work).await.ok_or(Exit::Killed)
    }

    /// Closes the append-only file after `CONFIG SET appendonly no`.
    pub(super) async fn stop_appending(&mut self) -> Result<(), Exit> {
        let Some(file) = self.data.stop_appending() else {
            return Ok(());
        };
        if let Err(error) = self.sync(file).await? {
            let reason = os_error_text(&error);
            self.warn(&format!("Fail to fsync the AOF file: {reason}"));
        }
        self.log_lines();
        Ok(())
    }

    /// Loads the append-only file into the running node (`DEBUG LOADAOF`).
    pub(super) async fn reload(&mut self, commands: &[CommandLine]) -> Result<(), Exit> {
        self.append(commands, AppendSync::No).await?;
        let Self { data, clock, .. } = self;
        let loaded = self
            .control
            .change_node(|node| data.reload(node, &|| clock.now()));
        self.log_lines();
        match loaded {
            Some(Err(error)) => Err(ServeError::Load(error).into()),
            Some(Ok(())) | None => Ok(()),
        }
    }

    pub(super) fn rewrite(&mut self, rewrite: Rewrite) {
        self.update_data_config();
        let started = self.data.start_rewrite(rewrite, self.unix_s());
        self.log_lines();
        match started {
            Err(reason) => self.report(FromDisk::RewriteBegan(Err(reason))),
            Ok((job, old)) => {
                self.report(FromDisk::RewriteBegan(Ok(())));
                if let Some(mut old) = old {
                    let sync = self.disk.run_in_background(move || old.sync());
                    self.spawn_task(Box::pin(async {
                        sync.await.map(|_| TaskResult::OldIncrementSynced)
                    }));
                }
                let work = self.disk.run_in_background(move || job.run());
                self.spawn_task(Box::pin(async { work.await.map(TaskResult::Rewritten) }));
            }
        }
    }

    fn rewritten(&mut self, done: RewriteOutcome) -> Option<FromDisk> {
        let result = self.data.finish_rewrite(done);
        self.log_lines();
        result.map(FromDisk::Rewritten)
    }
}

/// RDB files.
impl<N: Network, C: Clock, D: Disk, O: Observer> EventLoop<N, C, D, O> {
    pub(super) async fn save(&mut self, save: Save) -> Result<(), Exit> {
        self.update_data_config();
        let in_background = save.beside;
        let job = self.data.prepare_save(save, self.unix_s());
        self.log_lines();
        if in_background {
            let work = self.disk.run_in_background(move || job.run());
            self.spawn_task(Box::pin(async { work.await.map(TaskResult::Saved) }));
            return Ok(());
        }
        let work = self.disk.run_blocking(move || job.run());
        let done = self.control.wait_for(work).await.ok_or(Exit::Killed)?;
        let event = self.saved(done);
        if let Some(event) = event {
            self.report(event);
        }
        Ok(())
    }

    fn saved(&mut self, done: SaveOutcome) -> Option<FromDisk> {
        let SaveOutcome { lines, result, .. } = self.data.finish_save(done)?;
        self.data.lines.extend(lines);
        self.log_lines();
        Some(FromDisk::Saved(result))
    }
}

/// Background tasks.
impl<N: Network, C: Clock, D: Disk, O: Observer> EventLoop<N, C, D, O> {
    fn spawn_task(&mut self, task: BackgroundTask) {
        self.descriptors.add(|_| Kind::Task(task));
    }

    /// Checks whether a background task is done, and reports its result to the node.
    pub(super) async fn poll_task(&mut self, token: Token) -> Result<(), Exit> {
        let Some(descriptor) = self.descriptors.get_mut(token) else {
            return Ok(());
        };
        let Kind::Task(task) = &mut descriptor.kind else {
            return Ok(());
        };
        let waker = Waker::from(Arc::clone(&descriptor.readiness));
        let result = match task.as_mut().poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(result) => result,
            Poll::Pending => return Ok(()),
        };
        self.close(token);
        let event = match result {
            Some(TaskResult::Synced(result)) => {
                let result = result.map_err(|error| os_error_text(&error).into());
                Some(FromDisk::AppendSynced(result))
            }
            Some(TaskResult::Rewritten(done)) => self.rewritten(done),
            Some(TaskResult::Saved(done)) => self.saved(done),
            Some(TaskResult::OldIncrementSynced) | None => None,
        };
        match event {
            Some(event) => self.handle_input(Input::Disk(event)).await,
            None => Ok(()),
        }
    }

    /// Queues a result for the node, which receives it after its current actions are carried out.
    fn report(&mut self, event: FromDisk) {
        self.pending_inputs.push_back(Input::Disk(event));
    }

    /// Applies changes that clients made with `CONFIG SET`.
    fn update_data_config(&mut self) {
        let data = &mut self.data;
        self.control
            .with_node(|node| data.update_config(node.config()));
    }

    fn unix_s(&self) -> i64 {
        self.clock.now().wall.0.div_euclid(1000)
    }

    fn warn(&self, line: &str) {
        self.observer.log(self.clock.now(), LogLevel::Warning, line);
    }

    fn log_lines(&mut self) {
        for (level, line) in self.data.lines.drain(..) {
            self.observer.log(self.clock.now(), level, &line);
        }
    }
}
