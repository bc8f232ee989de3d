//! What a year costs, in sentences and in a table. Two configurations differ only if their intervals do not overlap.

use super::figures::{Figures, is_unseen};
use super::recommendation::number;
use super::{NONE, Page};
use crate::experiments::sweep::goal::Judgement;
use crate::experiments::sweep::total::Cost;
use crate::experiments::sweep::{Sweep, Total};
use crate::results::measures::Measures;
use crate::text::counted;

impl Page<'_> {
    /// The current configuration, if it was swept and is another one.
    fn today(&self, advised: usize) -> Option<(usize, String)> {
        let today = self.sweep.data.current.filter(|it| *it != advised)?;
        Some((today, format!("today's {}", self.values(today).join(", "))))
    }

    /// Continues "Writes stop".
    pub(super) fn outages(&self, advised: usize) -> String {
        let figures = Figures::of(self.sweep);
        let sweep = self.sweep;
        let with = match sweep.advice.chosen {
            Some(_) => String::new(),
            None => format!("with {} ", self.values(advised).join(", ")),
        };
        let pauses = sweep.pauses(advised).filter(|it| it.high != Some(0.0));
        let minutes = |it: Total| format!("{with}for {} minutes per year", figures.words(it));
        let mut runs = sweep.data.configurations[advised].runs.iter();
        let is_calm = runs.all(|run| run.measures.as_ref().is_some_and(Measures::is_calm));
        let outages = sweep.counted_outages();
        let own = match (sweep.total(advised), pauses) {
            (Some(failovers), Some(pauses)) if pauses.estimate > 0.0 => format!(
                "{}: {} in {outages}, and {} in pauses without a failover",
                minutes(failovers.plus(pauses)),
                figures.rough(failovers),
                figures.rough(pauses)
            ),
            (Some(failovers), Some(_)) => format!(
                "{} in {outages}. The runs saw no pause without a failover, so that time is unknown",
                minutes(failovers)
            ),
            (Some(failovers), None) => format!("{} in {outages}", minutes(failovers)),
            (None, Some(pauses)) if pauses.estimate > 0.0 => {
                format!("{} in pauses without a failover", minutes(pauses))
            }
            (None, _) if is_calm => {
                return "if a master fails, which none did here".to_owned();
            }
            (None, _) => return "for an unknown time".to_owned(),
        };
        own + &self.outages_of_today(advised).unwrap_or_default()
    }

    fn outages_of_today(&self, advised: usize) -> Option<String> {
        let figures = Figures::of(self.sweep);
        let sweep = self.sweep;
        let (today, name) = self.today(advised)?;
        let differing = |of: Cost| {
            of(sweep, today).filter(|it| of(sweep, advised).is_some_and(|own| own.differs(*it)))
        };
        Some(
            match (differing(Sweep::downtime), differing(Sweep::total)) {
                (Some(all), _) => format!(". With {name}, it is {} minutes", figures.words(all)),
                (None, Some(failovers)) => format!(
                    ". With {name}, {} take {} minutes, and the total with pauses is not clearly different",
                    sweep.counted_outages(),
                    figures.words(failovers)
                ),
                (None, None) => {
                    format!(". In this yearly sum, the runs show no clear difference from {name}")
                }
            },
        )
    }

    /// Continues "Lost:".
    pub(super) fn losses(&self, advised: usize) -> String {
        let figures = Figures::of(self.sweep);
        let own = self.sweep.lost_writes(advised);
        let text = match (own.estimate > 0.0, own.is_at_least, own.high) {
            (true, ..) => format!(
                "{} writes per year, at the load of the drill",
                figures.words(own)
            ),
            (false, true, _) => return "unknown".to_owned(),
            (false, false, Some(high)) if high > 0.0 => {
                "no write in these runs, which does not prove that none can be lost".to_owned()
            }
            (false, false, _) => "no write in these runs".to_owned(),
        };
        let Some((today, name)) = self.today(advised) else {
            return text;
        };
        match self.sweep.lost_writes(today) {
            lost if lost.estimate == 0.0 && (lost.is_at_least || own.estimate == 0.0) => text,
            lost if lost.estimate == 0.0 && self.sweep.loses_less_often(today, advised) => {
                format!("{text}. With {name}, losses are rarer: its runs had none")
            }
            lost if own.differs(lost) => {
                format!(
                    "{text}. With {name}, it is {} per year",
                    figures.words(lost)
                )
            }
            _ => format!("{text}. The runs show no clear difference from {name}"),
        }
    }

    pub(super) fn year_in_details(&mut self) {
        if !self.sweep.is_about_a_year() {
            self.details("A year", "");
            self.yearly_costs();
        }
    }

    pub(super) fn yearly_costs(&mut self) {
        let figures = Figures::of(self.sweep);
        let sweep = self.sweep;
        let data = &sweep.data;
        let failures = match sweep.failures_per_year() {
            None => String::new(),
            Some(failures) => format!(
                " in which {} masters really fail (--failures-per-year)",
                number(failures)
            ),
        };
        if sweep.has_drift() {
            self.line("Failovers move the masters, and this weather depends on where they are. So each figure is a range: \
                 from the drill's placement to a year in which nobody moves them back.");
        }
        self.line(&format!(
            "One year{failures}, with 95 % intervals. A shard takes no writes in real failures and false failovers, \
             and in pauses of 1 s or more without a failover:"
        ));
        let minutes_in_outages = format!("minutes in {}", sweep.counted_outages());
        let mut titles = Vec::from_iter((data.has_goals()).then_some("objectives"));
        titles.extend([
            &minutes_in_outages,
            "minutes in pauses",
            "false failovers",
            "lost writes",
        ]);
        self.rows(&titles, |index| {
            let judgement = sweep.advice.judgement(index).map(|it| match it {
                Judgement::Met => "met",
                Judgement::Inconclusive => "open",
                Judgement::Missed => "missed",
            });
            let cells = [
                sweep.total(index).map(|total| figures.words(total)),
                sweep.pauses(index).map(|total| figures.amount(total)),
                sweep
                    .false_failovers(index)
                    .map(|total| figures.count(total)),
                Some(figures.amount(sweep.lost_writes(index))),
            ];
            let cells = cells.map(|it| it.unwrap_or_else(|| NONE.to_owned()));
            judgement
                .map(str::to_owned)
                .into_iter()
                .chain(cells)
                .collect()
        });
        let mut amounts = (0..data.configurations.len())
            .flat_map(|index| [sweep.pauses(index), Some(sweep.lost_writes(index))]);
        if amounts.any(|amount| amount.is_some_and(is_unseen)) {
            self.line("none seen: not in these runs. A rare case is still possible");
        }
        let mut times = (0..data.configurations.len())
            .flat_map(|index| [sweep.total(index), sweep.pauses(index)]);
        if times.any(|time| time.is_some_and(|time| time.is_at_least)) {
            self.line(">=: at least, because some run did not show when writes worked again");
        }
    }

    /// What the figures of the advice do not show.
    pub(super) fn remarks(&mut self) {
        let Sweep { data, advice, .. } = self.sweep;
        self.missing_failovers();
        self.causes_of_losses();
        self.losses_at_the_end();
        if !data.has_weather && advice.not_tested.is_empty() {
            self.line(
                "This drill has no weather, so it cannot show how often a healthy master is replaced. \
                 Add [weather] before you choose a low node-timeout.",
            );
        }
    }

    /// The end of a drill undoes its faults. A master that returns empty then loses what a failover would have kept.
    fn losses_at_the_end(&mut self) {
        let is_cut_short = |run: &Measures| {
            let mut outages = run.outages.iter();
            run.lost_acked_writes > 0
                && outages.any(|it| it.is_open && it.step.is_some() && !it.failed_over)
        };
        let mut configurations = self.sweep.data.configurations.iter();
        let first = configurations.position(|configuration| {
            let runs = configuration.runs.iter();
            runs.filter_map(|run| run.measures.as_ref())
                .any(is_cut_short)
        });
        if let Some(index) = first {
            self.line(&format!(
                "With {}, a run lost writes and ended before a failover. Its end undid the faults, which may be what \
                 lost them. If the failover only needed more time, set a longer `duration`.",
                self.words(index)
            ));
        }
    }

    /// The numbers of such a configuration are not those of a failover.
    fn missing_failovers(&mut self) {
        let statistics = self.sweep.statistics.iter().enumerate();
        let mut without = statistics.filter(|(_, own)| own.failovers == 0 && own.unanswered > 0);
        if let Some((index, _)) = without.next() {
            let others = match without.count() as u64 {
                0 => String::new(),
                count => format!(" and {}", counted(count, "other configuration")),
            };
            self.line(&format!(
                "With {}{others}, no replica took over: the master came back first, or none could. \
                 `redrill run` with that setting explains it.",
                self.words(index)
            ));
        }
    }
}
