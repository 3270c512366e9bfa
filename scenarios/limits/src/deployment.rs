//! A deployment as command-line options, and in words.

use crate::wording::list;
use locklab_contract::text::percent::Percent;
use locklab_scenarios::deployment::{Deployment, Placement};
use locklab_scenarios::questions::RunId;
use locklab_scenarios::registry::RegisteredLock;
use locklab_scenarios::replay_commands::ReplayCommands;
use locklab_scenarios::scenario::Overrides;
use locklab_scenarios::story::span;
use std::time::Duration;

/// Returns the options that describe a deployment, each after a space.
pub fn options(deployment: &Deployment) -> String {
    environment_options(deployment) + &number_options(deployment.numbers())
}

/// Returns the options for these numbers, each after a space.
fn number_options(numbers: &Overrides) -> String {
    let Overrides { lease, hold, round_trip, pause, clock_rate } = *numbers;
    let times = [("lease", lease), ("hold", hold), ("rtt", round_trip), ("pause", pause)];
    let times = times.into_iter().filter_map(|(name, time)| {
        let text = humantime::format_duration(time?).to_string().replace(' ', "");
        Some(format!(" --{name} {text}"))
    });
    let drift = clock_rate.map(|rate| format!(" --clock-rate {}", Percent::from_field(rate)));
    times.chain(drift).collect()
}

fn environment_options(deployment: &Deployment) -> String {
    let file =
        deployment.file().map(|it| format!(" --system {}", ReplayCommands::quote(it.path())));
    let Placement { servers, clients } = deployment.placement();
    let lists = [("servers", servers), ("clients", clients)].into_iter();
    let regions = lists.filter(|(_, regions)| !regions.is_empty()).map(|(nodes, regions)| {
        let quoted = Vec::from_iter(regions.iter().map(|it| ReplayCommands::quote(it)));
        format!(" --{nodes}-in {}", quoted.join(","))
    });
    file.into_iter().chain(regions).collect()
}

/// Returns the command that replays a run of a search. Its name has the job, but not the system.
pub(crate) fn replay(lock: &RegisteredLock, run: &RunId) -> String {
    let deployment = lock.deployment();
    let lease = deployment.numbers().lease.filter(|_| lock.has_lease());
    ReplayCommands::default().replay(&run.scenario, &lock.argument(), run.seed)
        + &environment_options(deployment)
        + &number_options(&Overrides { lease, hold: None, pause: None, ..*deployment.numbers() })
}

/// Describes a deployment in a phrase that can follow "with".
pub fn describe(deployment: &Deployment) -> String {
    let Overrides { lease, round_trip, pause, clock_rate, .. } = *deployment.numbers();
    let time = |text, time: Option<Duration>| time.map(|time| format!("{text} {}", span(time)));
    let parts = [
        deployment.file().map(|file| format!("the system in {}", file.path())),
        time("a lease of", lease),
        time("a hold time of", deployment.job()),
        time("a round trip of", round_trip),
        time("pauses of", pause),
        clock_rate.map(|rate| format!("a clock drift of {} %", Percent::from_field(rate))),
    ];
    let numbers = Vec::from_iter(parts.into_iter().flatten()).join(", ");
    let Some(topology) = deployment.network().and_then(|it| it.topology.as_ref()) else {
        return numbers;
    };
    format!(
        "{numbers}{}servers in {}; clients in {}; the storage in {}",
        if numbers.is_empty() { "" } else { "; " },
        list(&topology.servers),
        list(&topology.clients),
        topology.storage
    )
}
