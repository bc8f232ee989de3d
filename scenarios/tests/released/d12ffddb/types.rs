// Names every field and variant of the types that version 0.5 documents, hidden members too, and of
// the types in their documented fields. Non-exhaustive and opaque types are left out.
//
// Never edit this file. If it does not compile, neither does the code of some user: put the new
// field or variant into a new type instead.

use redrill::{
    BadShard, FinishedRun, InvalidDrill, LibraryDrill, Outcome, RunDrillError, TextStyle, import,
    reports, sim, sweep, upgrade,
};

fn bad_shard(value: &BadShard) {
    let BadShard = value;
}

fn finished_run(value: &FinishedRun<'_>) {
    let FinishedRun {
        summary,
        trace,
        findings,
        expectations,
        command,
    } = value;
}

fn invalid_drill(value: &InvalidDrill) {
    let InvalidDrill {
        errors,
        warnings,
        mistakes,
    } = value;
}

fn library_drill(value: &LibraryDrill) {
    let LibraryDrill { name, text } = value;
}

fn outcome(value: &Outcome) {
    let Outcome { summary, report } = value;
}

fn run_drill_error(value: &RunDrillError) {
    match value {
        RunDrillError::NoSeeds(_) => {}
        RunDrillError::BadSeed(_) => {}
        RunDrillError::Run(_) => {}
        RunDrillError::Impossible(_) => {}
    }
}

fn text_style(value: &TextStyle) {
    let TextStyle {
        color,
        width_columns,
    } = value;
}

fn import_import_error(value: &import::ImportError) {
    use import::ImportError;
    match value {
        ImportError::Unreadable(_) => {}
        ImportError::Empty => {}
        ImportError::NoList => {}
        ImportError::Bold { .. } => {}
        ImportError::Configuration => {}
        ImportError::ServerError(_) => {}
        ImportError::NoNodes => {}
        ImportError::MasterMissing { replica, master } => {}
        ImportError::Incomplete(_) => {}
        ImportError::NoSettings => {}
        ImportError::BadSetting {
            line,
            text,
            problem,
        } => {}
        ImportError::NoZone(_) => {}
        ImportError::TwoZones {
            node,
            first,
            second,
        } => {}
        ImportError::NoSuchNode { zone, pattern } => {}
        ImportError::NobodyThere { zone, pattern } => {}
    }
}

fn import_imported_drill(value: &import::ImportedDrill) {
    let import::ImportedDrill {
        text,
        problems,
        warnings,
    } = value;
}

fn import_node_answers(value: &import::NodeAnswers) {
    let import::NodeAnswers {
        settings,
        writes_per_s,
        problems,
        ..
    } = value;
}

fn reports_expectations_evaluated_expectation(value: &reports::expectations::EvaluatedExpectation) {
    let reports::expectations::EvaluatedExpectation {
        text,
        line,
        measure,
        statistic,
        bound,
        measured,
        at_least,
        why_incomplete,
        samples,
        outcome,
    } = value;
}

fn reports_expectations_evaluated_step(value: &reports::expectations::EvaluatedStep) {
    let reports::expectations::EvaluatedStep {
        step,
        line,
        expected,
        failovers,
        not_replaced,
        outcome,
    } = value;
}

fn reports_expectations_expectation_outcome(value: &reports::expectations::ExpectationOutcome) {
    use reports::expectations::ExpectationOutcome;
    match value {
        ExpectationOutcome::Met => {}
        ExpectationOutcome::NotEnoughData => {}
        ExpectationOutcome::Missed => {}
    }
}

fn reports_expectations_value(value: &reports::expectations::Value) {
    let reports::expectations::Value { value, at_least } = value;
}

fn reports_measures_aftermath(value: &reports::measures::Aftermath) {
    let reports::measures::Aftermath {
        is_down,
        has_refused_replica,
        problems,
        at_end,
        repair,
    } = value;
}

fn reports_measures_failover(value: &reports::measures::Failover) {
    let reports::measures::Failover {
        node,
        promoted,
        epoch,
        how,
        step,
        weather,
        is_false,
        fault_at_ms,
        first_pfail_ms,
        fail_ms,
        election_start_ms,
        first_vote_ms,
        won_ms,
        state_ok_ms,
        write_gap_ms,
        write_gap_is_open,
        read_gap_ms,
        read_gap_is_open,
        first_write_ms,
    } = value;
}

fn reports_measures_failover_how(value: &reports::measures::FailoverHow) {
    use reports::measures::FailoverHow;
    match value {
        FailoverHow::Automatic => {}
        FailoverHow::Manual => {}
        FailoverHow::Force => {}
        FailoverHow::Takeover => {}
    }
}

fn reports_measures_latency(value: &reports::measures::Latency) {
    let reports::measures::Latency {
        p50_ms,
        p95_ms,
        p99_ms,
        max_ms,
    } = value;
}

fn reports_measures_measures(value: &reports::measures::Measures) {
    let reports::measures::Measures {
        observed_ms,
        failovers,
        outages,
        side_effects,
        aftermath,
        unanswered,
        false_failovers,
        mistakes,
        write_unavailable_ms,
        read_unavailable_ms,
        coverage_gap_ms,
        dual_master_ms,
        lost_acked_writes,
        lost_by_cause,
        losses,
        lost_shards,
        evicted_keys,
        has_evicted,
        operations,
        programs,
        bus_bytes_per_node_s,
        steps,
        lower_bounds,
    } = value;
}

fn reports_measures_mistakes(value: &reports::measures::Mistakes) {
    let reports::measures::Mistakes {
        lengths_ms,
        open_ms,
        failed,
    } = value;
}

fn reports_measures_operations(value: &reports::measures::Operations) {
    let reports::measures::Operations {
        total,
        ok,
        failed,
        failed_share,
        latency,
    } = value;
}

fn reports_measures_outage_reason(value: &reports::measures::OutageReason) {
    use reports::measures::OutageReason;
    match value {
        OutageReason::MasterLost => {}
        OutageReason::FullCoverage => {}
        OutageReason::NoQuorum => {}
        OutageReason::TooFewReplicas => {}
        OutageReason::DiskFailed => {}
        OutageReason::OutOfMemory => {}
        OutageReason::NotReady => {}
    }
}

fn reports_measures_problem(value: &reports::measures::Problem) {
    let reports::measures::Problem { problem, remedy } = value;
}

fn reports_measures_shard_outage(value: &reports::measures::ShardOutage) {
    let reports::measures::ShardOutage {
        shard,
        step,
        weather,
        from_ms,
        lasted_ms,
        is_open,
        is_permanent,
        reason,
        successor,
        failed_over,
        deserved_failover,
        write_gap_ms,
        write_gap_is_open,
        read_gap_ms,
        read_gap_is_open,
        known_bug,
        explanation,
    } = value;
}

fn reports_measures_side_effect(value: &reports::measures::SideEffect) {
    let reports::measures::SideEffect {
        from_ms,
        lasted_ms,
        explanation,
        has_lost_clients,
    } = value;
}

fn reports_measures_step_measure(value: &reports::measures::StepMeasure) {
    let reports::measures::StepMeasure {
        step,
        began_ms,
        failovers,
        not_replaced,
    } = value;
}

fn reports_measures_unanswered(value: &reports::measures::Unanswered) {
    let reports::measures::Unanswered {
        node,
        step,
        weather,
        fault_at_ms,
        out_ms,
        is_open,
        deserved_failover,
        write_gap_ms,
        write_gap_is_open,
        read_gap_ms,
        read_gap_is_open,
    } = value;
}

fn reports_parts_part(value: &reports::parts::Part) {
    let reports::parts::Part { number, of, seeds } = value;
}

fn reports_saved_bad_results(value: &reports::saved::BadResults) {
    use reports::saved::BadResults;
    match value {
        BadResults::NotJson(_) => {}
        BadResults::NotResults => {}
        BadResults::Malformed(_) => {}
        BadResults::Version { found, known } => {}
    }
}

fn reports_statistics_bound(value: &reports::statistics::Bound) {
    use reports::statistics::Bound;
    match value {
        Bound::At(_) => {}
        Bound::Censored => {}
        Bound::TooFew { needed } => {}
    }
}

fn reports_statistics_compared(value: &reports::statistics::Compared) {
    use reports::statistics::Compared;
    match value {
        Compared::Quantile(_) => {}
        Compared::Mean => {}
    }
}

fn reports_statistics_count(value: &reports::statistics::Count) {
    let reports::statistics::Count { hits, of } = value;
}

fn reports_statistics_difference(value: &reports::statistics::Difference) {
    let reports::statistics::Difference {
        compared,
        paired,
        runs,
        first,
        estimate,
        low,
        high,
        finding,
        unpaired_runs_needed,
        unpaired_runs_as_sure,
    } = value;
}

fn reports_statistics_finding(value: &reports::statistics::Finding) {
    use reports::statistics::Finding;
    match value {
        Finding::Lower => {}
        Finding::Higher => {}
        Finding::Inconclusive => {}
    }
}

fn reports_statistics_interval(value: &reports::statistics::Interval) {
    let reports::statistics::Interval { low, high } = value;
}

fn reports_statistics_quantiles(value: &reports::statistics::Quantiles) {
    let reports::statistics::Quantiles {
        count,
        min,
        p5,
        p50,
        p95,
        p99,
        max,
        mean,
        lower_bounds,
    } = value;
}

fn reports_statistics_rate(value: &reports::statistics::Rate) {
    let reports::statistics::Rate {
        estimate,
        low,
        high,
    } = value;
}

fn reports_summary_broken_rule(value: &reports::summary::BrokenRule) {
    let reports::summary::BrokenRule {
        code,
        at_ms,
        nodes,
        words,
        lines,
    } = value;
}

fn reports_summary_drill_outcome(value: &reports::summary::DrillOutcome) {
    use reports::summary::DrillOutcome;
    match value {
        DrillOutcome::Pass => {}
        DrillOutcome::Inconclusive => {}
        DrillOutcome::ExpectationMissed => {}
        DrillOutcome::InvariantBroken => {}
    }
}

fn reports_summary_failure(value: &reports::summary::Failure) {
    let reports::summary::Failure {
        outcome,
        seed,
        words,
        repeat,
    } = value;
}

fn reports_summary_invocation(value: &reports::summary::Invocation) {
    let reports::summary::Invocation {
        drill,
        world,
        set,
        further,
        test,
    } = value;
}

fn reports_summary_run_summary(value: &reports::summary::RunSummary) {
    let reports::summary::RunSummary {
        seed,
        verdict,
        measures,
        events,
        trace_hash,
        simulation,
        violations,
        invariants,
        not_checked,
        unknowns,
        steps_expected,
        unexpected_outages,
        client_errors,
        error,
        assumed,
        unknown_servers,
        weather_runs,
    } = value;
}

fn reports_summary_summary(value: &reports::summary::Summary) {
    let reports::summary::Summary {
        schema_version,
        drill,
        question,
        world,
        engine,
        unknown_servers,
        config,
        outcome,
        verdict,
        explanations,
        seeds,
        interrupted,
        runs,
        quantiles,
        expectations,
        failures,
    } = value;
}

fn reports_sweep_advice(value: &reports::sweep::Advice) {
    let reports::sweep::Advice {
        judged,
        pareto,
        chosen,
        uses_of_limit,
        preferred,
        costs,
        not_tested,
        record,
    } = value;
}

fn reports_sweep_axis(value: &reports::sweep::Axis) {
    let reports::sweep::Axis { path, values, own } = value;
}

fn reports_sweep_axis_value(value: &reports::sweep::AxisValue) {
    let reports::sweep::AxisValue { text, position } = value;
}

fn reports_sweep_configuration(value: &reports::sweep::Configuration) {
    let reports::sweep::Configuration {
        label,
        value_indexes,
        engine,
        config,
        runs,
    } = value;
}

fn reports_sweep_faults(value: &reports::sweep::Faults) {
    use reports::sweep::Faults;
    match value {
        Faults::None => {}
        Faults::Failures => {}
        Faults::Disturbances => {}
    }
}

fn reports_sweep_goal(value: &reports::sweep::Goal) {
    let reports::sweep::Goal {
        measure,
        statistic,
        comparison,
        bound,
        text,
    } = value;
}

fn reports_sweep_goal_statistic(value: &reports::sweep::GoalStatistic) {
    use reports::sweep::GoalStatistic;
    match value {
        GoalStatistic::Quantile(_) => {}
        GoalStatistic::Max => {}
        GoalStatistic::PerDay => {}
    }
}

fn reports_sweep_harm(value: &reports::sweep::Harm) {
    let reports::sweep::Harm {
        failovers,
        false_failovers,
        mistakes,
        lost_acked_writes,
        write_unavailable_ms,
        read_unavailable_ms,
        failure_ms,
        false_failover_ms,
        pause_ms,
    } = value;
}

fn reports_sweep_judged(value: &reports::sweep::Judged) {
    let reports::sweep::Judged {
        judgement,
        estimate,
        low,
        high,
        values,
        more_runs,
        is_tested,
    } = value;
}

fn reports_sweep_judgement(value: &reports::sweep::Judgement) {
    use reports::sweep::Judgement;
    match value {
        Judgement::Met => {}
        Judgement::Inconclusive => {}
        Judgement::Missed => {}
    }
}

fn reports_sweep_kind(value: &reports::sweep::Kind) {
    use reports::sweep::Kind;
    match value {
        Kind::Sweep => {}
    }
}

fn reports_sweep_measure_difference(value: &reports::sweep::MeasureDifference) {
    let reports::sweep::MeasureDifference {
        measure,
        difference,
    } = value;
}

fn reports_sweep_measure_statistics(value: &reports::sweep::MeasureStatistics) {
    let reports::sweep::MeasureStatistics {
        values,
        censored,
        lower_bounds,
        mean,
        p50,
        p95,
        p99,
        max,
        per_day,
        per_day_not_tested,
        runs_with_any,
    } = value;
}

fn reports_sweep_merge_error(value: &reports::sweep::MergeError) {
    use reports::sweep::MergeError;
    match value {
        MergeError::Nothing => {}
        MergeError::OtherSweep(_) => {}
        MergeError::OtherSimulation(_) => {}
        MergeError::Twice { part, seed } => {}
    }
}

fn reports_sweep_pareto(value: &reports::sweep::Pareto) {
    let reports::sweep::Pareto {
        delay,
        rate,
        rate_not_tested,
        points,
    } = value;
}

fn reports_sweep_pareto_point(value: &reports::sweep::ParetoPoint) {
    let reports::sweep::ParetoPoint {
        delay_ms,
        per_day,
        on_front,
    } = value;
}

fn reports_sweep_per_day(value: &reports::sweep::PerDay) {
    let reports::sweep::PerDay {
        amount,
        estimate,
        low,
        high,
    } = value;
}

fn reports_sweep_quantile_estimate(value: &reports::sweep::QuantileEstimate) {
    let reports::sweep::QuantileEstimate {
        estimate,
        low,
        high,
    } = value;
}

fn reports_sweep_record_evidence(value: &reports::sweep::RecordEvidence) {
    let reports::sweep::RecordEvidence {
        unobserved_per_day_below,
        needed_ms,
        justifies,
    } = value;
}

fn reports_sweep_share(value: &reports::sweep::Share) {
    let reports::sweep::Share {
        hits,
        of,
        low,
        high,
    } = value;
}

fn reports_sweep_statistics(value: &reports::sweep::Statistics) {
    let reports::sweep::Statistics {
        runs,
        without_end,
        unknown,
        invalid,
        observed_days,
        failovers,
        unanswered,
        lost_by_cause,
        survived,
        measures,
    } = value;
}

fn reports_sweep_sweep(value: &reports::sweep::Sweep) {
    let reports::sweep::Sweep {
        data,
        statistics,
        differences,
        base,
        advice,
    } = value;
}

fn reports_sweep_sweep_data(value: &reports::sweep::SweepData) {
    let reports::sweep::SweepData {
        schema_version,
        kind,
        drill,
        question,
        world,
        axes,
        current,
        seeds,
        parts,
        goals,
        has_weather,
        faults,
        has_yearly_rates,
        recorded_ms,
        failures_per_year,
        configurations,
    } = value;
}

fn reports_sweep_total(value: &reports::sweep::Total) {
    let reports::sweep::Total {
        estimate,
        low,
        high,
        is_at_least,
    } = value;
}

fn reports_sweep_weather_run(value: &reports::sweep::WeatherRun) {
    let reports::sweep::WeatherRun {
        kind,
        per_year,
        verdict,
        problem,
        harm,
        lower_bounds,
    } = value;
}

fn reports_sweep_weather_run_kind(value: &reports::sweep::WeatherRunKind) {
    use reports::sweep::WeatherRunKind;
    match value {
        WeatherRunKind::Long => {}
        WeatherRunKind::Partial => {}
        WeatherRunKind::Short => {}
        WeatherRunKind::Crash => {}
    }
}

fn reports_sweep_yearly_costs(value: &reports::sweep::YearlyCosts) {
    let reports::sweep::YearlyCosts {
        failure_minutes,
        is_at_least,
        pause_minutes,
        false_failover_minutes,
        false_failover_minutes_below,
        false_failovers,
        false_failovers_at_most,
        lost_writes,
        lost_writes_is_at_least,
        lost_writes_at_most,
    } = value;
}

fn reports_sweep_compare_better_or_worse(value: &reports::sweep::compare::BetterOrWorse) {
    use reports::sweep::compare::BetterOrWorse;
    match value {
        BetterOrWorse::Better => {}
        BetterOrWorse::Worse => {}
        BetterOrWorse::Same => {}
        BetterOrWorse::Inconclusive => {}
    }
}

fn reports_sweep_compare_comparison(value: &reports::sweep::compare::Comparison) {
    let reports::sweep::compare::Comparison {
        schema_version,
        drills,
        configurations,
        left_out,
    } = value;
}

fn reports_sweep_compare_configuration_comparison(
    value: &reports::sweep::compare::ConfigurationComparison,
) {
    let reports::sweep::compare::ConfigurationComparison {
        labels,
        paired,
        not_paired,
        runs,
        broken,
        common_seeds,
        measures,
        only_in,
        incomplete,
    } = value;
}

fn reports_sweep_compare_incomparable(value: &reports::sweep::compare::Incomparable) {
    use reports::sweep::compare::Incomparable;
    match value {
        Incomparable::NoneInCommon { first, second } => {}
        Incomparable::NothingMeasured => {}
    }
}

fn reports_sweep_compare_not_paired(value: &reports::sweep::compare::NotPaired) {
    use reports::sweep::compare::NotPaired;
    match value {
        NotPaired::OtherDrill => {}
        NotPaired::OtherWorld => {}
        NotPaired::OtherSimulation => {}
        NotPaired::OtherSeeds => {}
    }
}

fn reports_sweep_compare_results(value: &reports::sweep::compare::Results) {
    let reports::sweep::compare::Results {
        drill,
        world,
        configurations,
    } = value;
}

fn reports_sweep_compare_verdict(value: &reports::sweep::compare::Verdict) {
    let reports::sweep::compare::Verdict {
        measure,
        is_per_day,
        verdict,
        difference,
    } = value;
}

fn reports_sweep_table_part(value: &reports::sweep::table::Part) {
    use reports::sweep::table::Part;
    match value {
        Part::Section { title, about } => {}
        Part::Table { titles, rows, axes } => {}
        Part::Line(_) => {}
    }
}

fn sim_run(value: &sim::Run) {
    let sim::Run {
        trace,
        trace_hash,
        scheduled_events,
        reached,
    } = value;
}

fn sim_run_error(value: &sim::RunError) {
    use sim::RunError;
    match value {
        RunError::Plan(_) => {}
        RunError::TooManyClients(_) => {}
        RunError::NotFormed { pending, trace } => {}
        RunError::NeedsSockets => {}
        RunError::NoCode(_) => {}
        RunError::World { world, why } => {}
        RunError::Threads(_) => {}
    }
}

fn sim_trace_hash(value: &sim::TraceHash) {
    let sim::TraceHash(_) = value;
}

fn sim_unknown_world(value: &sim::UnknownWorld) {
    let sim::UnknownWorld(_) = value;
}

fn sim_checkers_check(value: &sim::checkers::Check) {
    use sim::checkers::Check;
    match value {
        Check::OneVote => {}
        Check::VoteIsSaved => {}
        Check::Election => {}
        Check::Candidate => {}
        Check::Rank => {}
        Check::SlotEpoch => {}
        Check::Ballot => {}
        Check::EpochsGrow => {}
        Check::EpochSpreads => {}
        Check::EpochIsSaved => {}
        Check::FailQuorum => {}
        Check::FailMessage => {}
        Check::FailSpreads => {}
        Check::MarkTimes => {}
        Check::FailLasts => {}
        Check::SilentWhenDown => {}
        Check::DownInTime => {}
        Check::RejoinDelay => {}
        Check::DownIfNeeded => {}
        Check::GoodReplicas => {}
        Check::SlotMove => {}
        Check::Claim => {}
        Check::Update => {}
        Check::Successor => {}
        Check::Recovery => {}
        Check::NoCrash => {}
        Check::Invitation => {}
        Check::LegalCommand => {}
        Check::Forget => {}
        Check::MovesIfAllowed => {}
        Check::Exam => {}
        Check::UpIfPossible => {}
        Check::NextElection => {}
        Check::Refusal => {}
        Check::AsksAgain => {}
        Check::PauseEnds => {}
        Check::MovesIfNeeded => {}
        Check::FinalValues => {}
        Check::LossCause => {}
        Check::WaitCount => {}
        Check::Lineage => {}
        Check::SameKeys => {}
        Check::StateFile => {}
        Check::RoleIsSaved => {}
    }
}

fn sim_checkers_dual_master(value: &sim::checkers::DualMaster) {
    let sim::checkers::DualMaster {
        nodes,
        epochs,
        slots,
        from_us,
        to_us,
        both_acknowledged_us,
    } = value;
}

fn sim_checkers_findings(value: &sim::checkers::Findings) {
    let sim::checkers::Findings {
        violations,
        unknowns,
        not_checked,
        tested,
        ledger,
        coverage,
        exposure,
    } = value;
}

fn sim_checkers_invariant(value: &sim::checkers::Invariant) {
    use sim::checkers::Invariant;
    match value {
        Invariant::V1 => {}
        Invariant::V2 => {}
        Invariant::V3 => {}
        Invariant::V4 => {}
        Invariant::F => {}
        Invariant::W => {}
        Invariant::S => {}
        Invariant::C => {}
        Invariant::L => {}
        Invariant::D => {}
        Invariant::P => {}
    }
}

fn sim_checkers_loss_cause(value: &sim::checkers::LossCause) {
    use sim::checkers::LossCause;
    match value {
        LossCause::NotReplicated => {}
        LossCause::Superseded => {}
        LossCause::Forced => {}
        LossCause::NotPersisted => {}
        LossCause::WaitedElsewhere => {}
        LossCause::Deleted => {}
        LossCause::Open => {}
        LossCause::Unexplained => {}
    }
}

fn sim_checkers_loss_group(value: &sim::checkers::LossGroup) {
    let sim::checkers::LossGroup { cause, why, writes } = value;
}

fn sim_checkers_loss_ledger(value: &sim::checkers::LossLedger) {
    let sim::checkers::LossLedger {
        lost,
        acknowledged,
        audited,
        unread,
        unchecked,
        evicted,
        evicted_or_lost,
    } = value;
}

fn sim_checkers_lost_write(value: &sim::checkers::LostWrite) {
    let sim::checkers::LostWrite {
        client,
        key,
        slot,
        write,
        node,
        acknowledged_us,
        executed_us,
        cause,
        why,
        evidence,
    } = value;
}

fn sim_checkers_not_checked(value: &sim::checkers::NotChecked) {
    let sim::checkers::NotChecked { code, check, lacks } = value;
}

fn sim_checkers_rule_result(value: &sim::checkers::RuleResult) {
    use sim::checkers::RuleResult;
    match value {
        RuleResult::NotTested => {}
        RuleResult::NotChecked => {}
        RuleResult::PartlyChecked => {}
        RuleResult::Held => {}
        RuleResult::Unknown => {}
        RuleResult::Broken => {}
    }
}

fn sim_checkers_slot_coverage(value: &sim::checkers::SlotCoverage) {
    let sim::checkers::SlotCoverage {
        dual_masters,
        unserved,
    } = value;
}

fn sim_checkers_unknown(value: &sim::checkers::Unknown) {
    let sim::checkers::Unknown {
        code,
        at_us,
        words,
        evidence,
    } = value;
}

fn sim_checkers_unserved_slots(value: &sim::checkers::UnservedSlots) {
    let sim::checkers::UnservedSlots {
        slots,
        last,
        next,
        from_us,
        to_us,
    } = value;
}

fn sim_checkers_verdict(value: &sim::checkers::Verdict) {
    use sim::checkers::Verdict;
    match value {
        Verdict::Valid => {}
        Verdict::Unknown => {}
        Verdict::Invalid => {}
    }
}

fn sim_checkers_violation(value: &sim::checkers::Violation) {
    let sim::checkers::Violation {
        code,
        check,
        at_us,
        nodes,
        words,
        evidence,
    } = value;
}

fn sim_checkers_slot_map_owned_range(value: &sim::checkers::slot_map::OwnedRange) {
    let sim::checkers::slot_map::OwnedRange { slots, owner } = value;
}

fn sim_contact_contact_change(value: &sim::contact::ContactChange) {
    let sim::contact::ContactChange {
        port,
        lost,
        regained,
    } = value;
}

fn sim_dead_ends_dead_end(value: &sim::dead_ends::DeadEnd) {
    let sim::dead_ends::DeadEnd { problem, remedy } = value;
}

fn sim_exam_examined(value: &sim::exam::Examined) {
    let sim::exam::Examined {
        task,
        node,
        limit_us,
        problem,
    } = value;
}

fn sim_exam_task(value: &sim::exam::Task) {
    use sim::exam::Task;
    match value {
        Task::Recovery => {}
        Task::FailoverAtOnce => {}
        Task::Replication => {}
        Task::Detection => {}
        Task::Election => {}
        Task::Return => {}
        Task::Failover => {}
        Task::Settling => {}
    }
}

fn sim_fault_fault_kind(value: &sim::fault::FaultKind) {
    use sim::fault::FaultKind;
    match value {
        FaultKind::Partition => {}
        FaultKind::Block => {}
        FaultKind::BlockBusPort => {}
        FaultKind::Stall(_) => {}
        FaultKind::Crash(_) => {}
        FaultKind::Restart => {}
        FaultKind::Degrade => {}
        FaultKind::Clock => {}
        FaultKind::SlowDisk => {}
        FaultKind::FullDisk => {}
        FaultKind::Resync => {}
        FaultKind::Run => {}
        FaultKind::Load => {}
        FaultKind::Overload => {}
    }
}

fn sim_network_port(value: &sim::network::Port) {
    use sim::network::Port;
    match value {
        Port::Client => {}
        Port::Bus => {}
    }
}

fn sim_plan_plan_error(value: &sim::plan::PlanError) {
    use sim::plan::PlanError;
    match value {
        PlanError::NoNodes => {}
        PlanError::TooManyNodes(_) => {}
        PlanError::Port { name, port } => {}
        PlanError::SameAddress {
            first,
            second,
            address,
        } => {}
        PlanError::SameId { first, second, id } => {}
        PlanError::SameAnnouncement {
            first,
            second,
            address,
        } => {}
        PlanError::Weather(_) => {}
    }
}

fn sim_scenario_assumed(value: &sim::scenario::Assumed) {
    let sim::scenario::Assumed {
        persistence,
        engine,
        node_timeout,
        is_real,
    } = value;
}

fn sim_scenario_client_spec(value: &sim::scenario::ClientSpec) {
    let sim::scenario::ClientSpec {
        name,
        zone,
        rate_per_s,
        timeout_us,
        hedge_us,
        only_slots_of,
        sticky,
        is_program,
        must_work,
    } = value;
}

fn sim_scenario_cluster(value: &sim::scenario::Cluster) {
    let sim::scenario::Cluster {
        zones,
        nodes,
        formation,
        starts_apart_us,
    } = value;
}

fn sim_scenario_comparison(value: &sim::scenario::Comparison) {
    use sim::scenario::Comparison;
    match value {
        Comparison::Less => {}
        Comparison::LessOrEqual => {}
        Comparison::Equal => {}
        Comparison::GreaterOrEqual => {}
        Comparison::Greater => {}
    }
}

fn sim_scenario_crash_kind(value: &sim::scenario::CrashKind) {
    use sim::scenario::CrashKind;
    match value {
        CrashKind::Kill => {}
        CrashKind::PowerOff => {}
        CrashKind::Shutdown => {}
    }
}

fn sim_scenario_disk(value: &sim::scenario::Disk) {
    let sim::scenario::Disk { fsync } = value;
}

fn sim_scenario_expectation(value: &sim::scenario::Expectation) {
    let sim::scenario::Expectation {
        measure,
        statistic,
        comparison,
        bound,
        text,
        line,
    } = value;
}

fn sim_scenario_expected(value: &sim::scenario::Expected) {
    let sim::scenario::Expected {
        steps,
        limits,
        assumed,
        unknown_servers,
    } = value;
}

fn sim_scenario_expected_step(value: &sim::scenario::ExpectedStep) {
    let sim::scenario::ExpectedStep { step, line, expect } = value;
}

fn sim_scenario_formation(value: &sim::scenario::Formation) {
    use sim::scenario::Formation;
    match value {
        Formation::Formed => {}
        Formation::Meet => {}
    }
}

fn sim_scenario_keys(value: &sim::scenario::Keys) {
    use sim::scenario::Keys;
    match value {
        Keys::Unique => {}
        Keys::Uniform { count } => {}
        Keys::Zipf { count, exponent } => {}
    }
}

fn sim_scenario_latency(value: &sim::scenario::Latency) {
    use sim::scenario::Latency;
    match value {
        Latency::Constant { value_us } => {}
        Latency::Uniform { low_us, high_us } => {}
        Latency::Normal {
            mean_us,
            deviation_us,
        } => {}
        Latency::Lognormal { p50_us, p99_us } => {}
        Latency::Exponential { mean_us } => {}
        Latency::Pareto { p50_us, p99_us } => {}
    }
}

fn sim_scenario_measure(value: &sim::scenario::Measure) {
    use sim::scenario::Measure;
    match value {
        Measure::FailoverTime => {}
        Measure::DetectionTime => {}
        Measure::AgreementTime => {}
        Measure::ElectionDelay => {}
        Measure::VoteTime => {}
        Measure::ConvergenceTime => {}
        Measure::CatchUpTime => {}
        Measure::WriteGap => {}
        Measure::ReadGap => {}
        Measure::WriteUnavailability => {}
        Measure::ReadUnavailability => {}
        Measure::CoverageGap => {}
        Measure::LostAckedWrites => {}
        Measure::FalseFailovers => {}
        Measure::Failovers => {}
        Measure::Mistakes => {}
        Measure::MistakeTime => {}
        Measure::FailedOperations => {}
        Measure::LatencyP99 => {}
        Measure::DualMasterTime => {}
        Measure::BusBandwidth => {}
    }
}

fn sim_scenario_network(value: &sim::scenario::Network) {
    let sim::scenario::Network {
        within_zone,
        between_zones,
        pairs,
        mss_bytes,
        mss_between_zones_bytes,
        bandwidth_bytes_per_s,
    } = value;
}

fn sim_scenario_node_change(value: &sim::scenario::NodeChange) {
    let sim::scenario::NodeChange {
        engine,
        new_address,
        address_of,
        empty_disk,
        is_gone,
    } = value;
}

fn sim_scenario_node_spec(value: &sim::scenario::NodeSpec) {
    let sim::scenario::NodeSpec {
        name,
        id,
        ip,
        port,
        zone,
        replica_of,
        slots,
        config_epoch,
        config,
        engine,
        is_spare,
    } = value;
}

fn sim_scenario_per(value: &sim::scenario::Per) {
    use sim::scenario::Per;
    match value {
        Per::Run => {}
        Per::Failover => {}
        Per::Mistake => {}
    }
}

fn sim_scenario_scenario(value: &sim::scenario::Scenario) {
    let sim::scenario::Scenario {
        name,
        question,
        engine,
        assumes_engine,
        unknown_servers,
        cluster,
        deployment,
        network,
        addressing,
        disk,
        cold_bytes,
        config,
        config_text,
        workload,
        weather,
        steps,
        expectations,
        duration_us,
        converge_within_us,
        has_exam,
        servers,
        processes,
    } = value;
}

fn sim_scenario_selector(value: &sim::scenario::Selector) {
    use sim::scenario::Selector;
    match value {
        Selector::Name(_) => {}
        Selector::Zones(_) => {}
        Selector::Host(_) => {}
        Selector::MasterOfSlot(_) => {}
        Selector::ReplicaOf(_) => {}
        Selector::MasterOf(_) => {}
        Selector::Masters => {}
        Selector::Replicas => {}
        Selector::All => {}
        Selector::Clients => {}
        Selector::One(_) => {}
        Selector::Union(_) => {}
        Selector::Minority => {}
        Selector::Rest => {}
    }
}

fn sim_scenario_stall_kind(value: &sim::scenario::StallKind) {
    use sim::scenario::StallKind;
    match value {
        StallKind::DebugSleep => {}
        StallKind::Sigstop => {}
    }
}

fn sim_scenario_statistic(value: &sim::scenario::Statistic) {
    use sim::scenario::Statistic;
    match value {
        Statistic::Min => {}
        Statistic::Mean => {}
        Statistic::Median => {}
        Statistic::Percentile(_) => {}
        Statistic::Max => {}
        Statistic::Count => {}
    }
}

fn sim_scenario_step(value: &sim::scenario::Step) {
    let sim::scenario::Step {
        trigger,
        action,
        lasts_us,
        expectation,
        optional,
        while_forming,
        line,
    } = value;
}

fn sim_scenario_step_action(value: &sim::scenario::StepAction) {
    use sim::scenario::StepAction;
    match value {
        StepAction::Partition { groups, port } => {}
        StepAction::Isolate { targets, port } => {}
        StepAction::Block { from, to, port } => {}
        StepAction::Degrade {
            from,
            to,
            both_ways,
            loss,
            delay_us,
            port,
        } => {}
        StepAction::Mtu {
            ends,
            both_ways,
            bytes,
        } => {}
        StepAction::Stall { target, how } => {}
        StepAction::Overload { target, steal } => {}
        StepAction::Crash {
            target,
            how,
            restart_after_us,
            change,
        } => {}
        StepAction::Restart { target, change } => {}
        StepAction::Clock { target, jump_ms } => {}
        StepAction::SlowDisk { target, fsync } => {}
        StepAction::FullDisk { target } => {}
        StepAction::HangDisk { target } => {}
        StepAction::Resync { target } => {}
        StepAction::Run { command, on } => {}
        StepAction::Session { commands, on } => {}
        StepAction::Poll { command, on, until } => {}
        StepAction::Wait {} => {}
        StepAction::EditConfig {
            directive,
            value,
            on,
        } => {}
        StepAction::Preload { target } => {}
        StepAction::MoveSlots { slots, from, to } => {}
        StepAction::Load { factor } => {}
        StepAction::DeletePod {
            target,
            is_forced,
            revision,
        } => {}
        StepAction::Drain { target } => {}
        StepAction::RollingUpdate { target, revision } => {}
        StepAction::ScaleDown { set, replicas } => {}
    }
}

fn sim_scenario_step_expectation(value: &sim::scenario::StepExpectation) {
    use sim::scenario::StepExpectation;
    match value {
        StepExpectation::Failover => {}
        StepExpectation::NoFailover => {}
    }
}

fn sim_scenario_trigger(value: &sim::scenario::Trigger) {
    use sim::scenario::Trigger;
    match value {
        Trigger::At { at_us, jitter_us } => {}
        Trigger::After {
            text,
            nth,
            delay_us,
        } => {}
        Trigger::Then { delay_us } => {}
        Trigger::Before => {}
        Trigger::Repair {
            after_healing,
            within_us,
        } => {}
    }
}

fn sim_scenario_unit(value: &sim::scenario::Unit) {
    use sim::scenario::Unit;
    match value {
        Unit::Time => {}
        Unit::Number => {}
        Unit::Share => {}
        Unit::ByteRate => {}
    }
}

fn sim_scenario_workload(value: &sim::scenario::Workload) {
    let sim::scenario::Workload {
        clients,
        keys,
        writes,
        read_from_replicas,
        value_bytes,
        wait_for_replicas,
        refresh_interval_us,
        ttl_ms,
    } = value;
}

fn sim_scenario_limits_limit(value: &sim::scenario::limits::Limit) {
    let sim::scenario::limits::Limit {
        what,
        most,
        way_out,
    } = value;
}

fn sim_scenario_limits_too_many(value: &sim::scenario::limits::TooMany) {
    let sim::scenario::limits::TooMany { count, limit } = value;
}

fn sim_scenario_servers_build(value: &sim::scenario::servers::Build) {
    let sim::scenario::servers::Build {
        name,
        engine,
        digest,
    } = value;
}

fn sim_scenario_servers_builds(value: &sim::scenario::servers::Builds) {
    let sim::scenario::servers::Builds { servers, modules } = value;
}

fn sim_scenario_servers_config_line(value: &sim::scenario::servers::ConfigLine) {
    let sim::scenario::servers::ConfigLine { node, name, values } = value;
}

fn sim_scenario_servers_launch(value: &sim::scenario::servers::Launch) {
    let sim::scenario::servers::Launch {
        program,
        arguments,
        environment,
        folder,
        role,
    } = value;
}

fn sim_scenario_servers_module(value: &sim::scenario::servers::Module) {
    let sim::scenario::servers::Module { path, digest } = value;
}

fn sim_scenario_servers_server(value: &sim::scenario::servers::Server) {
    let sim::scenario::servers::Server {
        path,
        build,
        counters,
    } = value;
}

fn sim_scenario_servers_servers(value: &sim::scenario::servers::Servers) {
    let sim::scenario::servers::Servers {
        by_engine,
        modules,
        lines,
        clients,
        secret,
    } = value;
}

fn sim_scenario_weather_extra(value: &sim::scenario::weather::Extra) {
    let sim::scenario::weather::Extra {
        faults,
        starts_us,
        window_us,
    } = value;
}

fn sim_scenario_weather_host_crash(value: &sim::scenario::weather::HostCrash) {
    let sim::scenario::weather::HostCrash {
        target,
        how,
        every,
        restart_after,
    } = value;
}

fn sim_scenario_weather_link_end(value: &sim::scenario::weather::LinkEnd) {
    use sim::scenario::weather::LinkEnd;
    match value {
        LinkEnd::Zone(_) => {}
        LinkEnd::Host(_) => {}
    }
}

fn sim_scenario_weather_pause(value: &sim::scenario::weather::Pause) {
    let sim::scenario::weather::Pause {
        target,
        cause,
        every,
        lasts,
    } = value;
}

fn sim_scenario_weather_pause_cause(value: &sim::scenario::weather::PauseCause) {
    use sim::scenario::weather::PauseCause;
    match value {
        PauseCause::Fork => {}
        PauseCause::SlowCommand => {}
        PauseCause::VmSteal => {}
        PauseCause::Swap => {}
        PauseCause::AofFsync => {}
    }
}

fn sim_scenario_weather_recorded_link(value: &sim::scenario::weather::RecordedLink) {
    let sim::scenario::weather::RecordedLink {
        at_us,
        ends,
        round_trip_us,
        loss,
    } = value;
}

fn sim_scenario_weather_recorded_pause(value: &sim::scenario::weather::RecordedPause) {
    let sim::scenario::weather::RecordedPause {
        at_us,
        node,
        lasts_us,
        cause,
    } = value;
}

fn sim_scenario_weather_repeated_fault(value: &sim::scenario::weather::RepeatedFault) {
    let sim::scenario::weather::RepeatedFault {
        action,
        every,
        lasts,
    } = value;
}

fn sim_scenario_weather_replay(value: &sim::scenario::weather::Replay) {
    use sim::scenario::weather::Replay;
    match value {
        Replay::From { offset_us } => {}
        Replay::Blocks { length_us } => {}
    }
}

fn sim_scenario_weather_spell(value: &sim::scenario::weather::Spell) {
    let sim::scenario::weather::Spell {
        every,
        lasts,
        links,
        loss,
        delay,
    } = value;
}

fn sim_scenario_weather_spell_links(value: &sim::scenario::weather::SpellLinks) {
    use sim::scenario::weather::SpellLinks;
    match value {
        SpellLinks::OfEach(_) => {}
        SpellLinks::Between(_, _) => {}
        SpellLinks::OneWay(_, _) => {}
    }
}

fn sim_scenario_weather_weather(value: &sim::scenario::weather::Weather) {
    let sim::scenario::weather::Weather {
        spells,
        pauses,
        zone_outages,
        crashes,
        faults,
        recorded_pauses,
        recorded_links,
        replay,
        extra,
    } = value;
}

fn sim_scenario_weather_weather_action(value: &sim::scenario::weather::WeatherAction) {
    use sim::scenario::weather::WeatherAction;
    match value {
        WeatherAction::Spell {
            spell,
            node,
            delay_us,
        } => {}
        WeatherAction::Pause { cause, pause, node } => {}
        WeatherAction::ZoneOutage { outage, zone } => {}
        WeatherAction::Crash { crash, node } => {}
        WeatherAction::Links { first, count } => {}
        WeatherAction::Fault { fault, choice } => {}
    }
}

fn sim_scenario_weather_weather_fault(value: &sim::scenario::weather::WeatherFault) {
    let sim::scenario::weather::WeatherFault {
        at_us,
        lasts_us,
        action,
    } = value;
}

fn sim_scenario_weather_weather_kind(value: &sim::scenario::weather::WeatherKind) {
    use sim::scenario::weather::WeatherKind;
    match value {
        WeatherKind::Spell => {}
        WeatherKind::Fork => {}
        WeatherKind::SlowCommand => {}
        WeatherKind::VmSteal => {}
        WeatherKind::Swap => {}
        WeatherKind::AofFsync => {}
        WeatherKind::ZoneOutage => {}
        WeatherKind::Crash => {}
        WeatherKind::Disturbance => {}
        WeatherKind::Maintenance => {}
        WeatherKind::Probe => {}
    }
}

fn sim_scenario_weather_zone_outage(value: &sim::scenario::weather::ZoneOutage) {
    let sim::scenario::weather::ZoneOutage {
        zones,
        how,
        every,
        lasts,
    } = value;
}

fn sim_scenario_weather_zone_outage_kind(value: &sim::scenario::weather::ZoneOutageKind) {
    use sim::scenario::weather::ZoneOutageKind;
    match value {
        ZoneOutageKind::Cut => {}
        ZoneOutageKind::PowerOff => {}
    }
}

fn sim_state_cluster_state(value: &sim::state::ClusterState) {
    let sim::state::ClusterState { nodes } = value;
}

fn sim_state_node_state(value: &sim::state::NodeState) {
    let sim::state::NodeState {
        id,
        is_outside,
        replica_of,
        in_sync,
        unfinished_copies,
        is_refused,
        has_wrong_address,
        may_stand,
        slots,
        state_ok,
        lacks,
        has_evicted,
        knows,
        voters,
        was_forgotten,
        importing,
        misplaced,
        silent,
    } = value;
}

fn sim_state_shortage(value: &sim::state::Shortage) {
    use sim::state::Shortage;
    match value {
        Shortage::Memory => {}
        Shortage::Replicas(_) => {}
        Shortage::EndOfScript => {}
    }
}

fn sim_state_silent_master(value: &sim::state::SilentMaster) {
    let sim::state::SilentMaster {
        id,
        slots,
        has_moved,
    } = value;
}

fn sim_succession_link(value: &sim::succession::Link) {
    use sim::succession::Link;
    match value {
        Link::Up => {}
        Link::LostAt(_) => {}
        Link::Never => {}
    }
}

fn sim_succession_refusal(value: &sim::succession::Refusal) {
    use sim::succession::Refusal;
    match value {
        Refusal::NotAllowed => {}
        Refusal::NeverConnected => {}
        Refusal::DataTooOld { age_us, limit_us } => {}
    }
}

fn sim_succession_settings(value: &sim::succession::Settings) {
    let sim::succession::Settings {
        node_timeout_us,
        validity_factor,
        ping_period_us,
        may_stand,
    } = value;
}

fn sim_trace_client_info(value: &sim::trace::ClientInfo) {
    let sim::trace::ClientInfo {
        name,
        zone,
        is_program,
        must_work,
        keys_expire,
    } = value;
}

fn sim_trace_data_event(value: &sim::trace::DataEvent<'_>) {
    use sim::trace::DataEvent;
    match value {
        DataEvent::Operation(_) => {}
        DataEvent::Audited(_, _, _) => {}
        DataEvent::Stream(_, _, _, _) => {}
        DataEvent::Wrote(_, _, _) => {}
    }
}

fn sim_trace_event(value: &sim::trace::Event) {
    use sim::trace::Event;
    match value {
        Event::Phase { phase } => {}
        Event::Node { node, fact } => {}
        Event::Process { node, change } => {}
        Event::StateSaved {
            node,
            synced,
            current_epoch,
            last_vote_epoch,
        } => {}
        Event::StateLoaded { node, outcome } => {}
        Event::DiskErased { node } => {}
        Event::AddressChanged { node, address } => {}
        Event::FaultBegan {
            step,
            fault,
            targets,
            touched,
        } => {}
        Event::FaultEnded { step } => {}
        Event::FaultMissed {
            step,
            why,
            optional,
        } => {}
        Event::WeatherBegan {
            weather,
            kind,
            fault,
            lasts_us,
            targets,
            touched,
        } => {}
        Event::WeatherEnded { weather } => {}
        Event::Supervised(_) => {}
        Event::Contact(_) => {}
        Event::Operator {
            node,
            command,
            reply,
            failed,
            optional,
        } => {}
        Event::Operation(_) => {}
        Event::Attempt(_) => {}
        Event::ProgramChanged { client, change } => {}
        Event::ProgramEnded { client, error } => {}
        Event::Audited { key, found, node } => {}
        Event::BusTraffic { sent_bytes } => {}
        Event::ReplicaDiffers {
            replica,
            master,
            keys,
        } => {}
        Event::Defect(_) => {}
        Event::State(_) => {}
        Event::Examined(_) => {}
        Event::Stopped { why } => {}
        Event::Logged { node, line } => {}
        Event::Printed { client, line } => {}
        Event::Remark { text } => {}
    }
}

fn sim_trace_evidence(value: &sim::trace::Evidence) {
    use sim::trace::Evidence;
    match value {
        Evidence::Drill => {}
        Evidence::Contact => {}
        Evidence::BusTraffic => {}
        Evidence::Operations => {}
        Evidence::ClientWrites => {}
        Evidence::Audit => {}
        Evidence::Roles => {}
        Evidence::NodeTables => {}
        Evidence::TablesAtStart => {}
        Evidence::Replication => {}
        Evidence::Service => {}
        Evidence::FinalState => {}
        Evidence::ReplicaContents => {}
        Evidence::Crashes => {}
        Evidence::Suspicions => {}
        Evidence::FailMarks => {}
        Evidence::FailureReports => {}
        Evidence::Votes => {}
        Evidence::Packets => {}
        Evidence::Reasons => {}
        Evidence::StateFiles => {}
        Evidence::Executions => {}
        Evidence::DataVersions => {}
        Evidence::Other => {}
    }
}

fn sim_trace_fault_event(value: &sim::trace::FaultEvent<'_>) {
    use sim::trace::FaultEvent;
    match value {
        FaultEvent::Began {
            source,
            fault,
            weather,
            targets,
        } => {}
        FaultEvent::Ended(_) => {}
    }
}

fn sim_trace_fault_source(value: &sim::trace::FaultSource) {
    use sim::trace::FaultSource;
    match value {
        FaultSource::Step(_) => {}
        FaultSource::Weather(_) => {}
    }
}

fn sim_trace_fault_targets(value: &sim::trace::FaultTargets) {
    let sim::trace::FaultTargets {
        nodes,
        clients,
        words,
        cut,
    } = value;
}

fn sim_trace_header(value: &sim::trace::Header) {
    let sim::trace::Header {
        schema_version,
        drill,
        question,
        seed,
        world,
        engine,
        node_timeout_ms,
        config,
        zones,
        nodes,
        clients,
        epoch_ms,
        converge_within_us,
        simulation,
        expected,
        servers,
        evidence,
        not_simulated,
    } = value;
}

fn sim_trace_node_info(value: &sim::trace::NodeInfo) {
    let sim::trace::NodeInfo {
        name,
        id,
        zone,
        address,
        replica_of,
        slots,
        persistent,
        engine,
        config,
        is_spare,
    } = value;
}

fn sim_trace_operation(value: &sim::trace::Operation) {
    let sim::trace::Operation {
        client,
        number,
        issued_us,
        write,
        key,
        slot,
        node,
        requests,
        outcome,
    } = value;
}

fn sim_trace_outcome(value: &sim::trace::Outcome) {
    use sim::trace::Outcome;
    match value {
        Outcome::Ok => {}
        Outcome::Timeout => {}
        Outcome::Unreachable => {}
        Outcome::Lost => {}
        Outcome::ClusterDown => {}
        Outcome::TooManyRedirects => {}
        Outcome::Error => {}
    }
}

fn sim_trace_pause_kind(value: &sim::trace::PauseKind) {
    use sim::trace::PauseKind;
    match value {
        PauseKind::DebugSleep => {}
        PauseKind::Sigstop => {}
        PauseKind::Disk => {}
        PauseKind::Fork => {}
        PauseKind::Save => {}
        PauseKind::Loading => {}
        PauseKind::Migrate => {}
        PauseKind::Script => {}
    }
}

fn sim_trace_phase(value: &sim::trace::Phase) {
    use sim::trace::Phase;
    match value {
        Phase::Form => {}
        Phase::Disturb => {}
        Phase::Heal => {}
        Phase::Converge => {}
        Phase::Audit => {}
        Phase::Done => {}
    }
}

fn sim_trace_process_change(value: &sim::trace::ProcessChange) {
    use sim::trace::ProcessChange;
    match value {
        ProcessChange::Started => {}
        ProcessChange::Crashed(_) => {}
        ProcessChange::Stalled(_) => {}
        ProcessChange::Resumed => {}
    }
}

fn sim_trace_record(value: &sim::trace::Record) {
    let sim::trace::Record { at_us, event } = value;
}

fn sim_trace_state_load(value: &sim::trace::StateLoad) {
    use sim::trace::StateLoad;
    match value {
        StateLoad::Absent => {}
        StateLoad::Whole {
            current_epoch,
            last_vote_epoch,
        } => {}
        StateLoad::Torn => {}
    }
}

fn sim_trace_trace(value: &sim::trace::Trace) {
    let sim::trace::Trace { header, records } = value;
}

fn sim_trace_io_invalid_trace_hash(value: &sim::trace_io::InvalidTraceHash) {
    let sim::trace_io::InvalidTraceHash = value;
}

fn sim_trace_io_trace_error(value: &sim::trace_io::TraceError) {
    use sim::trace_io::TraceError;
    match value {
        TraceError::Io { line, source } => {}
        TraceError::Empty => {}
        TraceError::Line {
            line,
            wanted,
            source,
        } => {}
        TraceError::CutOff { line } => {}
        TraceError::Version { found } => {}
    }
}

fn sim_weather_chosen(value: &sim::weather::Chosen) {
    use sim::weather::Chosen;
    match value {
        Chosen::Fault(_) => {}
        Chosen::Recorded { offset_us, fault } => {}
    }
}

fn sim_weather_source(value: &sim::weather::Source) {
    let sim::weather::Source {
        per_year,
        ends_processes,
        ..
    } = value;
}

fn sim_weather_too_many_weather_faults(value: &sim::weather::TooManyWeatherFaults) {
    let sim::weather::TooManyWeatherFaults = value;
}

fn sweep_journal_error(value: &sweep::JournalError) {
    use sweep::JournalError;
    match value {
        JournalError::File { path, error } => {}
        JournalError::OtherSweep { path, what } => {}
        JournalError::Newer { path } => {}
        JournalError::Damaged { path, line, error } => {}
    }
}

fn sweep_options(value: &sweep::Options) {
    let sweep::Options {
        set,
        records,
        engines,
        seeds,
        slo,
        failures_per_year,
        world,
        jobs,
        shard,
    } = value;
}

fn sweep_sweep_error(value: &sweep::SweepError) {
    use sweep::SweepError;
    match value {
        SweepError::Run {
            configuration,
            error,
        } => {}
        SweepError::Impossible {
            configuration,
            error,
        } => {}
        SweepError::Threads(_) => {}
        SweepError::Journal(_) => {}
        SweepError::OtherSimulation { missing } => {}
    }
}

fn upgrade_differences(value: &upgrade::Differences) {
    let upgrade::Differences {
        new_rules,
        old_rules,
        new_bugs,
        fixed_bugs,
    } = value;
}

fn upgrade_order(value: &upgrade::Order) {
    use upgrade::Order;
    match value {
        Order::ReplicasFirst => {}
        Order::MastersFirst => {}
    }
}

fn upgrade_rollout(value: &upgrade::Rollout) {
    let upgrade::Rollout {
        from,
        to,
        order,
        lost_acked_writes,
        lost_is_lower_bound,
        why_lost,
        coverage_gap_ms,
        not_started,
        not_synced,
    } = value;
}
