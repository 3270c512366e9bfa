//! Locks that send each message only once, and rely on their connections.

use locklab_contract::contract::{Guarantee, Protocol};
use locklab_contract::model::ModelSize;
use locklab_models::defaults::{walk_models, walk_steps};
use locklab_models::{CheckOutcome, Limits, ModelCheck, model_checks};
use locklab_protocols::locks::descriptions;

/// The models in which a server can lose power expect a hang, because nothing tells a blocked client.
#[test]
fn a_client_hangs_only_if_its_server_loses_power() {
    let limits = Limits { threads: 2, breadth: 100_000, states: 1 };
    let mut hangs = Vec::new();
    for check in model_checks(&descriptions(), ModelSize::default()) {
        if check.protocol() != "postgres" || !check.about().contains("server crashes") {
            continue;
        }
        for (guarantee, outcome) in check.check(limits, &mut |_| true).outcomes {
            if guarantee == Guarantee::Progress {
                let is_broken = matches!(outcome, CheckOutcome::Broken { .. });
                assert_eq!(is_broken, check.breaks().contains(&guarantee), "{}", check.about());
                hangs.push(is_broken);
            }
        }
    }
    assert!(hangs.contains(&true) && hangs.contains(&false), "{hangs:?}");
}

#[test]
fn walks_do_not_repeat_a_message_of_a_connection() {
    let locks = descriptions();
    let mut models =
        Vec::from_iter(locks.iter().flat_map(|it| walk_models(it, ModelSize::default())));
    models.retain(|model| model.setting.protocol.needs_connections());
    assert!(!models.is_empty());
    for model in models {
        let violation = walk_steps(&model, 5_000, &mut |_| true).broken.map(|it| it.reason);
        assert_eq!(violation, None, "{} with {}", model.protocol(), model.about());
    }
}
