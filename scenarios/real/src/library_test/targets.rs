//! The targets of a scripted fault that other scenarios have too, such as `servers`.

use super::case::Server;
use crate::campaign::case_file::{CaseFileError, Scale, Table, read_action};
use locklab_sim::fault::Target;
use serde_json::{Value, json};

const TARGET: &str = "target";

/// The groups of servers, in the order of an error's list.
const GROUPS: [Target; 8] = [
    Target::Servers,
    Target::Followers,
    Target::Majority,
    Target::Minority,
    Target::LeaderMajority,
    Target::LeaderMinority,
    Target::OtherMajority,
    Target::OtherMinority,
];

/// The servers of a group, out of this many. `None` if the target is not a group of servers.
fn members(target: Target, servers: usize) -> Option<Vec<Server>> {
    let majority = servers / 2 + 1;
    let minority = servers.saturating_sub(majority);
    let around_leader =
        |steps| if steps == 0 { Server::Leader } else { Server::AfterLeader(steps) };
    let (range, server): (_, fn(usize) -> Server) = match target {
        Target::Servers => (0..servers, Server::At),
        Target::Majority => (0..majority, Server::At),
        Target::Minority => (majority..servers, Server::At),
        Target::Followers => (1..servers, around_leader),
        Target::LeaderMajority => (0..majority, around_leader),
        Target::LeaderMinority => (0..minority.max(1), around_leader),
        Target::OtherMajority => (minority.max(1)..servers, around_leader),
        Target::OtherMinority => (majority..servers, around_leader),
        _ => return None,
    };
    Some(range.map(server).collect())
}

/// The serialized actions that the only key of a table names: one, or one for each server of a group.
pub(super) fn read_actions(
    mut fault: Table,
    scale: Scale,
    servers: usize,
) -> Result<Vec<Value>, CaseFileError> {
    let mut group = None;
    if let Some(settings) = fault.values_mut().find_map(Value::as_object_mut)
        && let Some(target) = settings.get(TARGET).and_then(|it| it.as_str()?.parse().ok())
    {
        group = members(target, servers);
        if target == Target::Subject {
            settings.remove(TARGET);
        } else if group.as_ref().is_some_and(Vec::is_empty) {
            let message = format!("`{target}` selects none of these servers");
            return Err(CaseFileError::Field { message });
        } else if group.is_some() {
            settings.insert(TARGET.to_owned(), json!(Server::Leader));
        }
    }
    let action = read_action(fault, scale).map_err(with_all_targets)?;
    let aimed = |server| {
        let mut action = action.clone();
        for values in action.as_object_mut().into_iter().flat_map(Table::values_mut) {
            *if values.is_array() { &mut values[0] } else { values } = json!(server);
        }
        action
    };
    Ok(group.map_or_else(|| vec![action.clone()], |it| it.into_iter().map(aimed).collect()))
}

fn with_all_targets(mut error: CaseFileError) -> CaseFileError {
    if let CaseFileError::UnknownNode { nodes, .. } = &mut error {
        nodes.insert(0, Target::Subject.to_string());
        nodes.extend(GROUPS.iter().map(Target::to_string));
    }
    error
}
