//! Pages, pictures and terminal timelines. They show results, and decide nothing.

pub mod charts;
pub mod html;
pub mod perfetto;
pub mod terminal;
pub mod timeline;
