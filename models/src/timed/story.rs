//! Describes a timed model path step by step, with times.

use super::model::TimedModel;
use crate::action::SystemAction;
use crate::story::{StoryStep, story_with_time};
use locklab_contract::contract::Protocol;
use std::time::Duration;

/// One step of a story, and its time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TimedStep {
    /// The real time since the start of the run.
    pub at: Duration,
    /// The step.
    pub step: StoryStep,
}

/// Describes the path that these actions take from the initial state.
///
/// # Panics
///
/// If an action is not enabled in its state.
pub(super) fn story_of<P: Protocol>(
    model: &TimedModel<P>,
    path: &[SystemAction],
) -> Vec<TimedStep> {
    let half = model.times().tick / 2;
    let steps = story_with_time(model, path).into_iter();
    steps.map(|(halves, step)| TimedStep { at: half * halves, step }).collect()
}
