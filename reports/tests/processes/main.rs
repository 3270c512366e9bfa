//! Tests that need real time: processes that are started, stopped, killed and disturbed.
//!
//! The tests do little but wait, so all of them run at once, unless somebody wants it otherwise.

#[cfg(unix)]
mod alone;
#[cfg(target_os = "linux")]
mod flood;
#[cfg(unix)]
mod host;
#[cfg(unix)]
mod kill;
#[cfg(unix)]
mod mutants;
#[cfg(target_os = "linux")]
mod noise;
#[cfg(target_os = "linux")]
mod outsiders;
#[cfg(target_os = "linux")]
mod real;
#[cfg(target_os = "linux")]
mod small_lock;

use libtest_mimic::{Arguments, Trial};
use std::process::ExitCode;

/// The id of the run to which the frames of these tests belong.
#[cfg(unix)]
const RUN: u64 = 0x5eed;

/// Tests by their names. What is left out here is not used, and the compiler says so.
macro_rules! tests {
    ($($file:ident::$test:ident),* $(,)?) => {
        vec![$((concat!(stringify!($file), "::", stringify!($test)), $file::$test as fn())),*]
    };
}

#[cfg(unix)]
fn everywhere() -> Vec<(&'static str, fn())> {
    tests![
        host::a_stop_past_the_lease_breaks_ttl_and_the_fence_saves_the_data,
        host::a_coordinator_that_dies_for_good_blocks_two_phase_commit,
        host::raft_lives_through_the_death_of_its_leader,
        host::nothing_is_left_after_an_interrupt,
        host::nothing_is_left_after_the_host_is_killed,
        host::a_torn_end_of_its_disk_is_cut_off_and_told,
        host::a_damaged_disk_ends_the_node_with_a_word,
        host::a_run_ends_when_its_budget_is_used_up,
        host::no_fault_of_a_soak_lasts_longer_than_it,
        kill::a_report_is_whole_or_as_it_was,
        kill::a_baseline_is_whole_or_as_it_was,
        kill::an_artifact_is_whole_or_not_there_and_a_search_begins_again,
        mutants::a_trial_that_aborts_costs_its_own_row_only,
        mutants::what_was_tried_is_kept_and_only_the_rest_is_tried_again,
    ]
}

/// There is no live host on this system.
#[cfg(not(unix))]
fn everywhere() -> Vec<(&'static str, fn())> {
    Vec::new()
}

#[cfg(target_os = "linux")]
fn on_linux() -> Vec<(&'static str, fn())> {
    tests![
        noise::a_server_bears_noise,
        noise::a_client_bears_noise,
        noise::a_storage_node_bears_noise,
        noise::a_run_and_its_relay_bear_noise,
        noise::a_run_and_its_relay_bear_datagrams_of_noise,
        noise::frames_that_never_end_fill_no_memory,
        outsiders::a_node_that_something_kills_comes_back_and_its_death_is_told,
        outsiders::a_node_that_something_stops_goes_on_when_all_faults_end,
        outsiders::what_others_left_in_the_temporary_folder_hangs_nobody_and_stays,
        real::a_pause_past_its_lease_breaks_it_and_a_fence_saves_the_data,
        real::what_happens_to_its_connections_and_servers_is_felt,
        real::who_is_told_of_a_loss_with_the_grant_writes_nothing,
        real::on_other_servers_it_is_said_that_nothing_is_promised,
        real::an_adapter_that_is_right_passes_every_check,
        real::every_mistake_of_an_adapter_is_named,
        real::an_adapter_that_offends_ends_its_run_and_is_named,
        real::an_adapter_that_hangs_hangs_nobody,
        real::nothing_real_is_left_when_its_host_is_killed,
        real::a_wrong_description_is_said_with_its_place,
    ]
}

#[cfg(not(target_os = "linux"))]
fn on_linux() -> Vec<(&'static str, fn())> {
    Vec::new()
}

fn main() -> ExitCode {
    let trial = |(name, test): (&str, fn())| {
        Trial::test(name, move || {
            test();
            Ok(())
        })
    };
    let trials: Vec<Trial> = everywhere().into_iter().chain(on_linux()).map(trial).collect();
    let mut arguments = Arguments::from_args();
    arguments.test_threads.get_or_insert(trials.len());
    libtest_mimic::run(&arguments, trials).exit_code()
}
