//! Hides passwords in pasted text, because error messages show its lines.

pub(crate) use redrill::drill::pasted_passwords::hidden;
