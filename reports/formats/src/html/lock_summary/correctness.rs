//! Rates a lock for protecting data.

use super::{Rating, Seen, SummaryPoint, fencing_result, is_broken, names, untested_with_fencing};
use crate::report::ReportScenario;
use locklab_sim::fault::Tier;
use locklab_text::terminal::many;

impl Seen<'_> {
    /// Rates the lock for protecting data.
    pub(super) fn correctness(&self) -> (String, SummaryPoint) {
        let cells = self.cells("no-lost-update");
        let broken_with = |fencing: &str| {
            let with = cells.iter().filter(|(_, scenario)| scenario.fencing == fencing);
            names(with.filter(|(cell, _)| is_broken(cell)))
        };
        let [none, writes, full] = ["none", "writes", "reads-and-writes"].map(broken_with);
        let has_tokens = self.has_tokens();
        let (total, broken) =
            (cells.len(), cells.iter().filter(|(cell, _)| is_broken(cell)).count());
        let (tone, headline, text, scenarios) = if cells.is_empty() {
            let text = "No scenario exercised concurrent updates.".to_owned();
            (Rating::Dim, "Not assessed for protecting data.", text, Vec::new())
        } else if broken == 0 {
            let text = format!("No update was lost ({}).", many(total, "scenario"));
            (Rating::Good, self.without_losses(), text, Vec::new())
        } else if !has_tokens {
            let all = [none, writes, full].concat();
            let (total, cause) = (many(total, "scenario"), self.lack_of_tokens(&all));
            let text = format!("Updates were lost in {broken} of {total}. {cause}");
            let (tone, headline) = self.without_a_fence(&all);
            (tone, headline, text, all)
        } else if !full.is_empty() {
            let tokens = self.cells("token-order");
            let reuses_tokens = |name: &String| {
                tokens.iter().any(|(cell, scenario)| scenario.name == *name && is_broken(cell))
            };
            let cause = match full.iter().all(reuses_tokens) {
                true => ", because the lock issued tokens that did not increase",
                false => "",
            };
            let scenarios = many(full.len(), "scenario");
            let text =
                format!("Updates were lost in {scenarios} despite fenced reads and writes{cause}.");
            let (tone, headline) = match untested_with_fencing(&cells).is_empty() {
                false if self.despite_a_fence(&full).0 != Rating::Bad => (
                    Rating::Notable,
                    "It loses updates without fencing, and under some faults even with it.",
                ),
                _ => self.despite_a_fence(&full),
            };
            (tone, headline, text, full)
        } else {
            let (headline, text) = fencing_result(&cells, !writes.is_empty());
            (Rating::Notable, headline, text, if writes.is_empty() { none } else { writes })
        };
        (headline.to_owned(), SummaryPoint { tone, text, scenarios })
    }

    /// Rates a lock that lost no update, which is not its own merit if it had two holders.
    fn without_losses(&self) -> &'static str {
        let mut overlaps = self.cells("mutual-exclusion");
        overlaps.retain(|(cell, _)| is_broken(cell));
        let tokens = self.cells("token-order");
        let is_fenced = |scenario: &ReportScenario| {
            scenario.fencing != "none" && tokens.iter().any(|(_, it)| it.name == scenario.name)
        };
        // A guarantee counts as exercised only if the scenario's faults took effect.
        let had_faults = self.cells("no-lost-update").iter().any(|(_, it)| !it.faults.is_empty());
        if overlaps.is_empty() && !had_faults {
            "Not assessed for protecting data, because no fault was tested."
        } else if overlaps.is_empty() {
            "No update was lost under the faults tested here; other faults may still cause lost updates."
        } else if overlaps.iter().all(|(_, scenario)| is_fenced(scenario)) {
            "It had two holders at times, but fencing protected the data in these runs."
        } else {
            "No update was lost in these runs, but it had two holders without fencing."
        }
    }

    /// Explains why fencing cannot protect a lock without reliable tokens in these scenarios. A
    /// scenario can add tokens to a lock that has none.
    fn lack_of_tokens(&self, lossy: &[String]) -> &'static str {
        match self.cells("token-order").iter().any(|(_, it)| lossy.contains(&it.name)) {
            true => {
                "Checking fencing tokens may not prevent that, because this lock does not guarantee \
                 that they increase."
            }
            false => "Fencing cannot prevent that, because the lock issued no tokens.",
        }
    }

    /// Returns true if the lock issues tokens, and either promises their order or has no promises.
    fn has_tokens(&self) -> bool {
        let promises = &self.protocol.promises;
        let is_sure =
            promises.is_empty() || promises.iter().any(|one| one.guarantee == "token-order");
        is_sure && !self.cells("token-order").is_empty()
    }

    /// Returns the tier of the most common of these scenarios.
    fn most_frequent(&self, names: &[String]) -> Option<Tier> {
        let named = self.report.scenarios.iter().filter(|scenario| names.contains(&scenario.name));
        named.map(|scenario| scenario.tier).min().flatten()
    }

    /// Weighs scenarios in which a lock without tokens lost updates.
    fn without_a_fence(&self, lossy: &[String]) -> (Rating, &'static str) {
        match self.most_frequent(lossy) {
            Some(Tier::Disaster) => {
                (Rating::Notable, "It lost updates, but only in disasters such as wiped disks.")
            }
            Some(Tier::Rare) => (
                Rating::Notable,
                "It lost updates, but only under faults that Locklab rates as rare. Use it to protect data only if you accept that risk.",
            ),
            Some(Tier::Calm | Tier::Everyday) | None => {
                (Rating::Bad, "Unsuitable for protecting data.")
            }
        }
    }

    /// Weighs scenarios in which a fence did not help.
    fn despite_a_fence(&self, lossy: &[String]) -> (Rating, &'static str) {
        match self.most_frequent(lossy) {
            Some(Tier::Disaster) => (
                Rating::Notable,
                "It lost updates despite fencing, but only in disasters such as wiped disks.",
            ),
            Some(Tier::Rare) => (
                Rating::Notable,
                "It lost updates despite fencing, but only under faults that Locklab rates as rare.",
            ),
            Some(Tier::Calm | Tier::Everyday) | None => {
                (Rating::Bad, "Unsuitable for protecting data, even with fencing.")
            }
        }
    }
}
