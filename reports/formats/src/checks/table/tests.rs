use super::*;
use locklab_contract::family::Family;
use locklab_contract::model::{CrashingNodes, ModelConfig, ModelSize};
use locklab_locks_redis::common::SyncPolicy;
use locklab_models::Limits;
use locklab_protocols::locks::semaphore;
use locklab_protocols::locks::ttl::Ttl;

fn table(configs: &[ModelConfig<Ttl>], breadth: usize) -> String {
    let mut table = FencingTable::default();
    for subject in configs.iter().map(ModelConfig::erased) {
        let report = subject.check(Limits { threads: 1, breadth, states: 1 }, &mut |_| true);
        table.add(&subject, &CheckedConfiguration::of(&subject, &report), Some(true));
    }
    table.text(&Terminal::plain(100))
}

#[test]
fn a_safe_row_says_if_no_server_crashed() {
    for (crashing, is_noted) in [(CrashingNodes::Clients, true), (CrashingNodes::All, false)] {
        let config = ModelConfig::up_to_faults(Ttl::default(), 2, 1).with_one_crash(crashing);
        let text = table(&[config], 100_000);
        assert_eq!(text.contains("ttl: server crashes were not checked."), is_noted, "{text}");
    }
}

#[test]
fn a_safe_row_names_the_variants_whose_data_was_not_checked() {
    let safe = ModelConfig::up_to_faults(Ttl::default(), 2, 1);
    let checked = safe.clone().named("a variant");
    let skipped = checked.clone().ignoring(&[Guarantee::NoLostUpdate]);
    let note = "ttl: no-lost-update was not checked with a variant.";
    assert!(table(&[safe.clone(), skipped.clone()], 100_000).contains(note));
    assert!(!table(&[safe, checked, skipped], 100_000).contains(note));
}

#[test]
fn a_row_without_tokens_lists_its_violations() {
    let subject = semaphore::Locks::models(ModelSize::default()).remove(0).erased();
    let report = subject.check(Limits { threads: 1, breadth: 1_000, states: 1 }, &mut |_| true);
    let mut table = FencingTable::default();
    table.add(&subject, &CheckedConfiguration::of(&subject, &report), Some(false));
    let text = table.text(&Terminal::plain(100));
    assert!(text.contains("semaphore: counterexamples were found for grant-exclusion"), "{text}");
}

#[test]
fn counted_faults_are_named_unless_every_kind_is_allowed() {
    let any = || ModelConfig::up_to_faults(Ttl::default(), 2, 2);
    for (config, expected) in [
        (any(), "up to 2 (any kind)"),
        (any().with_timers_only(), "up to 2 (timeouts)"),
        (any().with_one_late_message(), "up to 2 (timeouts, late messages)"),
        (any().with_one_crash(CrashingNodes::Clients), "up to 2 (timeouts, client crashes)"),
        (any().with_bounds(|bounds| bounds.crashes = 0), "up to 2 (timeouts, message faults)"),
    ] {
        assert_eq!(faults(&config.bounds).0, expected);
    }
}

#[test]
fn the_theorems_row_says_that_abandoned_messages_are_excluded() {
    let (mut table, model) = (FencingTable::default(), FencingModel::new(2, 0));
    table.add_theorem(&model, &CheckedConfiguration::of_theorem(&model, &model.check()));
    let text = table.text(&Terminal::plain(100));
    assert!(text.contains("all but abandoned messages"), "{text}");
}

#[test]
fn only_an_exhaustive_search_behind_a_full_fence_passes() {
    let crash = |lock| ModelConfig::up_to_faults(lock, 2, 1).with_one_crash(CrashingNodes::All);
    let safe = crash(Ttl::default());
    let mut forgetful = Ttl::default();
    forgetful.settings.persist = SyncPolicy::Never;
    let repeats = crash(forgetful);
    let known = repeats.clone().violating(&FENCING).violating(&[Guarantee::LeaseKept]);
    let mut unfenced = safe.clone().violating(&[Guarantee::NoLostUpdate]);
    unfenced.setting.fencing = Fencing::Writes;
    for (configs, breadth, expected) in [
        (vec![safe.clone()], 100_000, "ttl   no violation within bounds "),
        (vec![safe.clone().checking(Guarantee::Agreement)], 100_000, "ttl   design proved "),
        (vec![safe.clone().checking(Guarantee::Agreement)], 10, "ttl   unknown "),
        (vec![safe.clone()], 10, "ttl   unknown "),
        (
            vec![
                safe.clone(),
                ModelConfig::up_to_faults(Ttl::default(), 2, 1)
                    .checking(Guarantee::MutualExclusion),
            ],
            100_000,
            "ttl   UNSAFE (mutual-exclusion) ",
        ),
        (vec![unfenced], 100_000, "ttl   unchecked "),
        (vec![safe.clone(), known.clone()], 100_000, "ttl   UNSAFE "),
        (vec![safe.clone(), repeats.named("no disk")], 100_000, "ttl   UNSAFE "),
        (vec![safe, known.named("no disk")], 100_000, "ttl: fencing is UNSAFE with no disk."),
    ] {
        let text = table(&configs, breadth);
        assert!(text.contains(expected), "no `{expected}` in:\n{text}");
    }
}

#[test]
fn a_proved_row_names_the_cases_that_no_step_exercised() {
    use locklab_protocols::locks::raft::{Raft, RaftSettings};
    let settings = RaftSettings { first_leader: 1, ..Default::default() };
    let model = ModelConfig::up_to_faults(Raft { servers: 3, settings }, 2, 0).with_acquires(1, 2);
    let model = model.checking(Guarantee::Agreement).ignoring(&[Guarantee::Progress]).erased();
    let report = model.check(Limits { threads: 1, breadth: 100_000, states: 1 }, &mut |_| true);
    let mut table = FencingTable::default();
    table.add(&model, &CheckedConfiguration::of(&model, &report), Some(true));
    let text = table.text(&Terminal::plain(10_000));
    assert!(text.contains("No step exercised") && text.contains("`(proposes after)`"), "{text}");
    assert!(!text.contains("`(= (role after) leader)`"), "{text}");
}

#[test]
fn a_hang_has_its_own_column() {
    let crash = |lock| ModelConfig::up_to_faults(lock, 2, 1).with_one_crash(CrashingNodes::Clients);
    let live = crash(Ttl::default());
    let mut leaking = Ttl::default();
    leaking.settings.never_expires = true;
    let known = crash(leaking).violating(&[Guarantee::Progress]).named("no expiry");
    let safe = "ttl   no violation within bounds  ";
    for (configs, breadth, expected) in [
        (vec![live.clone()], 100_000, format!("{safe}no hang found ")),
        (vec![live.clone(), crash(leaking)], 100_000, format!("{safe}HANGS ")),
        (vec![live.clone().ignoring(&[Guarantee::Progress])], 100_000, format!("{safe}unchecked ")),
        (vec![live.clone()], 10, "ttl   unknown  unknown ".to_owned()),
        (vec![live, known], 100_000, "ttl: a call can hang with no expiry.".to_owned()),
    ] {
        let text = table(&configs, breadth);
        assert!(text.contains(&expected), "no `{expected}` in:\n{text}");
    }
}

#[test]
fn a_proof_is_not_claimed_without_tokens_or_with_a_broken_storage() {
    let model = ModelConfig::up_to_faults(Ttl::default(), 2, 1).checking(Guarantee::Agreement);
    let model = model.erased();
    let report = model.check(Limits { threads: 1, breadth: 100_000, states: 1 }, &mut |_| true);
    let mut proved = FencingTable::default();
    proved.add(&model, &CheckedConfiguration::of(&model, &report), Some(true));
    let text = |table: &FencingTable| table.text(&Terminal::plain(100));
    assert!(text(&proved).contains("design proved"));

    let mut product = proved.clone();
    product.add_product_without_tokens("product", "ttl");
    product.remove("ttl");
    let shown = text(&product);
    assert!(shown.contains("product  no tokens ") && !shown.contains("proved"), "{shown}");

    proved.add_broken_storage();
    let shown = text(&proved);
    assert!(shown.contains("UNSAFE (no-lost-update)") && !shown.contains("proved"), "{shown}");
}
