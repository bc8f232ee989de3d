//! What a cluster must do: invariants, dead ends, the rules of succession, and the limits of the exam.

pub mod checkers;
pub mod cluster_state;
pub mod dead_ends;
pub mod exam;
pub mod programs;
pub mod renamed;
pub mod succession;
