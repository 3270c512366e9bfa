//! What the word in the `action` field means: `acquire`, `lock_renewed`, `Lost leadership`.

use crate::columns::{is_among, normalized, words};
use crate::details::Kind;
use locklab_core::spec::linearizable::{LockAction, OperationOutcome};

/// What a row is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Verb {
    Operation(LockAction),
    Renew,
    Lose,
    /// The row shows nothing about who holds the lock.
    Nothing,
}

/// How far the action had got, as the wording shows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Stage {
    /// `acquire`, which could be the request or its success.
    Unstated,
    /// `acquiring`, and any action whose outcome is unknown.
    Begun,
    Done,
    Failed,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Meaning {
    pub(crate) verb: Verb,
    pub(crate) stage: Stage,
}

const ACQUIRE: Verb = Verb::Operation(LockAction::Acquire);
const RELEASE: Verb = Verb::Operation(LockAction::Release);
const EXPIRE: Verb = Verb::Operation(LockAction::LeaseEnded);

/// The verbs, besides those of [`LockAction::from_word`].
const VERBS: [(Verb, Stage, &str); 12] = [
    (ACQUIRE, Stage::Done, "acquired locked obtained granted got elected became startedleading"),
    (ACQUIRE, Stage::Unstated, "acquire obtain grant"),
    (RELEASE, Stage::Done, "released unlocked resigned steppeddown"),
    (RELEASE, Stage::Begun, "releasing unlocking"),
    (RELEASE, Stage::Unstated, "release resign"),
    (Verb::Renew, Stage::Done, "renewed extended refreshed prolonged"),
    (Verb::Renew, Stage::Begun, "holding stillholding stillheld renewing extending refreshing"),
    (Verb::Renew, Stage::Unstated, "renew renewal extend extension refresh keepalive heartbeat"),
    (Verb::Lose, Stage::Done, "lost lose loss stoppedleading"),
    (EXPIRE, Stage::Done, "expired expire expiry ended"),
    (Verb::Nothing, Stage::Done, "ignore acquiring locking waiting wait"),
    (Verb::Nothing, Stage::Failed, "busy contended"),
];

/// The words that state an outcome. A later entry overrides an earlier one.
const STAGES: [(Stage, &str); 3] = [
    (Stage::Done, "ok success successful successfully succeeded"),
    (Stage::Begun, "attempt attempting trying request requested start started timeout error"),
    (Stage::Failed, "fail failed failure denied refused rejected not"),
];

/// Words that can surround a verb without changing it.
const NOUNS: &str = "lock lease leader leadership mutex election the a to on was";

/// Returns true for a lowercase word that shows a message to be about a lock.
pub(crate) fn is_lock_noun(word: &str) -> bool {
    matches!(
        word,
        "lock" | "lease" | "leader" | "leadership" | "leading" | "mutex" | "redlock" | "semaphore"
    )
}

impl Meaning {
    /// The names that `--event` documents.
    pub(crate) const NAMES: &str = "acquired, renewed, holding, released, lost, expired or ignore";

    pub(crate) fn of(text: &str) -> Option<Self> {
        if let Some(meaning) = Self::of_verb(text) {
            return Some(meaning);
        }
        let words = words(text);
        let without = |lists: &[&str]| -> String {
            let is_kept = |word: &&str| !lists.iter().any(|list| is_among(word, list));
            words.iter().map(String::as_str).filter(is_kept).collect()
        };
        if let Some(meaning) = Self::of_verb(&without(&[NOUNS])) {
            return Some(meaning);
        }
        let is_stated = |(_, list): &&(Stage, &str)| words.iter().any(|word| is_among(word, list));
        let (stage, _) = *STAGES.iter().rfind(is_stated)?;
        let [done, begun, failed] = STAGES.map(|(_, list)| list);
        let verb = match &*without(&[NOUNS, done, begun, failed]) {
            "" if stage != Stage::Done => Verb::Nothing,
            "" => Self::of_verb(&without(&[done]))?.verb,
            rest => Self::of_verb(rest)?.verb,
        };
        // `not expired` is no expiry.
        let is_negated = matches!(verb, Verb::Lose | EXPIRE) && stage != Stage::Done;
        (!is_negated).then_some(Self { verb, stage })
    }

    fn of_verb(word: &str) -> Option<Self> {
        if let Some(action) = LockAction::from_word(word) {
            return Some(Self { verb: Verb::Operation(action), stage: Stage::Unstated });
        }
        let word = normalized(word);
        let (verb, stage, _) = *VERBS.iter().find(|(.., list)| is_among(&word, list))?;
        Some(Self { verb, stage })
    }

    /// Returns the outcome of an event that has no `outcome` field.
    pub(crate) fn implied_outcome(self) -> OperationOutcome {
        match self.stage {
            Stage::Unstated | Stage::Done => OperationOutcome::Ok(None),
            Stage::Begun if self.verb == RELEASE => OperationOutcome::Ok(None),
            Stage::Begun => OperationOutcome::Unknown,
            Stage::Failed => OperationOutcome::Fail,
        }
    }

    /// Returns the kind of the row, and the action that stands for it in the list of operations.
    /// `is_bare` is true for an event without an `outcome` field.
    pub(crate) fn stored(self, is_bare: bool) -> (Kind, LockAction) {
        match (self.verb, self.stage) {
            (Verb::Renew, _) => (Kind::Renewal, Kind::NO_ACTION),
            (Verb::Lose, _) => (Kind::Loss, LockAction::Release),
            (Verb::Nothing, _) => (Kind::Remark, Kind::NO_ACTION),
            (Verb::Operation(action), Stage::Begun) if is_bare && action.acquires() => {
                (Kind::Remark, Kind::NO_ACTION)
            }
            (Verb::Operation(action), Stage::Unstated | Stage::Begun) if is_bare => {
                (Kind::Request, action)
            }
            (Verb::Operation(action), _) => (Kind::Operation, action),
        }
    }
}
