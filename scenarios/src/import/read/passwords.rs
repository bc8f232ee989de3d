//! Hides passwords in pasted text, because error messages show its lines.

pub(crate) use crate::drill::pasted_passwords::hidden;
