//! Reports panics as text, so that one bad run does not end all others and no panic is lost.

use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Once;

thread_local! {
    /// Whether panics are only returned and not printed.
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
    static IS_WATCHING: Cell<bool> = const { Cell::new(false) };
    static MESSAGES: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
}

/// Calls `work`. If it panics, returns the message and its place in the code.
///
/// # Errors
/// The message of the panic.
pub fn catch<T>(work: impl FnOnce() -> T) -> Result<T, String> {
    install_hook();
    let before = IS_CATCHING.replace(true);
    let outcome = catch_unwind(AssertUnwindSafe(work));
    IS_CATCHING.set(before);
    outcome.map_err(|_| {
        let message = MESSAGES.with_borrow_mut(Vec::pop);
        message.unwrap_or_else(|| "a panic without a message".to_owned())
    })
}

/// From now on, remembers the panics of this thread until [`seen`] is called. Async runtimes catch the panics of their
/// tasks, and the code that spawned a task may never ask for its result.
pub fn watch() {
    install_hook();
    IS_WATCHING.set(true);
    MESSAGES.with_borrow_mut(Vec::clear);
}

/// The panics of this thread since [`watch`], each with its place in the code.
#[must_use]
pub fn seen() -> Vec<String> {
    IS_WATCHING.set(false);
    MESSAGES.take()
}

/// Only a hook gets the line of code that panicked. It calls the previous hook too, for example that of the test
/// harness, unless a panic is caught.
fn install_hook() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if IS_CATCHING.get() || IS_WATCHING.get() {
                let payload = panic.payload();
                let text = payload.downcast_ref::<&str>().copied();
                let text = text.or_else(|| payload.downcast_ref::<String>().map(String::as_str));
                let text = text.unwrap_or("no message");
                let place = panic.location();
                let place = place.map_or_else(String::new, |place| format!(" at {place}"));
                MESSAGES.with_borrow_mut(|messages| messages.push(format!("{text}{place}")));
            }
            if !IS_CATCHING.get() {
                before(panic);
            }
        }));
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[allow(clippy::panic)]
    fn a_panic_becomes_a_message_with_its_place() {
        assert_eq!(catch(|| 3), Ok(3));
        let message = catch(|| panic!("too many {}", "cooks")).unwrap_err();
        assert!(message.starts_with("too many cooks at "), "{message}");
        assert!(message.contains("panics.rs:"), "{message}");
    }

    #[test]
    #[allow(clippy::panic)]
    fn a_panic_that_others_catch_is_seen() {
        watch();
        assert!(catch_unwind(|| panic!("nobody asks")).is_err());
        let seen = seen();
        assert!(
            seen.len() == 1 && seen[0].starts_with("nobody asks at "),
            "{seen:?}"
        );
    }
}
