//! The runtime in real shells, against real servers on loopback.

mod conditions;
mod counts;
mod scripts;
mod servers;
