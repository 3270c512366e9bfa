//! All kinds of faults, one per file.

use super::Fault;
use super::does::FaultAction;
use super::extremes::Extremes;
use super::kind::{FaultGroup, FaultKind};
use super::lasting::FaultDuration;
use super::sampler::Sampler;
use super::strike_time::StrikeTime;
use super::tier::Tier;
use locklab_contract::text::UsageError;
use serde::{Deserialize, Serialize};
use std::fmt;

mod cancel;
mod clock_freeze;
mod clock_jump;
mod clock_rate;
mod clock_strobe;
mod crash;
mod cut;
mod delay;
mod delete_lock;
mod disk_lie;
mod disk_stall;
mod duplicate;
mod end_session;
mod loss;
mod partition;
mod pause;
mod renewal_loss;
mod reorder;
mod slow;

pub use cancel::{Call, Cancellation};
pub use cut::ResetEnds;

/// Generates [`FaultSpec`], the table of kinds, and the file representation of a fault, which has
/// `when` and one key for its kind.
macro_rules! kinds {
    ($($file:ident: $kind:ident($item:ident)),* $(,)?) => {
        $(pub use $file::$item;)*

        /// A kind of fault, with its parameters.
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum FaultSpec {
            $(#[doc = concat!("See [`", stringify!($item), "`](struct@", stringify!($item), ").")]
            $kind($item),)*
        }

        $(impl From<$item> for FaultSpec {
            fn from(kind: $item) -> Self {
                Self::$kind(kind)
            }
        })*

        /// The number of kinds.
        const COUNT: usize = [$($item::NAME),*].len();

        impl FaultSpec {
            /// All kinds, in declaration order.
            pub const ALL: &'static [KindInfo; COUNT] = &[$(KindInfo::of::<$item>()),*];

            /// The names of all kinds in scenario files.
            pub const NAMES: [&'static str; COUNT] = [$($item::NAME),*];

            /// Returns the name of its kind.
            pub fn name(&self) -> &'static str {
                match self {
                    $(Self::$kind(_) => $item::NAME,)*
                }
            }

            /// Returns its action and the nodes or links that it affects.
            pub fn does(&self) -> FaultAction<'_> {
                match self {
                    $(Self::$kind(kind) => kind.does(),)*
                }
            }

            /// Returns its duration.
            pub fn lasting(&self) -> FaultDuration {
                match self {
                    $(Self::$kind(kind) => kind.lasting(),)*
                }
            }

            /// Returns its duration for modification.
            pub fn lasting_mut(&mut self) -> &mut FaultDuration {
                match self {
                    $(Self::$kind(kind) => kind.lasting_mut(),)*
                }
            }

            /// Returns how common it is in production.
            pub fn tier(&self) -> Tier {
                match self {
                    $(Self::$kind(kind) => kind.tier(),)*
                }
            }

            /// See [`FaultKind::exaggerate`].
            pub fn exaggerate(&mut self, from: &mut Extremes<'_>, on_storage: bool) {
                match self {
                    $(Self::$kind(kind) => kind.exaggerate(from, on_storage),)*
                }
            }

            /// Returns weaker or simpler variants, for shrinking.
            pub fn weaker(&self) -> Vec<Self> {
                match self {
                    $(Self::$kind(kind) => kind.weaker().into_iter().map(Self::from).collect(),)*
                }
            }

            fn check(&self) -> Result<(), UsageError> {
                match self {
                    $(Self::$kind(kind) => kind.check(),)*
                }
            }
        }

        impl fmt::Display for FaultSpec {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                let time = self.lasting().words();
                f.write_str(&match self {
                    $(Self::$kind(kind) => kind.words(&time),)*
                })
            }
        }

        /// A fault in a file.
        #[derive(Clone, Serialize, Deserialize)]
        #[serde(deny_unknown_fields, rename_all = "kebab-case")]
        pub(super) struct Form {
            when: StrikeTime,
            $(#[serde(default, skip_serializing_if = "Option::is_none")]
            $file: Option<$item>,)*
        }

        impl From<Fault> for Form {
            fn from(fault: Fault) -> Self {
                let mut form = Self { when: fault.when, $($file: None),* };
                match fault.kind {
                    $(FaultSpec::$kind(kind) => form.$file = Some(kind),)*
                }
                form
            }
        }

        impl Form {
            fn kinds(self) -> (StrikeTime, Vec<FaultSpec>) {
                let mut kinds = Vec::new();
                $(kinds.extend(self.$file.map(FaultSpec::$kind));)*
                (self.when, kinds)
            }
        }
    };
}

// Generated plans depend on this order, so add new kinds at the end.
kinds! {
    pause: Pause(Pause),
    slow: Slow(Slow),
    crash: Crash(Crash),
    cut: Cut(Cut),
    partition: Partition(Partition),
    loss: Loss(Loss),
    duplicate: Duplicate(Duplicate),
    delay: Delay(SlowLinks),
    reorder: Reorder(Reorder),
    clock_jump: ClockJump(ClockJump),
    clock_rate: ClockRate(ClockRate),
    clock_strobe: ClockStrobe(ClockStrobe),
    clock_freeze: ClockFreeze(ClockFreeze),
    disk_stall: DiskStall(DiskStall),
    disk_lie: DiskLie(DiskLie),
    end_session: EndSession(EndSession),
    delete_lock: DeleteLock(DeleteLock),
    renewal_loss: RenewalLoss(RenewalLoss),
    cancel: Cancel(Cancel),
}

/// The properties of a kind of fault.
#[derive(Clone, Copy, Debug)]
pub struct KindInfo {
    /// Its name in scenario files.
    pub name: &'static str,
    /// A one-line description.
    pub about: &'static str,
    /// Its group in reports.
    pub group: FaultGroup,
    /// Whether it can be permanent, that is, outlast the heal.
    pub may_last_for_ever: bool,
    /// Whether its start and end appear as events of the affected nodes.
    pub reported_by_nodes: bool,
    /// Whether it affects only some locks.
    pub few_feel_it: bool,
    /// Whether it affects only locks that use a wall clock.
    pub needs_wall_clock: bool,
    draw: fn(&mut Sampler<'_>, FaultDuration, bool) -> FaultSpec,
    draw_typical: fn(&mut Sampler<'_>) -> Option<Fault>,
}

impl KindInfo {
    const fn of<K: FaultKind + Into<FaultSpec>>() -> Self {
        Self {
            name: K::NAME,
            about: K::ABOUT,
            group: K::GROUP,
            may_last_for_ever: K::MAY_LAST_FOR_EVER,
            reported_by_nodes: K::REPORTED_BY_NODES,
            few_feel_it: K::FEW_FEEL_IT,
            needs_wall_clock: K::NEEDS_WALL_CLOCK,
            draw: |from, lasting, by_event| K::draw(from, lasting, by_event).into(),
            draw_typical: |from| {
                K::draw_typical(from).map(|(when, kind)| Fault { when, kind: kind.into() })
            },
        }
    }

    /// Generates a random fault of this kind. `by_event` is true if an event triggers the fault.
    pub fn draw(
        &self,
        from: &mut Sampler<'_>,
        lasting: FaultDuration,
        by_event: bool,
    ) -> FaultSpec {
        (self.draw)(from, lasting, by_event)
    }

    /// Occasionally returns a complete fault that is typical of this kind.
    pub fn draw_typical(&self, from: &mut Sampler<'_>) -> Option<Fault> {
        (self.draw_typical)(from)
    }
}

impl FaultSpec {
    /// Returns the kind with this name.
    pub fn named(name: &str) -> Option<&'static KindInfo> {
        Self::ALL.iter().find(|kind| kind.name == name)
    }
}

impl TryFrom<Form> for Fault {
    type Error = String;

    fn try_from(form: Form) -> Result<Self, String> {
        let (when, mut kinds) = form.kinds();
        let kind = match (kinds.pop(), kinds.pop()) {
            (Some(kind), None) => kind,
            (None, _) => {
                return Err(format!(
                    "missing fault kind; expected one of {}",
                    FaultSpec::NAMES.join(", ")
                ));
            }
            (Some(one), Some(other)) => {
                let (one, other) = (one.name(), other.name());
                return Err(format!(
                    "a fault has exactly one kind, but both `{other}` and `{one}` are set"
                ));
            }
        };
        check_lasting(&kind)?;
        check_recurring(&when, &kind)?;
        kind.check()?;
        Ok(Self { when, kind })
    }
}

impl Fault {
    /// Returns true if it cuts links permanently.
    pub fn is_permanent_partition(&self) -> bool {
        self.kind.harm().cuts && self.kind.lasting() == FaultDuration::ForEver
    }
}

/// Rejects a permanent fault of a kind that cannot be permanent.
fn check_lasting(kind: &FaultSpec) -> Result<(), String> {
    let name = kind.name();
    let may = |info: &&KindInfo| info.may_last_for_ever;
    if kind.lasting() != FaultDuration::ForEver
        || FaultSpec::ALL.iter().filter(may).any(|it| it.name == name)
    {
        return Ok(());
    }
    let those: Vec<&str> = FaultSpec::ALL.iter().filter(may).map(|info| info.name).collect();
    let those = those.join(", ");
    Err(format!(
        "a {name} cannot have `for = \"ever\"`; only these faults can be permanent: {those}"
    ))
}

/// Rejects a recurring fault that does not end before its next injection.
fn check_recurring(when: &StrikeTime, kind: &FaultSpec) -> Result<(), String> {
    match (when.every(), kind.lasting()) {
        (None, _) => Ok(()),
        (Some(every), FaultDuration::For(time)) if time < every => Ok(()),
        (Some(every), _) => Err(format!(
            "a {} that repeats every {every:?} must end before it repeats: set a shorter `for`",
            kind.name()
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn every_kind_has_a_name_and_a_description() {
        let names: BTreeSet<&str> = FaultSpec::NAMES.into();
        assert_eq!(names.len(), COUNT);
        let about: BTreeSet<&str> = FaultSpec::ALL.iter().map(|kind| kind.about).collect();
        assert_eq!(about.len(), COUNT);
        for (name, info) in FaultSpec::NAMES.into_iter().zip(FaultSpec::ALL) {
            assert_eq!(name, info.name);
            assert_eq!(FaultSpec::named(name).map(|info| info.about), Some(info.about));
        }
        assert!(FaultSpec::named("no-such-kind").is_none());
    }

    #[test]
    fn each_kind_is_serialised_under_its_name() {
        for name in FaultSpec::NAMES {
            let refused = toml::from_str::<Fault>(&format!("when = \"1s\"\n{name} = 1"));
            let error = refused.expect_err("no kind is a number").to_string();
            assert!(!error.contains("unknown field"), "{name}: {error}");
        }
    }

    #[test]
    fn the_tier_of_a_crash_depends_on_its_duration_and_disk_loss() {
        let tier = |more: &str| {
            let text = format!("when = \"1s\"\ncrash = {{ target = \"all\"{more} }}");
            toml::from_str::<Fault>(&text).expect("a crash").kind.tier()
        };
        assert_eq!(tier(""), Tier::Everyday);
        assert_eq!(tier(", for = \"ever\""), Tier::Rare);
        assert_eq!(tier(", disk = \"wiped\""), Tier::Disaster);
    }

    #[test]
    fn only_crashes_and_partitions_may_last_forever() {
        let refused =
            toml::from_str::<Fault>("when = \"1s\"\npause = { target = \"all\", for = \"ever\" }");
        let error = refused.expect_err("it never heals").to_string();
        assert!(error.contains(
            "a pause cannot have `for = \"ever\"`; only these faults can be permanent: crash, \
             cut, partition"
        ));
        let crash = "when = \"1s\"\ncrash = { target = \"all\", for = \"ever\" }";
        assert_eq!(
            toml::from_str::<Fault>(crash).expect("it may").kind.lasting(),
            FaultDuration::ForEver
        );
    }

    #[test]
    fn a_recurring_fault_must_end_within_its_period() {
        let fault = |when: &str, lasts: &str| {
            let text = format!("when = {when}\npause = {{ target = \"all\"{lasts} }}");
            toml::from_str::<Fault>(&text).map_err(|error| error.message().to_owned())
        };
        let when = r#"{ time = "1s", every = "5s" }"#;
        let again = fault(when, ", for = \"2s\"").expect("it is over");
        assert_eq!(again.when.every(), Some(std::time::Duration::from_secs(5)));
        let written = toml::to_string(&again).expect("it has a form");
        assert_eq!(toml::from_str::<Fault>(&written).as_ref(), Ok(&again));
        let refused = |when: &str, lasts: &str| fault(when, lasts).expect_err("it is wrong");
        assert!(refused(when, ", for = \"5s\"").contains("must end before it repeats"));
        assert!(refused(when, "").contains("must end before it repeats"));
        let event = r#"{ event = "granted", every = "5s" }"#;
        assert!(refused(event, ", for = \"2s\"").contains("requires `time`"));
        let often = r#"{ time = "1s", every = "1ms" }"#;
        assert!(refused(often, ", for = \"0s\"").contains("at least 10ms"));
    }
}
