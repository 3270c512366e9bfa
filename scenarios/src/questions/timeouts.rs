//! Finds the settings that are too short for a system's round trip or disks.

use super::subject::Subject;
use crate::promise::violated_assumption;
use crate::scenario::Scenario;
use locklab_contract::contract::{Assumption, Guarantee, Promise};
use locklab_contract::text::parse_duration;
use std::time::Duration;

/// The factors by which settings are raised, until the lock promises progress.
const FACTORS: [u32; 8] = [2, 3, 5, 10, 20, 50, 100, 1_000];

/// A setting with its value.
type Timeout = (String, Duration);

impl Subject<'_> {
    /// Returns why the lock promises no progress on this network or these disks, if it does not.
    pub fn why_too_slow(&self) -> Option<String> {
        why_too_slow(&self.lock.promises(), &self.setup.base)
    }

    /// Returns the settings to raise so that it does, each with its smallest sufficient value.
    pub fn sufficient_timeouts(&self) -> Vec<Timeout> {
        let settings = self.entry.settings(&self.setup.base).unwrap_or_default();
        let time = |key: &String| parse_duration(settings.get(key)?.as_str()?).ok();
        let keys = self.entry.description().settings.iter().map(|setting| &setting.key);
        let own = Vec::from_iter(keys.filter_map(|key| Some((key.clone(), time(key)?))));
        let scaled = |factor| own.iter().map(|(key, time)| (key.clone(), *time * factor)).collect();
        let Some(mut raised) = FACTORS.map(scaled).into_iter().find(|it: &Vec<_>| self.suffice(it))
        else {
            return Vec::new();
        };
        // A setting can be lowered only after those that must be shorter, so this takes two rounds.
        for (index, (_, time)) in own.iter().enumerate().chain(own.iter().enumerate()) {
            let known = raised[index].1;
            let lower = [1].into_iter().chain(FACTORS).map(|factor| *time * factor);
            let lowest = lower.take_while(|value| *value < known).find(|value| {
                raised[index].1 = *value;
                self.suffice(&raised)
            });
            raised[index].1 = lowest.unwrap_or(known);
        }
        raised.retain(|timeout| !own.contains(timeout));
        raised
    }

    fn suffice(&self, timeouts: &[Timeout]) -> bool {
        let mut scenario = self.entry.configure(&self.setup.base);
        let plain = self.entry.description();
        let mut settings = scenario.lock.of(plain);
        let text = |time: &Duration| humantime::format_duration(*time).to_string().into();
        settings.extend(timeouts.iter().map(|(key, time)| (key.clone(), text(time))));
        scenario.servers = self.servers.or(scenario.servers);
        let built =
            plain.build.and_then(|it| it(plain, &settings, scenario.servers_for(plain)).ok());
        let promises = built.map(|lock| locklab_contract::contract::Protocol::promises(&lock));
        promises.is_some_and(|promises| {
            promises.iter().any(|it| it.guarantee == Guarantee::Progress)
                && why_too_slow(&promises, &scenario).is_none()
        })
    }
}

fn why_too_slow(promises: &[Promise], scenario: &Scenario) -> Option<String> {
    let on_speed = |promise: &Promise| {
        let mut promise = promise.clone();
        promise
            .assumes
            .retain(|it| matches!(it, Assumption::UsualDelayAtMost(_) | Assumption::SyncAtMost(_)));
        promise
    };
    violated_assumption(
        &Vec::from_iter(promises.iter().map(on_speed)),
        Guarantee::Progress,
        scenario,
    )
}
