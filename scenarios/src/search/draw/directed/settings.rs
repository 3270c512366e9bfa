//! Cycles through a lock's settings and all pairs of them, and chooses values that exercise them.

use super::super::{Draw, drawable_settings, drawn_value, millis, text, unusual_value};
use super::time_scale;
use crate::scenario::{LEASE, Scenario};
use locklab_contract::family::{Description, Setting, Values};
use locklab_contract::text::parse_duration;
use serde_json::Value;
use std::time::Duration;

/// One scenario in this many has no setting in focus.
const WITHOUT_FOCUS: u64 = 5;

fn optional_settings(lock: &Description) -> impl Iterator<Item = &Setting> {
    drawable_settings(lock).filter(|one| ![LEASE, lock.servers_key].contains(&one.key.as_str()))
}

/// Returns the settings that the scenario with this number changes: none, one or two.
pub(super) fn in_focus(lock: &Description, number: u64) -> Vec<&Setting> {
    let all: Vec<&Setting> = optional_settings(lock).collect();
    let count = all.len() as u64;
    if count == 0 || number.is_multiple_of(WITHOUT_FOCUS) {
        return Vec::new();
    }
    // A search skips some numbers. A prime period keeps that from skipping the same pair every time.
    let is_prime = |period: &u64| (2..*period).all(|factor| !period.is_multiple_of(factor));
    let period = ((count * (count / 2 + 1)).max(7)..).find(is_prime).unwrap_or(1);
    let turn = number % period;
    let (first, distance) = (turn % count, turn / count);
    let mut focus = vec![all[first as usize], all[((first + distance) % count) as usize]];
    focus.dedup();
    focus
}

impl Draw {
    /// Changes the settings in focus, and in some scenarios a random subset of the others.
    pub(super) fn enable(&mut self, focus: &[&Setting], lock: &Description, to: &mut Scenario) {
        let lease = time_scale(to);
        let others = if focus.is_empty() { 0 } else { self.one_of(&[0, 0, 10, 25]) };
        for setting in optional_settings(lock) {
            if focus.contains(&setting) || self.rng.percent(others) {
                let value = self.changed_value(setting, lock, lease);
                for (_, void) in lock.voids.iter().filter(|(flag, _)| *flag == setting.key) {
                    to.lock.unset(void);
                }
                to.lock.set_of(lock.name, &*setting.key, value);
            }
        }
    }

    /// Returns a value that makes the setting's mechanism act often within one run.
    fn changed_value(&mut self, setting: &Setting, lock: &Description, lease: Duration) -> Value {
        let declared = lock.draws.iter().find(|drawn| drawn.key == setting.key);
        match (&setting.values, declared) {
            (Values::Duration { .. } | Values::Number { .. }, Some(drawn))
                if self.rng.percent(75) =>
            {
                drawn_value(drawn, lock, lease, &mut self.rng)
            }
            (Values::Duration { min, max }, _) if self.rng.percent(60) => {
                let [min, max] = [min, max].map(|end| parse_duration(end).expect("a bound"));
                let share = lease * self.one_of(&[10, 25, 50, 90, 150]) / 100;
                text(share.max(millis(100)).clamp(min, max)).into()
            }
            (Values::Number { min, max }, _) if self.rng.percent(60) => {
                min.saturating_add(self.rng.below(4)).min(*max).into()
            }
            (Values::Word(words), _) if words.len() > 1 => {
                let others: Vec<_> = words.iter().filter(|one| **one != setting.default).collect();
                self.one_of(&others).as_str().into()
            }
            _ => unusual_value(setting, &mut self.rng),
        }
    }
}
