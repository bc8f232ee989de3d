//! A broken assumption ends the command at once, so that no verdict can follow from it.
//!
//! Unwinding would not do: an async runtime catches the panics of its tasks, and goes on.

use std::io::{Write, stderr};

use redrill_reports::summary::command_line;
use redrill_sim::panics::{Panic, describe};

/// As for any Rust program that panics.
const EXIT_CODE: i32 = 101;

/// [`redrill::sim::panics::catch`] still gets its panics.
pub(crate) fn end_at_any_panic() {
    std::panic::set_hook(Box::new(|info| {
        let panic = describe(info.payload(), info.location());
        let message = words(&panic, &crate::secrets::shown_words());
        // The thread may hold the lock of `output`.
        let _ = writeln!(stderr(), "{message}");
        if std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0") {
            let _ = writeln!(stderr(), "{}", std::backtrace::Backtrace::force_capture());
        }
        redrill_sim::exit_during_runs(EXIT_CODE)
    }));
}

fn words(Panic { text, place }: &Panic, command: &[String]) -> String {
    format!(
        "internal error: {text}\n  at {place}\n\
         This is a bug in redrill {}, so there is no verdict. Please report it,\nwith this command and its files:\n  {}",
        env!("CARGO_PKG_VERSION"),
        command_line(command)
    )
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    const IS_CHILD: &str = "REDRILL_TEST_PANICS";

    #[test]
    #[allow(clippy::print_stdout)]
    fn a_panic_that_is_swallowed_still_ends_the_command_without_a_verdict() {
        let name = "a_panic_that_is_swallowed";
        if std::env::var_os(IS_CHILD).is_some() {
            super::end_at_any_panic();
            let _ = std::thread::spawn(|| assert_eq!(1 + 1, 3, "an assumption")).join();
            println!("PASS");
            return;
        }
        let mut child = Command::new(std::env::current_exe().unwrap());
        let done = child
            .args([name, "--nocapture"])
            .env(IS_CHILD, "1")
            .output()
            .unwrap();
        let said = String::from_utf8_lossy(&done.stderr);
        assert_eq!(done.status.code(), Some(101), "{said}");
        assert!(
            said.starts_with("internal error: ") && said.contains("an assumption"),
            "{said}"
        );
        assert!(said.contains(&format!("{name} --nocapture")), "{said}");
        assert!(!String::from_utf8_lossy(&done.stdout).contains("PASS"));
    }
}
