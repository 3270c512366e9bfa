//! The valid names of locks, guarantees, verdicts and goals in a file.

use super::ExpectedVerdict;
use super::error::FormError;
use crate::scenario::unknown_lock;
use locklab_contract::contract::Guarantee;
use locklab_contract::goal::Goal;
use locklab_sim::names;
use std::ops::Range;
use toml::Spanned;

pub(super) fn protocol(name: &Spanned<String>, protocols: &[&str]) -> Result<(), FormError> {
    if protocols.contains(&name.as_ref().as_str()) {
        return Ok(());
    }
    Err(FormError::new(name.span(), unknown_lock(name.as_ref(), protocols.iter().copied())))
}

pub(super) fn guarantee(name: &Spanned<String>) -> Result<Guarantee, FormError> {
    Guarantee::named(name.as_ref()).ok_or_else(|| {
        let known = Guarantee::ALL.into_iter().map(Guarantee::name);
        FormError::new(name.span(), names::unknown("guarantee", name.as_ref(), known))
    })
}

pub(super) fn expected(name: &Spanned<String>) -> Result<ExpectedVerdict, FormError> {
    let found = ExpectedVerdict::ALL.into_iter().find(|known| known.name() == name.as_ref());
    found.ok_or_else(|| {
        let known = ExpectedVerdict::ALL.into_iter().map(ExpectedVerdict::name);
        FormError::new(name.span(), names::unknown("verdict", name.as_ref(), known))
    })
}

pub(super) fn goal(
    name: &Spanned<String>,
    wanted: bool,
    place: Range<usize>,
) -> Result<Goal, FormError> {
    let found = Goal::ALL.into_iter().find(|known| known.name() == name.as_ref());
    let goal = found.ok_or_else(|| {
        let known = Goal::ALL.into_iter().map(Goal::name);
        FormError::new(name.span(), names::unknown("goal", name.as_ref(), known))
    })?;
    if wanted {
        return Ok(goal);
    }
    let text = format!("the goal `{goal}` can only be `true`; omit the key to disable it");
    Err(FormError::new(place, text))
}
