//! Semantic validation of a parsed scenario file.

use super::bounds::{CLIENTS, MAX_EVENTS, MAX_MEMORY, SERVERS};
use super::budget::RunBudget;
use super::error::FormError;
use super::form::{Form, Sometimes};
use super::known_names::{goal, guarantee, protocol};
use super::lock::{self, KnownLocks, LockFormValue, WHERE_POSSIBLE, family_of, takes};
use super::nodes::Others;
use super::placed::{Lasts, Named, placed, within};
use super::require::EVERY_LOCK;
use super::{Exceptions, ExpectedVerdict, Scenario, products};
use locklab_contract::goal::Goal;
use locklab_sim::bounds::{DOUBLED, LOST};
use locklab_sim::fault::{Fault, FaultDuration, Target};
use locklab_sim::min_memory;
use locklab_sim::network::Network;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use toml::Spanned;

/// How to treat a setting for all locks that one of them cannot apply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Strictness {
    /// Reject it. For scenarios that are built in or generated.
    Strict,
    /// Accept it, and leave it to a warning. For users' files.
    Lenient,
}

/// Validates a parsed file and converts it into a scenario.
pub(super) fn check(
    mut form: Form,
    locks: &KnownLocks<'_>,
    strictness: Strictness,
) -> Result<Scenario, FormError> {
    replace_budget(&mut form, locks.budget());
    let locks = &products::resolve(&mut form, locks)?;
    if let Some(is_for_clusters) = locks.among_others {
        pass_over_others(&mut form, locks, is_for_clusters);
    }
    let protocols = &locks.names();
    name(&form.name)?;
    counts(&form)?;
    phases(&form.heal_at, &form.settle, &form.progress_within)?;
    network(&form.network)?;
    for fault in &form.faults {
        strikes_and_heals(fault, form.heal_at.as_ref().0)?;
        names_nodes(fault, *form.clients.as_ref())?;
    }
    for listed in form.protocols.iter().filter(|_| locks.among_others.is_none()) {
        protocol(listed, protocols)?;
    }
    let lock = lock::check(form.lock, form.servers.as_ref(), &form.protocols, locks, strictness)?;
    let others = Others {
        clients: *form.clients.as_ref(),
        servers: form.servers.as_ref().map(|servers| *servers.as_ref()),
        lock: &lock,
        listed: &form.protocols,
        known: locks,
    };
    let (client, server) = (others.clients(form.client)?, others.servers(form.server)?);
    let (sometimes, sometimes_of) = goals(form.sometimes, protocols)?;
    Ok(Scenario {
        name: form.name.into_inner(),
        about: form.about,
        source: form.source,
        servers: form.servers.map(Spanned::into_inner),
        clients: form.clients.into_inner(),
        workload: form.workload.into_inner().into(),
        fencing: form.fencing,
        lock,
        client,
        server,
        network: form.network.into_inner(),
        sync_time: form.sync_time,
        storage_sync_time: form.storage_sync_time,
        service_time: form.service_time,
        group_commit: form.group_commit,
        after_pause: form.after_pause,
        faults: form.faults.into_iter().map(Spanned::into_inner).collect(),
        script: form.script,
        heal_at: form.heal_at.into_inner().0,
        settle: form.settle.into_inner().0,
        progress_within: form.progress_within.into_inner().0,
        max_events: form.max_events.into_inner(),
        max_memory: form.max_memory.into_inner(),
        protocols: form.protocols.into_iter().map(Spanned::into_inner).collect(),
        expect: exceptions(form.expect, &form.require, protocols)?,
        sometimes,
        sometimes_of,
    })
}

/// Overrides the file's event and memory limits.
fn replace_budget(form: &mut Form, budget: RunBudget) {
    if let Some(most) = budget.max_events {
        form.max_events = placed(most);
    }
    if let Some(most) = budget.max_memory {
        form.max_memory = placed(most);
    }
}

/// Removes the expectations, goals and settings that refer to locks other than these.
fn pass_over_others(form: &mut Form, locks: &KnownLocks<'_>, is_for_clusters: fn(&str) -> bool) {
    let names = locks.names();
    let is_known = |name: &Spanned<String>| names.contains(&name.as_ref().as_str());
    form.expect.retain(|name, _| is_known(name));
    form.sometimes
        .retain(|name, said| matches!(said.as_ref(), Sometimes::Goal(_)) || is_known(name));
    let is_for_clusters = is_for_clusters(form.name.as_ref());
    form.lock.retain(|name, _| !is_for_clusters || name.as_ref() == super::LEASE);
    form.lock.retain(|name, said| {
        if let (WHERE_POSSIBLE, LockFormValue::Of(table)) = (name.as_ref().as_str(), said.get_mut())
        {
            table.retain(|key, value| {
                locks.all().any(|lock| takes(lock, key.as_ref(), value.as_ref()))
            });
            return !table.is_empty();
        }
        let is_family = locks.all().any(|lock| family_of(lock) == *name.as_ref());
        matches!(said.as_ref(), LockFormValue::Setting(_)) || is_family || is_known(name)
    });
}

fn name(name: &Spanned<String>) -> Result<(), FormError> {
    let text = name.as_ref();
    let allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if text.is_empty() || !text.chars().all(allowed) {
        let wrong = FormError::new(name.span(), format!("`{text}` is not a valid scenario name"));
        return Err(wrong.help("use lower-case letters, digits and dashes: `gc-pause-past-lease`"));
    }
    Ok(())
}

fn counts(form: &Form) -> Result<(), FormError> {
    if *form.clients.as_ref() == 0 {
        let wrong = FormError::new(form.clients.span(), "`clients` is 0, but must be at least 1");
        return Err(wrong.help("a scenario needs at least one client"));
    }
    if let Some(servers) = &form.servers
        && *servers.as_ref() == 0
    {
        let wrong = FormError::new(servers.span(), "`servers` is 0, but must be at least 1");
        return Err(wrong.help("omit the key to use each lock's default number of servers"));
    }
    within(&CLIENTS, &form.clients)?;
    form.servers.as_ref().map_or(Ok(()), |servers| within(&SERVERS, servers))?;
    within(&MAX_EVENTS, &form.max_events)?;
    within(&MAX_MEMORY, &form.max_memory)?;
    has_room(form)?;
    form.workload.as_ref().check()
}

/// Rejects a scenario whose nodes alone need more memory than the run's limit.
fn has_room(form: &Form) -> Result<(), FormError> {
    let (clients, most) = (*form.clients.as_ref(), *form.max_memory.as_ref());
    let needed = min_memory(clients);
    if needed <= most {
        return Ok(());
    }
    let text = format!(
        "`clients` is {clients}, which needs at least {needed} MiB of memory, but the limit is \
         {most}"
    );
    let help = "raise `max_memory` in the file or `--max-memory` on the command line";
    Err(FormError::new(form.clients.span(), text).help(help))
}

fn phases(
    heal_at: &Spanned<Lasts>,
    settle: &Spanned<Lasts>,
    within: &Spanned<Lasts>,
) -> Result<(), FormError> {
    if heal_at.as_ref().0.is_zero() {
        let wrong =
            FormError::new(heal_at.span(), "`heal_at` is zero, so no fault can be injected");
        return Err(wrong.help(
            "a run has two phases: faults are injected until `heal_at`, then the system recovers",
        ));
    }
    let (bound, lasts) = (within.as_ref().0, settle.as_ref().0);
    if bound >= lasts {
        let text = format!(
            "`progress_within` is {}, but the run ends {} after faults are healed",
            humantime::format_duration(bound),
            humantime::format_duration(lasts),
        );
        // If the file sets only one of the two keys, point at that one.
        let place = [within.span(), settle.span()].into_iter().find(|span| !span.is_empty());
        let wrong = FormError::new(place.unwrap_or_default(), text);
        return Err(wrong.help("make `settle` longer than `progress_within`"));
    }
    Ok(())
}

fn network(network: &Spanned<Network>) -> Result<(), FormError> {
    let Network { links, loss_percent, duplicate_percent, .. } = network.as_ref();
    let own = [(*loss_percent, *duplicate_percent)];
    let of_links = links.iter().map(|link| (link.loss_percent, link.duplicate_percent));
    for (lost, doubled) in own.into_iter().chain(of_links) {
        let checked = LOST.check(lost).and_then(|()| DOUBLED.check(doubled));
        checked.map_err(|wrong| FormError::new(network.span(), wrong))?;
    }
    let ends = links.iter().flat_map(|link| link.from.0.iter().chain(&link.to.0));
    if let Some(target) = ends.into_iter().find(|target| target.is_role()) {
        let text =
            format!("`{target}` cannot be a link endpoint because it changes during the run");
        let help = "name nodes by number or group: `client 1`, `servers`, `storage`";
        return Err(FormError::new(network.span(), text).help(help));
    }
    Ok(())
}

/// The maximum number of injections of a recurring fault.
const MOST_STRIKES: u128 = 1_000;

/// Checks that a fault starts and ends by the heal, and does not recur too often.
fn strikes_and_heals(fault: &Spanned<Fault>, heal_at: Duration) -> Result<(), FormError> {
    let Fault { when, kind } = fault.as_ref();
    let begins = when.delay();
    let (kind, heal) = (kind.name(), humantime::format_duration(heal_at));
    if begins >= heal_at {
        let begins = humantime::format_duration(begins);
        let text =
            format!("the {kind} would start at {begins}, but all faults are healed at {heal}");
        return Err(FormError::new(fault.span(), text).help("start it earlier, or raise `heal_at`"));
    }
    if let Some(every) = when.every()
        && (heal_at - begins).as_nanos() / every.as_nanos() > MOST_STRIKES
    {
        let text =
            format!("the {kind} would be injected more than {MOST_STRIKES} times before {heal}");
        let help = "raise `every`, or lower `heal_at`";
        return Err(FormError::new(fault.span(), text).help(help));
    }
    if let FaultDuration::For(lasting) = fault.as_ref().kind.lasting()
        && begins + lasting > heal_at
    {
        let ends = humantime::format_duration(begins + lasting);
        let text =
            format!("the {kind} would last until {ends}, but all faults are healed at {heal}");
        let help = "shorten it, raise `heal_at`, or omit `for` so that it lasts until `heal_at`";
        return Err(FormError::new(fault.span(), text).help(help));
    }
    Ok(())
}

/// Checks that the nodes that a fault names can exist.
fn names_nodes(fault: &Spanned<Fault>, clients: usize) -> Result<(), FormError> {
    let Fault { when, kind } = fault.as_ref();
    let mut named: Vec<&Target> = kind.targets().into_iter().flat_map(|group| &group.0).collect();
    if let Some((_, at)) = when.event() {
        named.extend(&at.0);
    } else if named.contains(&&Target::Subject) {
        let text =
            "`subject` refers to the node of a trigger event, but this fault has no trigger event";
        let help = "add a trigger: when = { event = \"granted\" }";
        return Err(FormError::new(fault.span(), text).help(help));
    }
    for target in named {
        if let Target::Client(client) = target
            && client.index() >= clients
        {
            let text = format!("`{target}` does not exist: the scenario has {clients} clients");
            return Err(FormError::new(fault.span(), text).help("clients are numbered from 1"));
        }
    }
    Ok(())
}

fn exceptions(
    expect: Named<Named<String>>,
    required: &[Spanned<String>],
    protocols: &[&str],
) -> Result<BTreeMap<String, Exceptions>, FormError> {
    let mut known: BTreeMap<String, Exceptions> = BTreeMap::new();
    for name in required {
        let all = known.entry(EVERY_LOCK.to_owned()).or_default();
        all.guarantees.insert(guarantee(name)?, ExpectedVerdict::Held);
    }
    for (name, of_protocol) in expect {
        protocol(&name, protocols)?;
        let mut exceptions = Exceptions::default();
        for (key, value) in of_protocol.into_inner() {
            exceptions.say(&key, &value)?;
        }
        known.insert(name.into_inner(), exceptions);
    }
    Ok(known)
}

type Goals = BTreeSet<Goal>;

fn goals(
    sometimes: Named<Sometimes>,
    protocols: &[&str],
) -> Result<(Goals, BTreeMap<String, Goals>), FormError> {
    let (mut all, mut own) = (Goals::new(), BTreeMap::new());
    for (name, sometimes) in sometimes {
        let place = sometimes.span();
        match sometimes.into_inner() {
            Sometimes::Goal(wanted) => {
                all.insert(goal(&name, wanted, place)?);
            }
            Sometimes::Of(goals) => {
                protocol(&name, protocols)?;
                let goals = goals.into_iter();
                let goals = goals.map(|(key, wanted)| goal(&key, *wanted.as_ref(), wanted.span()));
                own.insert(name.into_inner(), goals.collect::<Result<_, _>>()?);
            }
        }
    }
    Ok((all, own))
}
