//! Reports panics as text, so that one bad run does not end all others and no panic is lost.

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, Location, catch_unwind};
use std::sync::Once;

thread_local! {
    /// Whether panics are only returned and not printed.
    static IS_CATCHING: Cell<bool> = const { Cell::new(false) };
    static IS_WATCHING: Cell<bool> = const { Cell::new(false) };
    static MESSAGES: RefCell<Vec<Panic>> = const { RefCell::new(Vec::new()) };
}

#[derive(Clone, Debug)]
pub struct Panic {
    pub text: String,
    /// File, line and column.
    pub place: String,
}

impl Panic {
    fn in_words(self) -> String {
        format!("{} at {}", self.text, self.place)
    }
}

/// Calls `work`. If it panics, returns the message and its place in the code.
///
/// # Errors
/// The message of the panic.
pub fn catch<T>(work: impl FnOnce() -> T) -> Result<T, String> {
    catch_with_place(work).map_err(Panic::in_words)
}

/// As [`catch`].
///
/// # Errors
/// The panic.
pub fn catch_with_place<T>(work: impl FnOnce() -> T) -> Result<T, Panic> {
    install_hook();
    let before = IS_CATCHING.replace(true);
    let outcome = catch_unwind(AssertUnwindSafe(work));
    IS_CATCHING.set(before);
    // `resume_unwind` does not call the hook.
    outcome.map_err(|payload| {
        MESSAGES
            .with_borrow_mut(Vec::pop)
            .unwrap_or_else(|| describe(&*payload, None))
    })
}

#[must_use]
pub fn describe(payload: &dyn Any, place: Option<&Location<'_>>) -> Panic {
    let text = payload.downcast_ref::<&str>().copied();
    let text = text.or_else(|| payload.downcast_ref::<String>().map(String::as_str));
    Panic {
        text: text.unwrap_or("no message").to_owned(),
        place: place.map_or_else(|| "an unknown place".to_owned(), Location::to_string),
    }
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
    MESSAGES.take().into_iter().map(Panic::in_words).collect()
}

/// Only a hook gets the line of code that panicked. It calls the previous hook too, for example that of the test
/// harness, unless a panic is caught.
fn install_hook() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let before = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            if IS_CATCHING.get() || IS_WATCHING.get() {
                let seen = describe(panic.payload(), panic.location());
                MESSAGES.with_borrow_mut(|messages| messages.push(seen));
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
