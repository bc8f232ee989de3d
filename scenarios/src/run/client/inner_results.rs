//! Errors inside an `Ok`, as `timeout(…, check()).await` returns them.
//!
//! Released code may return any `Result<T, E>`, and stable Rust has no special case for a `T` that is a `Result` too. So we read
//! the name of the type and the number of its variant. Rust promises neither; a test shows when they change.

use std::any::type_name;
use std::mem::discriminant;

pub(super) const FAILED: &str = "the code returned Ok(Err(..)). Add `?` to see that inner error";

const RESULT: &str = "core::result::Result<";

pub(super) fn is_error<T>(value: &T) -> bool {
    let variant_of_errors = discriminant(&Err::<(), ()>(()));
    type_name::<T>().starts_with(RESULT)
        && format!("{:?}", discriminant(value)) == format!("{variant_of_errors:?}")
}

/// Whether code that returns this type can have an error that neither it nor [`is_error`] shows.
pub(crate) fn may_hide_error<R>() -> bool {
    let name = type_name::<R>();
    let inner = name.strip_prefix(RESULT).unwrap_or(name);
    inner.strip_prefix(RESULT).unwrap_or(inner).contains(RESULT)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::client::ClientResult;

    type Checked = Result<u8, String>;

    #[test]
    fn only_an_inner_error_fails() {
        assert!(
            Ok::<Checked, ()>(Err("missing".into()))
                .into_error()
                .is_some()
        );
        assert!(Ok::<Checked, ()>(Ok(1)).into_error().is_none());
        assert!(Ok::<_, ()>(Some(1)).into_error().is_none());
    }

    #[test]
    fn only_a_deeper_result_can_hide_its_error() {
        assert!(may_hide_error::<Result<Result<Checked, ()>, ()>>());
        assert!(may_hide_error::<Result<Vec<Checked>, ()>>());
        assert!(!may_hide_error::<Result<Checked, ()>>());
        assert!(!may_hide_error::<()>());
    }
}
