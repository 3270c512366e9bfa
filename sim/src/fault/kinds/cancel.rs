//! The futures of acquire and release calls are dropped at an await point.

use crate::bounds::CANCEL;
use crate::fault::kind::{FaultGroup, FaultKind};
use crate::fault::{
    FaultAction, FaultDuration, NodeFault, Sampler, StrikeTime, Target, Targets, Tier,
};
use locklab_contract::text::UsageError;
use locklab_contract::text::percent::{self, Percent};
use serde::{Deserialize, Serialize};

/// Calls of an async lock are cancelled, as by a timeout or another branch of a `select!`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cancel {
    /// The clients whose calls are cancelled.
    pub target: Targets,
    /// The call to cancel; both if omitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<Call>,
    /// The probability that a call is dropped each time it is suspended, in percent.
    #[serde(with = "percent", default = "default_percent")]
    pub percent: u32,
    /// How long it lasts.
    #[serde(rename = "for", default)]
    pub lasting: FaultDuration,
}

/// The default is low enough that calls also reach their later await points.
fn default_percent() -> u32 {
    30
}

/// A call that can be cancelled.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Call {
    /// An acquire.
    Acquire,
    /// A release.
    Release,
}

/// The effect of a [`Cancel`] on one client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Cancellation {
    /// See [`Cancel::call`].
    pub call: Option<Call>,
    /// See [`Cancel::percent`].
    pub percent: u32,
}

impl Cancellation {
    /// Returns true if this call may be cancelled.
    pub fn applies_to(self, call: Call) -> bool {
        self.call.is_none_or(|only| only == call)
    }
}

impl FaultKind for Cancel {
    const NAME: &'static str = "cancel";
    const ABOUT: &'static str =
        "acquires and releases of an async lock are dropped at an await point";
    const GROUP: FaultGroup = FaultGroup::Crashes;
    const FEW_FEEL_IT: bool = true;

    fn tier(&self) -> Tier {
        Tier::Everyday
    }

    fn does(&self) -> FaultAction<'_> {
        let cancellation = Cancellation { call: self.call, percent: self.percent };
        FaultAction::ToNodes(&self.target, NodeFault::Cancels(cancellation))
    }

    fn lasting(&self) -> FaultDuration {
        self.lasting
    }

    fn lasting_mut(&mut self) -> &mut FaultDuration {
        &mut self.lasting
    }

    fn words(&self, time: &str) -> String {
        let calls = match self.call {
            Some(Call::Acquire) => "acquires",
            Some(Call::Release) => "releases",
            None => "acquires and releases",
        };
        let percent = Percent::from_field(self.percent);
        format!("{calls} of {} cancelled at {percent} % of await points{time}", self.target.prose())
    }

    fn check(&self) -> Result<(), UsageError> {
        CANCEL.check(self.percent)
    }

    fn draw(from: &mut Sampler<'_>, lasting: FaultDuration, _: bool) -> Self {
        let target = from.client();
        let call = from.one_of(&[None, Some(Call::Acquire), Some(Call::Release)]);
        Self { target: target.into(), call, percent: from.one_of(&[10, 30, 100]), lasting }
    }

    /// Usually targets all clients until the heal. Calls are brief, so a short fault on one client
    /// rarely overlaps one.
    fn draw_typical(from: &mut Sampler<'_>) -> Option<(StrikeTime, Self)> {
        from.rng.percent(70).then(|| {
            let when = StrikeTime::At(from.millis(0, from.heal_at / 2));
            let drawn = Self::draw(from, FaultDuration::UntilHeal, false);
            (when, Self { target: Target::Clients.into(), ..drawn })
        })
    }

    fn weaker(&self) -> Vec<Self> {
        let calls = [Call::Acquire, Call::Release].into_iter().filter(|_| self.call.is_none());
        calls.map(|call| Self { call: Some(call), ..self.clone() }).collect()
    }
}
