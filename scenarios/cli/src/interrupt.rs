//! The signals that end a command early.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::output;

/// What shells report for a process that SIGINT has ended.
const INTERRUPTED: i32 = 130;

/// `timeout` and `cargo run` can deliver one request as two signals, within this time.
const SAME_REQUEST: Duration = Duration::from_millis(200);

/// A flag that Ctrl-C sets, or a request to terminate. A second one ends the process at once.
pub(crate) fn flag() -> Arc<AtomicBool> {
    let stop = Arc::new(AtomicBool::new(false));
    if let Err(error) = watch(Some(Arc::clone(&stop))) {
        output::message(&format!("Ctrl-C will not print a summary: {error}"));
    }
    stop
}

/// For a command that has nothing to save: the first request ends it, but leaves no temporary folder.
pub(crate) fn exit_at_once() {
    // Without the watcher, the signal itself ends the process.
    let _ = watch(None);
}

fn watch(stop: Option<Arc<AtomicBool>>) -> std::io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let watcher = runtime.spawn(async move {
        requested().await;
        if let Some(stop) = stop {
            stop.store(true, Ordering::Relaxed);
            output::message("stopping after the current runs; press Ctrl-C again to stop now");
            tokio::time::sleep(SAME_REQUEST).await;
            requested().await;
        }
        redrill_sim::exit_during_runs(INTERRUPTED)
    });
    // Lets that task install its handlers.
    runtime.block_on(tokio::task::yield_now());
    std::thread::Builder::new().spawn(move || runtime.block_on(watcher))?;
    Ok(())
}

/// Waits for Ctrl-C, or a request to terminate. We do not catch SIGHUP, because that would defeat `nohup`.
pub(crate) async fn requested() {
    #[cfg(unix)]
    {
        use tokio::signal::unix::{SignalKind, signal};
        if let Ok(mut terminate) = signal(SignalKind::terminate()) {
            tokio::select! {
                Ok(()) = tokio::signal::ctrl_c() => return,
                _ = terminate.recv() => return,
            }
        }
    }
    if tokio::signal::ctrl_c().await.is_err() {
        std::future::pending::<()>().await;
    }
}
