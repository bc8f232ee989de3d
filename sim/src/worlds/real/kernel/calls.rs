//! Passes each call of the shim to the code that answers it.

use redrill_process::shim::{Call, NO_DEADLINE, Request};

use super::errno::{EAGAIN, EINTR, EINVAL, ENOSYS, ESRCH, ETIMEDOUT};
use super::tasks::MAIN;
use super::{Kernel, Layer, Outside, ns};

/// How long a call keeps the event loop busy. Redis 7.0.15 needs 12 µs to read a request and write the reply, and 50 µs
/// to accept a connection and close it.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "other calls are rare or quick"
)]
const fn work_ns(call: Call) -> i64 {
    match call {
        Call::Read | Call::DidRead | Call::Write | Call::DidWrite => 6_000,
        Call::Accept | Call::Connect => 30_000,
        Call::Close => 20_000,
        Call::Logged => 10_000,
        _ => 0,
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "each method is about one kind of call"
)]
impl Kernel {
    /// Carries out a call without a result, or lets the task wait for the result.
    pub(super) fn carry_out(
        &mut self,
        task: usize,
        request: Request<'_>,
        outside: &mut Outside<'_>,
    ) {
        let Request {
            call,
            numbers: [first, second, third, fourth],
            bytes,
        } = request;
        let (Some(pid), object) = (self.tasks.get(task).map(|it| it.pid), first as usize) else {
            return;
        };
        if task == MAIN {
            self.spend(work_ns(call));
        }
        match call {
            Call::Bind => self.bind(object, bytes),
            Call::NoDelay => self.set_nodelay(object, second != 0, outside),
            Call::Shutdown => self.shut_down(object, second != 0, outside),
            Call::Close => self.close(pid, object, outside),
            Call::DidRead => self.consume(object, second as usize, outside),
            Call::DidWrite => _ = self.write(object, bytes, true, outside),
            Call::Decrypted => outside
                .traffic
                .read(object, Layer::Tls, bytes, outside.now_us),
            Call::Encrypted => outside.traffic.wrote(object, Layer::Tls, bytes),
            Call::Watch => self.watch(object, second as usize, u32::try_from(third).ok(), fourth),
            Call::Wake => self.wake((second == 0).then_some(pid), first),
            Call::Remove => self.remove(pid, first as usize, second != 0),
            Call::Forked => self.forked(first as usize, second, outside),
            Call::Signal => self.signal(pid, object, second as u32),
            Call::Refused => self.refused(first, bytes),
            Call::Ignored => self.ignore(String::from_utf8_lossy(bytes).into_owned()),
            Call::IgnoredOption => self.ignore_option(request.numbers, outside),
            Call::Unsupported => {
                self.unsupported(first, bytes);
                self.begin_waiting(task, request, outside);
            }
            Call::StateClosed => outside.folder.read_state(),
            Call::Logged => self.has_logged = true,
            _ => self.begin_waiting(task, request, outside),
        }
    }

    fn begin_waiting(&mut self, task: usize, request: Request<'_>, outside: &mut Outside<'_>) {
        let [first, second, _, fourth] = request.numbers;
        let deadline_ns = match request.call {
            Call::Sleep | Call::Poll | Call::Contend => first,
            Call::Wait => second,
            Call::Read | Call::Peek | Call::Write if second != 0 => fourth,
            Call::EpollWait => self.deadline_of_epoll(second, fourth != 0),
            Call::Sync => self.now_ns() + ns(outside.folder.disk.sync_time_us(outside.now_us)),
            Call::AwaitSync => {
                let mut tasks = self.tasks.iter();
                let sync =
                    tasks.find(|(_, it)| it.call == Some(Call::Sync) && it.numbers[0] == first);
                sync.map_or(0, |(_, sync)| sync.deadline_ns)
            }
            _ => NO_DEADLINE,
        };
        self.progress += u64::from(request.call != Call::Contend);
        if !self.tasks[task].is_parked() {
            self.tasks[task].wait_for(request, deadline_ns, self.progress);
        }
    }

    /// The result of the call that a task waits for; `None` if it must wait longer.
    pub(super) fn attempt(&mut self, task: usize, outside: &mut Outside<'_>) -> Option<i64> {
        if self.sends_too_early(task, outside) {
            self.waits.has_deferred = true;
            return None;
        }
        let waiting = &self.tasks[task];
        let Some(call) = waiting.call else {
            return Some(0);
        };
        let [first, second, third, _] = waiting.numbers;
        let (pid, object, blocks) = (waiting.pid, first as usize, second != 0);
        let is_due = waiting.deadline_ns <= self.now_ns();
        let is_interrupted = waiting.signals != 0 && !self.is_asking && !waiting.is_parked();
        let result = match call {
            Call::Compute => 0,
            Call::Contend => {
                return (self.progress > waiting.progress || is_due || is_interrupted).then_some(0);
            }
            Call::Wait if is_interrupted => return Some(EINTR),
            Call::Wait => return is_due.then_some(ETIMEDOUT),
            Call::AwaitSync => return is_due.then_some(0),
            Call::Sync => return is_due.then(|| self.end_sync(pid, first as i32, outside)),
            Call::Sleep => {
                if is_due {
                    0
                } else {
                    EAGAIN
                }
            }
            Call::EpollWait => self.epoll_wait(task, is_due, outside),
            Call::Unsupported => ENOSYS,
            Call::Raise => {
                match self
                    .process
                    .signal(self.real_pid(pid), first as u32, second as i32)
                {
                    true => 0,
                    false => ESRCH,
                }
            }
            Call::Thread => return Some(self.add_thread(pid)),
            Call::Fork => return Some(self.fork(pid)),
            Call::WaitChild => self.wait_for_child(first, blocks),
            Call::Kill => self.kill_child(first as u32, second as u32, outside),
            Call::Read => self.read(object, third as usize, outside),
            Call::Peek => self.peek(object, third as usize, outside),
            Call::Accept => self.accept(pid, object, outside),
            _ => {
                let bytes = std::mem::take(&mut self.tasks[task].bytes);
                let result = self.attempt_with(call, (pid, first, second), &bytes, is_due, outside);
                self.tasks[task].bytes = bytes;
                result
            }
        };
        let may_block =
            blocks && !is_due || matches!(call, Call::Sleep | Call::EpollWait | Call::Poll);
        match result == EAGAIN && may_block {
            true => is_interrupted.then_some(EINTR),
            false => Some(result),
        }
    }

    fn attempt_with(
        &mut self,
        call: Call,
        (pid, first, second): (u32, i64, i64),
        bytes: &[u8],
        is_due: bool,
        outside: &mut Outside<'_>,
    ) -> i64 {
        let object = first as usize;
        match call {
            Call::Socket => self.socket(pid),
            Call::Listen => self.listen(object, second as usize, outside),
            Call::Connect => self.connect(object, bytes, second != 0, outside),
            Call::Address => self.address(object, second != 0, outside),
            Call::TakeError => -self.take_error(object, outside).unwrap_or(0),
            Call::Resolve => self.resolve(bytes, outside),
            Call::Pipe => self.pipe(pid),
            Call::Counter => self.counter(pid, first as u64),
            Call::Epoll => self.epoll(pid),
            Call::Write => self.write(object, bytes, false, outside),
            Call::Poll => self.poll(bytes, is_due, outside),
            _ => EINVAL,
        }
    }

    fn end_sync(&mut self, pid: u32, fd: i32, outside: &mut Outside<'_>) -> i64 {
        (outside.folder).synced(&self.process.file_of(self.real_pid(pid), fd));
        0
    }
}
