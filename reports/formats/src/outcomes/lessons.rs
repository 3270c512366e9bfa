//! Says in a few sentences what the table teaches.

use super::words::companions;
use super::{Answer, OutcomeTable, Row};
use locklab_comparison::costs::Costs;
use locklab_limits::advice::Column;
use locklab_limits::wording::{exact_duration, list};
use locklab_scenarios::questions::{Harm, Objective, Question, Stall};

impl OutcomeTable<'_> {
    /// Returns the sentences that follow from the cells.
    pub(crate) fn lessons(&self) -> Vec<String> {
        let mut lessons = Vec::from_iter(self.need_for_fencing());
        lessons.extend(
            [Question::ServerLost, Question::RegionLost]
                .map(|it| self.survivors(it))
                .into_iter()
                .flatten(),
        );
        lessons.extend(self.dearest());
        lessons.extend(self.rows.iter().filter_map(|row| self.harms_despite_fencing(row)));
        lessons.extend(self.fixed_leases());
        lessons.extend(self.rows.iter().filter_map(|row| self.decisive_setting(row)));
        lessons.extend(self.stated_outage());
        lessons
    }

    pub(crate) fn row(&self, question: Question) -> Option<&Row> {
        self.rows.iter().find(|row| row.question == question)
    }

    /// Returns a sentence about the locks that pass a test, with the verb in the singular or the plural.
    fn sentence(
        &self,
        passes: impl Fn(usize) -> bool,
        [singular, plural]: [&str; 2],
    ) -> Option<String> {
        let locks = self.locks.iter().enumerate().filter(|(index, _)| passes(*index));
        let names = Vec::from_iter(locks.map(|(_, lock)| &lock.name));
        let subject = match names.len() {
            0 => return None,
            _ if self.locks.len() == 1 => list(&names),
            count if count < self.locks.len() => format!("Only {}", list(&names)),
            2 => "Both".to_owned(),
            _ => "All".to_owned(),
        };
        Some(format!("{subject} {}.", if names.len() == 1 { singular } else { plural }))
    }

    fn need_for_fencing(&self) -> Option<String> {
        let is_unsafe =
            |lock: usize| self.rows.iter().any(|row| row.answers[lock].unfenced.harm().is_some());
        // A lock without a harm may only be untested, so no sentence calls it safe.
        let sentence = self.sentence(
            is_unsafe,
            [
                "needs fencing, a storage that rejects stale tokens",
                "need fencing, a storage that rejects stale tokens",
            ],
        )?;
        Some(sentence.trim_start_matches("Only ").to_owned())
    }

    fn survivors(&self, question: Question) -> Option<String> {
        let waits = self.row(question)?.answers.iter().map(|it| Some(it.stall.as_ref()?.result));
        let waits: Vec<Stall> = waits.collect::<Option<_>>()?;
        let loss = if question == Question::ServerLost { "a lost server" } else { "a lost region" };
        let (verbs, others) = (
            ["keeps granting after", "keep granting after"],
            ["stops granting after", "stop granting after"],
        );
        let sentence = |is_served: bool, [singular, plural]: [&str; 2]| {
            let passes = |lock: usize| matches!(waits[lock], Stall::Millis(_)) == is_served;
            self.sentence(passes, [&format!("{singular} {loss}"), &format!("{plural} {loss}")])
        };
        sentence(true, verbs).or_else(|| sentence(false, others))
    }

    /// Names the lock that has both the longest latency and the most messages.
    fn dearest(&self) -> Option<String> {
        let costs = &self.searches?.costs;
        let of = |it: &Costs| it.latency_us.zip(it.messages_per_grant_permille);
        let all = self.locks.iter().map(|lock| Some((of(costs.get(&lock.name)?)?, &lock.name)));
        let mut all: Vec<_> = all.collect::<Option<_>>()?;
        all.sort();
        let (((latency, messages), name), others) = all.split_last()?;
        let is_dearest = others.iter().all(|(it, _)| it.0 < *latency && it.1 < *messages);
        (is_dearest && !others.is_empty()).then(|| format!("{name} costs most per grant."))
    }

    /// Names the locks whose fenced storage loses an update in a row, with the other faults that each needs.
    fn harms_despite_fencing(&self, row: &Row) -> Option<String> {
        let mut groups: Vec<(Option<String>, Vec<&str>)> = Vec::new();
        let answers = self.locks.iter().zip(&row.answers);
        for (lock, answer) in answers.filter(|(_, it)| it.fenced.harm() == Some(Harm::LostUpdate)) {
            let others = answer.fenced.limit().and_then(|limit| companions(&limit.companions));
            match groups.iter_mut().find(|(known, _)| *known == others) {
                Some((_, names)) => names.push(&lock.name),
                None => groups.push((others, vec![&lock.name])),
            }
        }
        let clause = |(others, names): &(Option<String>, Vec<&str>)| match others {
            Some(others) => format!("for {} during {others}", list(names)),
            None => format!("for {}", list(names)),
        };
        let locks = list(groups.iter().map(clause));
        (!locks.is_empty()).then(|| format!("If {}, fencing fails {locks}.", row.question.clause()))
    }

    /// Names the locks whose jobs use up their lease, if others renew theirs and tolerate longer pauses.
    fn fixed_leases(&self) -> Option<String> {
        let answers = self.locks.iter().zip(&self.row(Question::HolderPauses)?.answers);
        let limits = answers.filter_map(|(lock, it)| {
            Some((&lock.name, self.column(&lock.name)?, it.unfenced.limit()?.tolerated))
        });
        let (renewed, fixed): (Vec<_>, Vec<_>) = limits.partition(|(_, column, _)| column.renews);
        let is_worse = |(_, own, limit): &&(_, &Column, u64)| {
            renewed
                .iter()
                .any(|(_, other, longer)| other.lease_ms == own.lease_ms && longer > limit)
        };
        let names = list(fixed.iter().filter(is_worse).map(|(name, ..)| name));
        (!names.is_empty()).then(|| format!("Without renewals, shorter faults break {names}."))
    }

    /// Names the setting that exposes some locks to a fault that others withstand.
    fn decisive_setting(&self, row: &Row) -> Option<String> {
        let harms = |answer: &Answer| answer.safety(Objective::Unfenced).harm().is_some();
        let cause = |(lock, _): (&crate::report::ReportProtocol, _)| {
            Some(format!(
                "`{}` exposes {}",
                self.column(&lock.name)?.causes.get(&row.question)?,
                lock.name
            ))
        };
        let exposed = self.locks.iter().zip(&row.answers).filter(|(_, answer)| harms(answer));
        let causes = list(exposed.filter_map(cause));
        (!causes.is_empty())
            .then(|| format!("The setting {causes} when {}.", row.question.clause()))
    }

    /// Says which holders outlast the user's pause if it is an outage of the servers.
    fn stated_outage(&self) -> Option<String> {
        let (row, outage) = (self.row(Question::ServerRestarts)?, self.searches?.stated_pause_ms?);
        let limits: Vec<_> = row
            .answers
            .iter()
            .map(|it| Some(it.survival.as_ref()?.up_to))
            .collect::<Option<_>>()?;
        let keeps = |lock: usize| limits[lock].is_none_or(|limit| limit >= outage);
        let outage = format!("an outage of {}", exact_duration(outage));
        self.sentence(
            keeps,
            [
                &format!("keeps its job through {outage}"),
                &format!("keep their jobs through {outage}"),
            ],
        )
        .or(Some(format!("No holder keeps its job through {outage}; a longer `lease` helps.")))
    }
}
