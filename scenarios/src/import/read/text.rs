use std::borrow::Cow;

/// The text of a file, as bytes or as a string.
pub trait Text {
    #[doc(hidden)]
    fn bytes(&self) -> &[u8];

    /// Bytes that are not UTF-8 become `�`.
    #[doc(hidden)]
    fn text(&self) -> Cow<'_, str> {
        String::from_utf8_lossy(self.bytes())
    }
}

macro_rules! texts {
    ($($type:ty),*) => {
        $(impl Text for $type {
            fn bytes(&self) -> &[u8] {
                self.as_ref()
            }
        })*
    };
}

texts!(str, String, [u8], Vec<u8>);

impl<const N: usize> Text for [u8; N] {
    fn bytes(&self) -> &[u8] {
        self
    }
}

impl Text for Cow<'_, str> {
    fn bytes(&self) -> &[u8] {
        self.as_bytes()
    }
}

impl<T: Text + ?Sized> Text for &T {
    fn bytes(&self) -> &[u8] {
        (**self).bytes()
    }
}
