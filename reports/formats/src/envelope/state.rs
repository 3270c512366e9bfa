//! The probes that an envelope has made so far, in a file.

use crate::read::{ReadError, check_schema};
use locklab_contract::contract::Guarantee;
use locklab_limits::envelope::{GuaranteeCount, Probe, ScalableFault};
use locklab_scenarios::scenario::KnownLocks;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const SCHEMA: &str = "locklab/envelope-state/1";

/// A lock, a fault and its magnitude.
pub type ProbeKey = (String, ScalableFault, u64);

/// The probes that an envelope has made so far.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EnvelopeState {
    /// The first of the seeds.
    pub first_seed: u64,
    /// The number of seeds per magnitude.
    pub seeds: u64,
    /// The overrides, as command-line options.
    pub numbers: String,
    /// The probes.
    pub probes: BTreeMap<ProbeKey, Probe>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct StateForm {
    schema: String,
    version: String,
    first_seed: u64,
    seeds: u64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    numbers: String,
    probes: Vec<ProbeForm>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ProbeForm {
    protocol: String,
    over: String,
    amount: u64,
    runs: u64,
    felt: u64,
    served_us: u64,
    waited_us: u64,
    guarantees: BTreeMap<Guarantee, CountForm>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct CountForm {
    held: u64,
    broken: u64,
    unknown: u64,
    first_broken: Option<u64>,
}

impl EnvelopeState {
    /// Creates an empty state.
    pub fn new(first_seed: u64, seeds: u64) -> Self {
        Self { first_seed, seeds, numbers: String::new(), probes: BTreeMap::new() }
    }

    /// The text of the file.
    pub fn to_json(&self) -> String {
        let probes = self.probes.iter().map(|((protocol, over, amount), probe)| ProbeForm {
            protocol: protocol.clone(),
            over: over.name().to_owned(),
            amount: *amount,
            runs: probe.runs,
            felt: probe.felt,
            served_us: probe.served,
            waited_us: probe.waited,
            guarantees: probe.guarantees.iter().map(CountForm::of).collect(),
        });
        let form = StateForm {
            schema: SCHEMA.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            first_seed: self.first_seed,
            seeds: self.seeds,
            numbers: self.numbers.clone(),
            probes: probes.collect(),
        };
        let mut text = serde_json::to_string(&form).expect("a state is serializable");
        text.push('\n');
        text
    }

    /// Returns true if another version of Locklab wrote this state. Its probes may be out of date.
    pub fn is_of_another_version(text: &str) -> bool {
        serde_json::from_str(text)
            .is_ok_and(|form: StateForm| form.version != env!("CARGO_PKG_VERSION"))
    }

    /// Reads the state of an envelope with these seeds.
    ///
    /// # Errors
    ///
    /// If the text is truncated or invalid, or has another schema or other seeds.
    pub fn from_json(text: &str, first_seed: u64, seeds: u64) -> Result<Self, ReadError> {
        let form: StateForm = serde_json::from_str(text)?;
        check_schema(&form.schema, SCHEMA)?;
        if (form.first_seed, form.seeds) != (first_seed, seeds) {
            let (first, count) = (form.first_seed, form.seeds);
            let what = format!(
                "it has {count} seeds starting at {first}; expected {seeds} starting at \
                     {first_seed}"
            );
            return Err(ReadError::Invalid(what));
        }
        let mut state = Self { numbers: form.numbers, ..Self::new(first_seed, seeds) };
        for form in form.probes {
            let (key, probe) = form.checked(first_seed, seeds)?;
            if state.probes.insert(key.clone(), probe).is_some() {
                let (protocol, over, amount) = key;
                return Err(ReadError::Invalid(format!(
                    "it contains {protocol}, {over} {amount} twice"
                )));
            }
        }
        Ok(state)
    }
}

impl CountForm {
    fn of((guarantee, count): (&Guarantee, &GuaranteeCount)) -> (Guarantee, Self) {
        let GuaranteeCount { held, broken, unknown, first_broken } = *count;
        (*guarantee, Self { held, broken, unknown, first_broken })
    }
}

impl ProbeForm {
    /// Validates the probe.
    fn checked(self, first_seed: u64, seeds: u64) -> Result<(ProbeKey, Probe), ReadError> {
        let place = format!("{}, {} {}", self.protocol, self.over, self.amount);
        let unfit = |what: &str| ReadError::Invalid(format!("{place}: {what}"));
        let over = ScalableFault::ALL.into_iter().find(|over| over.name() == self.over);
        let over = over.ok_or_else(|| unfit("unknown kind of fault"))?;
        let is_product = locklab_protocols::profiles::find(&self.protocol).is_some();
        if !is_product && KnownLocks::of_program().get(&self.protocol).is_none() {
            return Err(unfit("unknown lock"));
        }
        if !over.has(self.amount) || self.runs != seeds || self.felt > seeds {
            return Err(unfit("it does not belong to this envelope"));
        }
        let mut guarantees = BTreeMap::new();
        for (guarantee, form) in self.guarantees {
            let CountForm { held, broken, unknown, first_broken } = form;
            let fits = [held, broken, unknown].into_iter().try_fold(0_u64, u64::checked_add);
            let seed_fits = match first_broken {
                Some(seed) => broken > 0 && seed >= first_seed && seed - first_seed < seeds,
                None => broken == 0,
            };
            if fits.is_none_or(|sum| sum > seeds) || !seed_fits {
                return Err(unfit(&format!("its counts for {guarantee} do not add up")));
            }
            guarantees.insert(guarantee, GuaranteeCount { held, broken, unknown, first_broken });
        }
        let (runs, felt) = (self.runs, self.felt);
        let (served, waited) = (self.served_us, self.waited_us);
        let probe = Probe { runs, guarantees, served, waited, felt };
        Ok(((self.protocol, over, self.amount), probe))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn some() -> EnvelopeState {
        let mut state = EnvelopeState::new(5, 20);
        let count = GuaranteeCount { held: 17, broken: 2, unknown: 0, first_broken: Some(9) };
        let guarantees = BTreeMap::from([(Guarantee::MutualExclusion, count)]);
        let probe = Probe { runs: 20, felt: 20, served: 70, waited: 100, guarantees };
        state.probes.insert(("ttl".to_owned(), ScalableFault::Pause, 9_000), probe);
        state
    }

    #[test]
    fn a_state_is_read_back() {
        assert_eq!(EnvelopeState::from_json(&some().to_json(), 5, 20), Ok(some()));
    }

    #[test]
    fn an_invalid_state_is_rejected_with_the_reason() {
        let text = some().to_json();
        let why = |text: &str, first, seeds| {
            EnvelopeState::from_json(text, first, seeds).expect_err("it does not fit").to_string()
        };
        assert!(why(&text[..40], 5, 20).starts_with("the file is truncated: "));
        assert!(why("[]", 5, 20).starts_with("unrecognized format: "));
        assert_eq!(why(&text, 1, 20), "it has 20 seeds starting at 5; expected 20 starting at 1");
        let changed = |from: &str, to: &str| why(&text.replacen(from, to, 1), 5, 20);
        assert!(changed("envelope-state/1", "envelope-state/9").contains("envelope-state/9"));
        assert_eq!(changed("pause", "paws"), "ttl, paws 9000: unknown kind of fault");
        assert_eq!(changed("\"ttl\"", "\"tll\""), "tll, pause 9000: unknown lock");
        let sums = "ttl, pause 9000: its counts for mutual-exclusion do not add up";
        assert_eq!(changed("\"held\":17", "\"held\":18446744073709551615"), sums);
        assert_eq!(changed("\"first_broken\":9", "\"first_broken\":25"), sums);
        let far = "ttl, pause 900000: it does not belong to this envelope";
        assert_eq!(changed("9000", "900000"), far);
        let one = &text[text.find("{\"protocol\"").expect("a probe")..text.len() - 3];
        let twice = text.replacen(one, &format!("{one},{one}"), 1);
        assert_eq!(why(&twice, 5, 20), "it contains ttl, pause 9000 twice");
    }
}
