//! The content of error variants that only keep an old name.

use std::convert::Infallible;
use std::fmt;
use std::marker::PhantomData;
use std::ops::Deref;

/// The content of an error's variant with an old name. redrill returns the new variant, so there is no value of this
/// type, and a `match` can omit the old variant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Unused<T> {
    #[doc(hidden)]
    Never(Infallible, PhantomData<T>),
}

impl<T> Deref for Unused<T> {
    type Target = T;

    fn deref(&self) -> &T {
        let Self::Never(never, _) = self;
        match *never {}
    }
}

impl<T: fmt::Display> fmt::Display for Unused<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(formatter)
    }
}
