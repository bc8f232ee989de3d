//! Rules that propose changes to a healthy cluster. They run nothing, so they may be simple and wrong.

pub mod configure;
pub mod moves;
pub mod next_start;
pub mod placement;
pub mod settings;
pub mod trade_offs;
