//! What the runs of one drill have shown: measures, expectations and the verdict.

pub mod advice;
pub mod expectations;
pub(crate) mod facts;
pub mod goal;
pub mod lead;
pub mod measures;
pub mod summary;
pub(crate) mod words;
