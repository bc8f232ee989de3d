//! Pages, pictures and terminal timelines. They show results, and decide nothing.

#[cfg(feature = "command")]
pub mod charts;
pub mod html;
#[cfg(feature = "command")]
pub mod perfetto;
#[cfg(feature = "command")]
pub mod terminal;
pub mod timeline;
