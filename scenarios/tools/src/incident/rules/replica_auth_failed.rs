use redrill_reports::diagnostics::NextStep;

pub(crate) fn set_masterauth() -> NextStep {
    NextStep::new(
        "Set masterauth (with ACL users also masteruser) on all nodes, and in their redis.conf",
    )
}
