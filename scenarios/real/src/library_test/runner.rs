//! Runs cases on the library under test, and checks their histories.

use super::aims::aimed_like;
use super::artifact::TestArtifact;
use super::case::{Case, LOCKS, Start};
use super::checker::{Verdict, Violation, check};
use super::confirm::{confirm, confirmed_run, recurrence, same_harm_with_fewer_faults};
use super::driver::{self, Setup, initialise, warm_up};
use super::experiments::{Control, aftermath, verify_blame, verify_remedy};
use super::finding::finding;
use super::history::{Aftermath, History};
use super::names::controls;
use super::preparation::{JVM_USES, WarmUp};
use super::profile::Profile;
use super::signature::Signature;
use super::simplify::simplifications;
use super::sources::with_sources;
use crate::adapter::Lack;
use crate::campaign::shrink::Shrunk;
use crate::campaign::workload::{self, Summary, Witness};
use crate::virtual_time::scripted::{Conditions, ScriptedEnvironment};
use crate::wall_clock::WallClockLibrary;
use crate::{Adapter, VirtualLibrary};
use locklab_driver::RealError;
use locklab_driver::environment::Environment;
use locklab_test_report::TestFinding;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// The option that tells an adapter how to call its library.
const ENTRY_POINT: &str = "entry_point";

static NEVER: AtomicBool = AtomicBool::new(false);

/// The library under test, and the kind of time in which it runs.
#[derive(Clone, Copy)]
pub(super) enum Subject<'a> {
    Virtual(&'a VirtualLibrary),
    WallClock(&'a WallClockLibrary),
}

/// A finished run.
#[derive(Clone)]
pub(super) struct Run {
    pub(super) case: Case,
    pub(super) history: History,
    pub(super) verdict: Verdict,
}

pub(super) struct Runner<'a> {
    subject: Subject<'a>,
    pub(super) profile: Profile,
    adapter: Arc<Adapter>,
    /// What has followed each run that was continued, by its hash.
    aftermaths: RefCell<BTreeMap<u64, Aftermath>>,
}

impl<'a> Subject<'a> {
    pub(super) fn adapter(self) -> &'a Adapter {
        match self {
            Self::Virtual(library) => library.adapter(),
            Self::WallClock(library) => &library.adapter,
        }
    }

    pub(super) fn name(self) -> String {
        match self {
            Self::Virtual(library) => library.name().to_owned(),
            Self::WallClock(library) => VirtualLibrary::name_of(&library.adapter, &library.recipe),
        }
    }

    /// What the adapter declares.
    pub(super) fn profile(self, lease: Duration) -> Result<Profile, RealError> {
        let (description, features, recipe) = match self {
            Self::Virtual(it) => (it.abilities.clone(), it.features, it.recipe()),
            Self::WallClock(it) => it.run(1, |environment| {
                let setup = setup(&it.adapter, lease, LOCKS.map(str::to_owned).into());
                Ok((warm_up(environment, &setup, 0)?, environment.features(0), &it.recipe))
            })?,
        };
        let elects = recipe.each().any(|it| it.leads.is_some())
            || recipe.elects_silently() && matches!(self, Self::Virtual(_));

        let adapter = self.adapter();
        let selected = adapter.about.options.get(ENTRY_POINT).and_then(|it| it.as_str());
        let others = adapter.about.entry_points.iter().filter(|it| Some(it.as_str()) != selected);
        let profile = Profile {
            other_entry_points: others.cloned().collect(),
            lacks_check: adapter.about.lacks(Lack::Check),
            lacks_timed_acquire: adapter.about.lacks(Lack::TimedAcquire),
            lacks_waiting: adapter.about.lacks(Lack::Waiting),
            lacks_lease_setting: adapter.about.lacks(Lack::LeaseSetting),
            several_names: adapter.about.several_names,
            start_delay: adapter.about.start_delay,
            extra_uses: if matches!(self, Self::Virtual(it) if it.has_jvm()) {
                JVM_USES
            } else {
                0
            },
            lease,
            description,
            features,
            servers: recipe.each().count(),
            elects,
            keeps_locks: recipe.keeps_locks,
            keeps_time: recipe.keeps_time(),
            has_own_servers: recipe.is_on_trial(),
            can_flush: recipe.each().any(|it| it.flush.is_some()),
            can_maintain: recipe.maintenance.is_some(),
            ..Profile::default()
        };
        let others = profile.other_entry_points.iter();
        let distinct = others.filter_map(|it| self.distinct_profile(&profile, it)).collect();
        Ok(Profile { distinct, ..profile })
    }

    /// The profile of another entry point, if its declaration differs. If the entry point does not
    /// start, none of its cases does either, and they report that.
    fn distinct_profile(self, selected: &Profile, entry_point: &str) -> Option<Profile> {
        let (mut adapter, lease) = (self.adapter().clone(), selected.lease);
        adapter.about.options.insert(ENTRY_POINT.to_owned(), entry_point.into());
        let declare = move |environment: &mut dyn ScriptedEnvironment| {
            let setup = setup(&adapter, lease, LOCKS.map(str::to_owned).into());
            Ok((initialise(environment, &setup, 0, &mut Vec::new())?, environment.features(0)))
        };
        let declared = match self {
            Self::Virtual(it) => {
                it.run_fresh(conditions(selected, &Case::new(lease, Vec::new())), declare)
            }
            Self::WallClock(it) => it.run(1, |environment| declare(environment)),
        };
        let (description, features) = declared.ok()?;
        ((&description, features) != (&selected.description, selected.features)).then(|| Profile {
            description,
            features,
            other_entry_points: Vec::new(),
            entry_point: Some(entry_point.to_owned()),
            ..selected.clone()
        })
    }
}

impl<'a> Runner<'a> {
    /// The programs are started on first use.
    pub(super) fn new(subject: Subject<'a>, profile: Profile) -> Self {
        let adapter = subject.adapter().clone().into();
        Self { subject, profile, adapter, aftermaths: RefCell::default() }
    }

    /// A runner of the same library with another profile.
    pub(super) fn with_profile(&self, profile: Profile) -> Self {
        Self::new(self.subject, profile)
    }

    /// Runs a case with one more option, if the adapter loads a file whose path contains one of
    /// these words.
    pub(super) fn run_with_option(
        &self,
        case: &Case,
        words: &[&str],
        option: &str,
    ) -> Option<History> {
        let Subject::Virtual(library) = self.subject else { return None };
        library.programs().files.keys().find(|file| words.iter().any(|it| file.contains(it)))?;
        let mut adapter = library.adapter().clone();
        let profile = self.profile.of(case.entry_point.as_deref()).into_owned();
        adapter.about.options.insert(option.to_owned(), true.into());
        let (conditions, case) = (conditions(&profile, case), case.clone());
        library
            .run_fresh(conditions, move |it| run_fresh(it, &adapter, &NEVER, &profile, &case))
            .ok()
    }

    /// Runs and checks a case, without testing what the checker blames.
    pub(super) fn execute(&self, case: Case) -> Result<Run, RealError> {
        let profile = self.profile.of(case.entry_point.as_deref());
        let history = match self.subject {
            Subject::Virtual(library) => self.simulate(library, &profile, &case)?,
            Subject::WallClock(library) => library.run(profile.clients(), |environment| {
                run_fresh(environment, &library.adapter, &library.stop, &profile, &case)
            })?,
        };
        Ok(Run { verdict: check(&history, &profile), case, history })
    }

    /// Runs and checks a case, and tests what the checker blames.
    pub(super) fn examine(&self, case: Case) -> Result<Run, RealError> {
        let run = self.execute(case)?;
        if workload::Runner::is_deterministic(self) { verify_blame(self, run) } else { Ok(run) }
    }

    /// Describes a violation. If it seems to last forever, its run is first continued.
    pub(super) fn finding(&self, run: &Run, violation: &Violation) -> TestFinding {
        let mut known = self.aftermaths.borrow_mut();
        let hash = run.history.hash;
        if workload::Runner::is_deterministic(self) && !known.contains_key(&hash) {
            known.extend(aftermath(self, run, violation).map(|it| (hash, it)));
        }
        finding(run, violation, known.get(&hash).copied())
    }

    fn simulate(
        &self,
        library: &VirtualLibrary,
        profile: &Profile,
        case: &Case,
    ) -> Result<History, RealError> {
        let (clients, conditions) = (profile.clients(), conditions(profile, case));
        if case.start == Start::Snapshot && case.entry_point.is_none() {
            let (adapter, extra_uses) = (Arc::clone(&self.adapter), profile.extra_uses);
            let warm_up = WarmUp { adapter, lease: case.lease(), clients, extra_uses };
            let unused = (0..clients).filter(|it| !uses(profile, case, *it)).collect();
            let (profile, case) = (profile.clone(), case.clone());
            let history =
                library.snapshots.run(conditions, unused, warm_up.clone(), move |it| {
                    // The steps of a long warm-up would hide the differences in cost between cases.
                    let unpaid = if extra_uses > 0 { it.steps() } else { 0 };
                    let history = driver::run(it, &warm_up.setup(), &profile, &case)?;
                    Ok(History { steps: history.steps - unpaid, ..history })
                })?;
            if let Some(history) = history {
                return Ok(history);
            }
        }
        let (adapter, profile, case) = (library.adapter().clone(), profile.clone(), case.clone());
        library.run_fresh(conditions, move |it| run_fresh(it, &adapter, &NEVER, &profile, &case))
    }
}

impl workload::Runner for Runner<'_> {
    type Case = Case;
    type Run = Run;
    type Violation = Violation;
    type Cause = Signature;
    type Artifact = TestArtifact;

    fn is_deterministic(&self) -> bool {
        matches!(self.subject, Subject::Virtual(_))
    }

    fn run(&mut self, case: Case) -> Result<Run, RealError> {
        verify_remedy(self, self.examine(Case { control: Control::default(), ..case })?)
    }

    fn summary(Run { case, history, .. }: &Run) -> Summary<'_, Case> {
        let History { hash, steps, effective_faults, .. } = *history;
        Summary { case, hash, steps, effective_faults }
    }

    fn confirm(&mut self, witness: Witness<Self>) -> Result<Option<Witness<Self>>, RealError> {
        if witness.violation.excuse.is_some() {
            return Ok(Some(witness));
        }
        let Some(run) = confirmed_run(self, &witness.run)? else { return Ok(None) };
        let violation = recurrence(&run, &witness.violation).cloned().unwrap_or(witness.violation);
        let witness = Witness::<Self> { run, violation };
        // Shrinking can be cut short, and the names must not be blamed if one name is enough.
        let controls = controls(witness.case(), &witness.run.history);
        let is_deterministic = self.is_deterministic();
        let simpler = controls.into_iter().filter(|_| is_deterministic).find_map(|case| {
            self.reproduce(case, &witness).filter(|it| confirm(self, &it.run).unwrap_or(false))
        });
        Ok(Some(simpler.unwrap_or(witness)))
    }

    fn reproduce(&mut self, case: Case, like: &Witness<Self>) -> Option<Witness<Self>> {
        let witness = |run: &Run| {
            let violation = recurrence(run, &like.violation)
                .or_else(|| same_harm_with_fewer_faults(run, like.case(), &like.violation))
                .filter(|it| it.rank <= like.violation.rank)?;
            Some(Witness { run: run.clone(), violation: violation.clone() })
        };
        let run = self.run(case).ok()?;
        witness(&run).or_else(|| witness(&self.run(aimed_like(&run, &like.run)?).ok()?))
    }

    fn simpler(&self, case: &Case) -> Vec<Case> {
        simplifications(case, self.profile.lease)
    }

    fn cause(Witness { run, violation }: &Witness<Self>) -> Signature {
        Signature::of(run, violation)
    }

    fn describe(&self, Witness { run, violation }: &Witness<Self>) -> (TestFinding, TestArtifact) {
        let artifact =
            TestArtifact::new(self.subject.adapter(), self.profile.lease, run, violation);
        (self.finding(run, violation), artifact)
    }

    /// The story keeps the longer faults, because the shortest ones understate an overlap.
    fn explain(
        &mut self,
        Shrunk { simplest, shortest }: &Shrunk<Self>,
    ) -> (TestFinding, TestArtifact) {
        let (run, violation) = (with_sources(self, &simplest.run), simplest.violation.clone());
        let (mut finding, artifact) = self.describe(&Witness { run, violation });
        if shortest.case() != simplest.case() {
            let faults = shortest.case().describe_faults();
            finding.summary +=
                &format!("; the faults can be shorter than in the story: it takes only {faults}");
        }
        (finding, artifact)
    }

    fn add_variant(artifact: &mut TestArtifact, variant: TestArtifact) {
        artifact.variants.push(variant);
    }
}

pub(super) fn setup(adapter: &Adapter, lease: Duration, locks: Vec<String>) -> Setup<'_> {
    Setup {
        name: &adapter.about.name,
        options: &adapter.about.options,
        lease,
        locks,
        stop: &NEVER,
        start_delay: adapter.about.start_delay,
    }
}

fn conditions(profile: &Profile, case: &Case) -> Conditions {
    let Case { seed, jitter, .. } = *case;
    Conditions { clients: profile.clients(), seed, jitter }
}

fn uses(profile: &Profile, case: &Case, client: usize) -> bool {
    client >= profile.contenders() || case.sessions.iter().any(|it| it.client == client)
}

/// Runs a case with adapters that have not received `init`.
fn run_fresh(
    environment: &mut dyn ScriptedEnvironment,
    adapter: &Adapter,
    stop: &AtomicBool,
    profile: &Profile,
    case: &Case,
) -> Result<History, RealError> {
    let mut options = adapter.about.options.clone();
    options.extend(case.entry_point.clone().map(|it| (ENTRY_POINT.to_owned(), it.into())));
    let setup = Setup { options: &options, stop, ..setup(adapter, case.lease(), case.locks()) };
    if case.start != Start::Cold {
        for client in (0..profile.clients()).filter(|it| uses(profile, case, *it)) {
            warm_up(environment, &setup, client)?;
        }
    }
    driver::run(environment, &setup, profile, case)
}
