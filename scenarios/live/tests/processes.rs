//! The duties of a host, held by the live one. The tests are those of every host.
//!
//! This test is also the program of its nodes: started as one, it is one.

#[cfg(unix)]
#[path = "../../../sim/tests/all/host_duties/duties.rs"]
mod duties;

#[cfg(unix)]
fn main() -> std::process::ExitCode {
    unix::main()
}

#[cfg(not(unix))]
fn main() {
    println!("there is no live host on this system");
}

#[cfg(unix)]
mod unix {
    use super::duties::{DUTIES, Duty, Probe, Script};
    use libtest_mimic::{Arguments, Trial};
    use locklab_contract::contract::Erased;
    use locklab_live as live;
    use locklab_live::mailbox::Transport;
    use locklab_live::{Options, node_main};
    use locklab_real::supervision::folder::janitor;
    use locklab_scenarios::registry::Registry;
    use locklab_scenarios::scenario::Scenario;
    use locklab_sim::Plan;
    use locklab_sim::outcome::RunOutcome;
    use std::path::Path;
    use std::process::ExitCode;

    pub(super) fn main() -> ExitCode {
        let arguments: Vec<String> = std::env::args().collect();
        let done = match arguments.get(1).map(String::as_str) {
            Some("live-node") => node_main(&probes()).map_err(String::from),
            Some("live-janitor") => {
                janitor(Path::new(&arguments[2])).map_err(|error| error.to_string())
            }
            _ => {
                let trial = |(name, duty): (&str, Duty)| {
                    Trial::test(name, move || {
                        duty(&play);
                        Ok(())
                    })
                };
                let trials = DUTIES.into_iter().map(trial).collect();
                let mut arguments = Arguments::from_args();
                // They do little but wait: all at once, unless somebody wants it otherwise.
                arguments.test_threads.get_or_insert(DUTIES.len());
                return libtest_mimic::run(&arguments, trials).exit_code();
            }
        };
        match done {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                eprintln!("{error}");
                ExitCode::FAILURE
            }
        }
    }

    fn probes() -> Registry {
        let scripts = [
            Script::WriteSyncWrite,
            Script::TwoTimersAndAWord,
            Script::ArmTwice,
            Script::AskTwice,
            Script::KeepTheWord,
        ];
        scripts.into_iter().fold(Registry::empty(), |all, script| all.with_live(Probe(script)))
    }

    fn play(script: Script, plan: Plan) -> RunOutcome {
        let mut scenario = Scenario::new("duty")
            .clients(plan.clients)
            .network(plan.network)
            .after_pause(plan.after_pause)
            .heal_at(plan.heal_at)
            .settle(plan.settle)
            .progress_within(plan.settle / 2);
        scenario.faults = plan.faults;
        let options = Options {
            program: std::env::current_exe().expect("this program"),
            seed: 1,
            traces: true,
            transport: Transport::Tcp,
            direct: false,
            pools_bites: false,
            stop: Default::default(),
        };
        live::run(&Erased::new(Probe(script)), &scenario, &options).expect("it runs").outcome
    }
}
