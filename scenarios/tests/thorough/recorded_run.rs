//! A run whose trace is too long to be kept is played again to be heard, and tells the same.

use locklab_scenarios::catalogue;
use locklab_scenarios::recorded_run::{RecordedRun, RepeatableRun};
use locklab_scenarios::registry::Registry;
use locklab_scenarios::story::{StoryDetail, tell};
use locklab_sim::Recording;
use locklab_sim::outcome::TraceEntry;
use std::time::Duration;

fn heard(run: &dyn RecordedRun) -> Vec<TraceEntry> {
    let mut heard = Vec::new();
    run.for_each_event(&mut |event| heard.push(event.clone()));
    heard
}

#[test]
fn a_run_tells_the_same_whether_it_is_kept_or_played_again() {
    for (minutes, is_kept) in [(1, true), (4, false)] {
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
