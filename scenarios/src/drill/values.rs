//! Rust values as values of a drill.

use std::time::Duration;

use toml::Value;

/// What a key of a [`NewDrill`](crate::NewDrill) can have: a text, a number, a `bool`, a [`Duration`], an array or a vector of
/// these, or anything that converts to a `toml::Value`.
///
/// The compiler infers `Kind`. It keeps apart the types that the `toml` crate converts, and those that we do.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be a value of a drill",
    label = "use a text, a number, a bool, a Duration, or an array of these"
)]
pub trait DrillValue<Kind> {
    #[doc(hidden)]
    fn into_toml(self) -> Value;
}

#[derive(Debug)]
pub struct OfToml;

#[derive(Debug)]
pub struct Plain;

#[derive(Debug)]
pub struct ListOf<Kind>(Kind);

impl<T: Into<Value>> DrillValue<OfToml> for T {
    fn into_toml(self) -> Value {
        self.into()
    }
}

impl DrillValue<Plain> for Duration {
    fn into_toml(self) -> Value {
        exact_time(self.as_micros()).into()
    }
}

impl DrillValue<Plain> for &String {
    fn into_toml(self) -> Value {
        self.as_str().into()
    }
}

macro_rules! integers {
    ($($type:ty),*) => {$(
        impl DrillValue<Plain> for $type {
            /// TOML has no larger integers. As a text, such a number gets the message of its key.
            fn into_toml(self) -> Value {
                i64::try_from(self).map_or_else(|_| self.to_string().into(), Value::Integer)
            }
        }
    )*};
}
integers!(u16, u64, usize);

impl<Kind, T: DrillValue<Kind>, const N: usize> DrillValue<ListOf<Kind>> for [T; N] {
    fn into_toml(self) -> Value {
        list(self)
    }
}

impl<Kind, T: DrillValue<Kind> + Clone> DrillValue<ListOf<Kind>> for &[T] {
    fn into_toml(self) -> Value {
        list(self.iter().cloned())
    }
}

/// `toml` converts the other vectors.
impl<T: DrillValue<Plain>> DrillValue<ListOf<Plain>> for Vec<T> {
    fn into_toml(self) -> Value {
        list(self)
    }
}

fn list<Kind>(items: impl IntoIterator<Item = impl DrillValue<Kind>>) -> Value {
    Value::Array(items.into_iter().map(DrillValue::into_toml).collect())
}

/// A duration in the largest unit that loses nothing.
pub(crate) fn exact_time(us: u128) -> String {
    if us.is_multiple_of(1_000_000) {
        format!("{}s", us / 1_000_000)
    } else if us.is_multiple_of(1_000) {
        format!("{}ms", us / 1_000)
    } else {
        format!("{us}us")
    }
}
