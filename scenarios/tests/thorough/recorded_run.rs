//! A run whose trace is too long to be kept is played again to be heard, and tells the same.

use locklab_contract::time::Time;
use locklab_scenarios::catalogue;
use locklab_scenarios::recorded_run::{RecordedRun, RepeatableRun};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::scenario::Scenario;
use locklab_scenarios::story::{StoryDetail, tell};
use locklab_sim::Recording;
use locklab_sim::outcome::{TraceEntry, TraceEvent};
use std::time::Duration;

fn heard(run: &dyn RecordedRun) -> Vec<TraceEntry> {
    let mut heard = Vec::new();
    run.for_each_event(&mut |event| heard.push(event.clone()));
    heard
}

#[test]
fn a_run_tells_the_same_whether_it_is_kept_or_played_again() {
    for (minutes, is_kept) in [(1, true), (4, false), (30, false)] {
        let mut scenario = catalogue::find("gc-pause-past-lease").expect("it is in the catalogue");
        scenario.heal_at = Duration::from_secs(60 * minutes);
        let lock = Registry::builtin().build("raft", &scenario).expect("it is built in");
        let kept = lock.run(&scenario, 1, Recording::Everything);
        let run = RepeatableRun::new(|record| lock.run(&scenario, 1, record));
        assert_eq!(run.is_kept(), is_kept, "{minutes} minutes have {} events", kept.trace.len());
        assert_eq!(run.outcome().hash, kept.hash);
        assert!(heard(&run) == kept.trace, "{minutes} minutes: it went otherwise");
        let story = tell(&run, StoryDetail::Brief);
        assert!(story.len() > 10);
        assert_eq!(story, tell(&kept, StoryDetail::Brief), "{minutes} minutes");
    }
}

#[test]
fn a_thinned_trace_lacks_only_the_routine_events_outside_its_periods() {
    let mut scenario = catalogue::find("gc-pause-past-lease").expect("it is in the catalogue");
    scenario.heal_at = Duration::from_secs(240);
    let lock = Registry::builtin().build("raft", &scenario).expect("it is built in");
    let run = RepeatableRun::new(|record| lock.run(&scenario, 1, record));
    let at = |seconds| Time::ZERO + Duration::from_secs(seconds);
    let periods = vec![at(10)..=at(20), at(15)..=at(30), at(100)..=at(101)];
    let is_wanted = |event: &TraceEntry| {
        !event.is_routine() || periods.iter().any(|period| period.contains(&event.at))
    };
    let (wanted, others): (Vec<_>, Vec<_>) = heard(&run).into_iter().partition(is_wanted);
    let between = others.iter().filter(|event| (at(30)..at(100)).contains(&event.at));
    let sent_between = between.filter(|event| matches!(event.what, TraceEvent::Sent { .. }));

    let mut thinned = Vec::new();
    let omitted = run.for_each_event_thinned(periods, &mut |event| thinned.push(event.clone()));
    assert!(thinned == wanted, "{} events instead of {}", thinned.len(), wanted.len());
    assert_eq!(omitted, sent_between.count() as u64);
    assert!(omitted > 0);
}

#[test]
fn a_run_that_reached_its_memory_limit_is_repeated_up_to_the_same_event() {
    let text = "name = 'growing'\nclients = 200\nheal_at = '1h'\nmax_memory = 4\n\
                [workload]\nlocks = 100000";
    let scenario = Scenario::from_toml("growing.toml", text).expect("it is valid");
    let lock = Registry::builtin().build("ttl", &scenario).expect("it is built in");
    let kept = lock.run(&scenario, 1, Recording::Everything);
    assert!(kept.end < Time::ZERO + scenario.heal_at, "the run did not reach the limit");
    let run = RepeatableRun::untraced(|record| lock.run(&scenario, 1, record));
    assert!(heard(&run) == kept.trace);
}
