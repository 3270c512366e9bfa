//! The questions with which somebody comes who has to choose a lock, answered from the runs of a report.

use super::answers::{AnsweredLock, Answers, MetDanger};
use super::ranking::DangerOutcome;
use crate::terminal::many;
use locklab_scenarios::sim::fault::Tier;

/// A question with its answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AnsweredQuestion {
    /// The question.
    pub question: String,
    /// The answer in a word or two.
    pub answer: String,
    /// True if the answer is that one may.
    pub is_yes: bool,
    /// The reasons for the answer.
    pub reasons: String,
}

/// In these tiers nothing may be lost.
const USUAL: &[Tier] = &[Tier::Calm, Tier::Everyday];

/// All tiers.
const ALL: &[Tier] = &[Tier::Calm, Tier::Everyday, Tier::Rare];

/// So many locks are named at the most.
const NAMED: usize = 6;

impl Answers {
    /// The questions: one about the locks of the product that most of these locks run on, then the same with a fence, then
    /// what else there is.
    pub fn questions(&self) -> Vec<AnsweredQuestion> {
        let Some(product) = self.usual_product() else { return Vec::new() };
        let is_on = |lock: &&AnsweredLock| lock.runs_on.iter().any(|on| on == product);
        let (asked, others): (Vec<&AnsweredLock>, Vec<&AnsweredLock>) =
            self.locks.iter().partition(is_on);
        let mut questions = vec![self.alone(&capital(product), &asked), self.fenced(&asked)];
        questions.extend(self.others(&others));
        questions
    }

    fn alone(&self, product: &str, locks: &[&AnsweredLock]) -> AnsweredQuestion {
        let lossy: Vec<_> = locks.iter().filter(|lock| self.loses(&lock.unfenced, USUAL)).collect();
        let question = format!("May I use a {product} lock for payments?");
        if lossy.is_empty() {
            let reasons = "No everyday failure lost an update.".to_owned();
            return AnsweredQuestion { question, answer: "Yes.".to_owned(), is_yes: true, reasons };
        }
        // What does harm to all of them is the reason, if there is such a thing.
        let when: Vec<&str> = self
            .dangers
            .iter()
            .enumerate()
            .filter(|(_, danger)| USUAL.contains(&danger.tier))
            .filter(|(at, danger)| {
                lossy.iter().all(|lock| lock.unfenced[*at].outcome.is_harm(danger.tier))
            })
            .map(|(_, danger)| danger.name.as_str())
            .collect();
        let when = if when.is_empty() {
            "something goes wrong that goes wrong every day"
        } else {
            when[0]
        };
        let (some, answer) = match lossy.len() == locks.len() {
            true => (format!("every {product} lock here"), "Not alone."),
            false => (listed(lossy.iter().map(|lock| &*lock.name)), "Not with all."),
        };
        let calm = |lock: &&AnsweredLock| {
            let fine = [DangerOutcome::Fine, DangerOutcome::NotMet];
            let calm = self.dangers.iter().zip(&lock.unfenced);
            calm.filter(|(danger, _)| danger.tier == Tier::Calm)
                .all(|(_, met)| fine.contains(&met.outcome))
        };
        let cache = match locks.iter().all(calm) {
            true => " For a cache or a report, where work done twice is only a waste: yes.",
            false => "",
        };
        let reasons = format!(
            "When {when}, another one gets the lock, both write, and an update is lost: with {some}.{cache}"
        );
        AnsweredQuestion { question, answer: answer.to_owned(), is_yes: false, reasons }
    }

    fn fenced(&self, locks: &[&AnsweredLock]) -> AnsweredQuestion {
        let question = "What if I fence?".to_owned();
        let names = |like: &dyn Fn(&AnsweredLock) -> bool| {
            let like = locks.iter().filter(|lock| like(lock));
            like.map(|lock| lock.name.as_str()).collect::<Vec<_>>()
        };
        let safe = names(&|lock| lock.has_tokens && !self.loses(&lock.fenced, USUAL));
        let bare = names(&|lock| !lock.has_tokens);
        let bare = match bare.len() {
            0 => String::new(),
            1 => format!(" {} gives no token.", bare[0]),
            _ => format!(" {} give no token.", listed(bare.into_iter())),
        };
        let fence = "With fencing, the storage rejects stale tokens.";
        if safe.is_empty() {
            let reasons = format!("{fence} It saves none of them.{bare}");
            return AnsweredQuestion { question, answer: "No.".to_owned(), is_yes: false, reasons };
        }
        // That is a setting of the server product, whichever lock runs on it.
        let runs_on_redis = self.usual_product() == Some("redis");
        let synced = if runs_on_redis { " (appendfsync always)" } else { "" };
        // A danger that is rare is one all the same.
        let but: String = locks
            .iter()
            .filter(|lock| safe.contains(&&*lock.name))
            .filter_map(|lock| {
                let rare = self.met(&lock.fenced, ALL, DangerOutcome::is_harm).next()?;
                Some(format!(" {} loses some when {}.", lock.name, rare.name))
            })
            .collect();
        let reasons = format!(
            "No fence takes back a charge: that needs an idempotency key. The storage must reject stale tokens on reads and \
             writes, the library give them, and the server sync each grant{synced}. Then no update was lost in everyday \
             failures with {}.{but}{bare}",
            listed(safe.iter().copied())
        );
        AnsweredQuestion {
            question,
            answer: "Yes, for your own data.".to_owned(),
            is_yes: true,
            reasons,
        }
    }

    fn others(&self, locks: &[&AnsweredLock]) -> Option<AnsweredQuestion> {
        let of_products = || locks.iter().filter(|lock| !lock.runs_on.is_empty());
        let fenced = |lock: &&&AnsweredLock| lock.has_tokens && !self.loses(&lock.fenced, ALL);
        let serves = |lock: &&&AnsweredLock| {
            self.met(&lock.fenced, ALL, DangerOutcome::is_outage).next().is_none()
        };
        let best: Vec<&str> =
            of_products().filter(fenced).filter(serves).map(|lock| lock.name.as_str()).collect();
        let good: Vec<&str> = of_products().filter(fenced).map(|lock| lock.name.as_str()).collect();
        let alone: Vec<&str> = of_products()
            .filter(|lock| !self.loses(&lock.unfenced, USUAL))
            .map(|lock| lock.name.as_str())
            .collect();
        let (names, reasons) = match (best.is_empty(), good.is_empty()) {
            (false, _) => (
                best,
                "With a fence no update was lost and no client was left waiting, even in rare failures.",
            ),
            (true, false) => (good, "With a fence no update was lost, even in rare failures."),
            (true, true) => return None,
        };
        let alone = match alone.is_empty() {
            true => " Without one, each of them loses updates in some everyday failure.".to_owned(),
            false => {
                format!(
                    " Without one, only {} lost none in everyday failures, in at least {} of each. That reflects their timeouts.",
                    listed(alone.into_iter()),
                    many(self.fewest_runs(), "run")
                )
            }
        };
        Some(AnsweredQuestion {
            question: "What else is there?".to_owned(),
            answer: format!("{}.", listed(names.into_iter())),
            is_yes: true,
            reasons: format!("{reasons}{alone}"),
        })
    }

    /// Returns the number of runs that each lock has in each everyday danger that it met, at the least.
    fn fewest_runs(&self) -> u64 {
        let met = self.locks.iter().flat_map(|lock| self.dangers.iter().zip(&lock.unfenced));
        let runs = met.filter(|(danger, _)| danger.tier == Tier::Everyday).map(|(_, met)| met.runs);
        runs.filter(|runs| *runs > 0).min().unwrap_or_default()
    }

    fn loses(&self, met: &[MetDanger], tiers: &[Tier]) -> bool {
        self.met(met, tiers, DangerOutcome::is_harm).next().is_some()
    }
}

/// Names as people list them, and not all if they are many.
fn listed<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names: Vec<&str> = names.collect();
    match names.as_slice() {
        [] => String::new(),
        [one] => (*one).to_owned(),
        [all @ .., last] if names.len() <= NAMED => format!("{} and {last}", all.join(", ")),
        [..] => format!("{} and {} more", names[..NAMED].join(", "), names.len() - NAMED),
    }
}

fn capital(word: &str) -> String {
    let mut letters = word.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

#[cfg(test)]
mod tests {
    use super::super::dangers::usual_dangers;
    use super::*;
    use crate::ReplayCommands;
    use crate::report::ReportPartial;
    use crate::report::{Report, ReportContext, ReportVerdict, Seeds};
    use locklab_protocols::contract::Guarantee;
    use locklab_scenarios::registry::Registry;
    use locklab_scenarios::suite::compare;
    use std::sync::atomic::AtomicBool;

    fn report(names: &[&str]) -> Report {
        let registry = &Registry::shelf().only(names).expect("they are on the shelf");
        let dangers = [false, true].into_iter().flat_map(usual_dangers);
        let scenarios: Vec<_> = dangers.map(|danger| danger.scenario).collect();
        let found = compare(registry, &scenarios, 1..4, &|_| {}, &AtomicBool::new(false));
        let (seeds, calls) = (Seeds::all(1, 3), &ReplayCommands::default());
        Report::of(&found, &ReportContext { registry, scenarios: &scenarios, seeds, calls })
    }

    /// Somebody who has never seen Locklab wants to know this.
    #[test]
    fn a_redis_lock_is_for_payments_only_with_a_fence() {
        let report = report(&["ttl", "redlock", "etcd", "kubernetes-lease"]);
        let [alone, fenced, others] =
            &Answers::of(&report).expect("it has the dangers").questions()[..]
        else {
            panic!("there are three questions")
        };
        assert_eq!(alone.question, "May I use a Redis lock for payments?");
        assert!(!alone.is_yes && alone.reasons.contains("pauses for 15 s"), "{alone:?}");
        assert!(fenced.is_yes, "{fenced:?}");
        assert!(fenced.reasons.ends_with("with ttl. redlock gives no token."), "{fenced:?}");
        for condition in ["reads and writes", "appendfsync always", "idempotency key"] {
            assert!(fenced.reasons.contains(condition), "{fenced:?}");
        }
        assert!(others.answer == "etcd.", "{others:?}");
    }

    #[test]
    fn the_answers_are_those_of_the_runs() {
        let mut report = report(&["ttl"]);
        let is_loss = |name: &str| name == Guarantee::NoLostUpdate.name();
        for cell in report.cells.iter_mut().filter(|cell| is_loss(&cell.guarantee)) {
            (cell.verdict, cell.broken_runs) = (ReportVerdict::Held, 0);
        }
        let questions = Answers::of(&report).expect("it has the dangers").questions();
        assert!(questions[0].is_yes, "{questions:?}");
        // Some of the dangers may not have been met when somebody stopped it.
        let stopped = ReportPartial { runs: 1, of_runs: 2, of_pairs: 1 };
        assert_eq!(Answers::of(&Report { partial: Some(stopped), ..report.clone() }), None);
        report.scenarios.retain(|scenario| !scenario.name.starts_with("danger-"));
        assert_eq!(Answers::of(&report), None);
    }
}
