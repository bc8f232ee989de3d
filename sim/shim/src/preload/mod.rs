//! The functions that replace those of the C library.
//!
//! Their callers are C programs, so each function is sound if its caller keeps the contract of the function that it
//! replaces. The `SAFETY` comments call that "the caller's contract".

/// Defines functions of the C library. They get their names only in the shared library; otherwise they would replace the
/// functions of redrill itself.
macro_rules! replace {
    ($($(#[$doc:meta])* fn $name:ident($($argument:tt)*) $(-> $result:ty)? $body:block)*) => {$(
        $(#[$doc])*
        #[cfg_attr(preloaded, unsafe(no_mangle))]
        pub(super) unsafe extern "C" fn $name($($argument)*) $(-> $result)? $body
    )*};
}

/// The function of the C library that one of ours hides.
macro_rules! hidden {
    ($name:literal as fn($($argument:ty),*) -> $result:ty) => {{
        use core::sync::atomic::{AtomicPtr, Ordering::Relaxed};
        static FOUND: AtomicPtr<u8> = AtomicPtr::new(core::ptr::null_mut());
        if FOUND.load(Relaxed).is_null() {
            FOUND.store(super::system::dlsym(super::system::RTLD_NEXT, $name.as_ptr()), Relaxed);
        }
        core::mem::transmute::<*mut u8, unsafe extern "C" fn($($argument),*) -> $result>(FOUND.load(Relaxed))
    }};
}

mod children;
mod clock;
mod descriptors;
mod files;
mod locks;
mod machine;
mod readiness;
mod signals;
mod sockets;
mod system;
mod threads;
mod tls;
mod transfer;
mod turn;
mod unsupported;

#[cfg(preloaded)]
#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    system::abort()
}
