//! Creates an environment: from scratch, or by forking a template.

use super::{AdapterGuest, VirtualEnvironment};
use crate::virtual_time::cluster::Cluster;
use crate::virtual_time::engine_error;
use crate::virtual_time::layout::Layout;
use crate::virtual_time::network::ScenarioNetwork;
use crate::virtual_time::output::{Connections, Tracer};
use locklab_contract::time::Time;
use locklab_driver::RealError;
use locklab_driver::environment::Environment;
use locklab_driver::host::node_ids;
use locklab_sim::Plan;
use locklab_virtual_time::{Config, Error, NodeId, Snapshot, World};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The virtual time that the servers may take to start.
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// The virtual time that adapters are given to load before a snapshot. Computation takes none.
const LOAD_TIME: Duration = Duration::from_millis(500);

/// The numbers of adapters in templates. Most scenarios have three clients, and a search up to five.
const TEMPLATE_SIZES: [usize; 3] = [3, 5, 8];

/// A snapshot of ready servers and of adapters, which have usually not received `init` yet.
pub(in super::super) struct Template {
    snapshot: Snapshot,
    layout: Arc<Layout>,
    cluster: Cluster,
    adapters: Vec<AdapterGuest>,
    connections: Connections,
}

impl Template {
    /// The number of adapters in the template for a run with this many clients. A search varies
    /// that number, and each further template would start all servers and adapters again.
    pub(in super::super) fn size_for(clients: usize) -> usize {
        TEMPLATE_SIZES.into_iter().find(|&size| size >= clients).unwrap_or(clients)
    }

    /// A copy of the programs, with the seed of `config`. The nodes of the adapters that the plan
    /// does not need stay empty.
    pub(in super::super) fn fork(
        &mut self,
        plan: &Plan,
        config: Config,
    ) -> Result<VirtualEnvironment, RealError> {
        self.fork_without(plan, config, &Vec::from_iter(plan.clients..self.adapters.len()))
    }

    /// A copy in which the nodes of these clients are empty.
    pub(in super::super) fn fork_without(
        &mut self,
        plan: &Plan,
        config: Config,
        unused: &[usize],
    ) -> Result<VirtualEnvironment, RealError> {
        let node = |client: &usize| NodeId(self.layout.servers.len() + client);
        let unused: Vec<_> = unused.iter().map(node).collect();
        let config = Config { traces_data: !self.layout.has_secrets, ..config };
        let world = self.snapshot.fork_without(config.clone(), &unused).map_err(engine_error)?;
        let cluster = self.cluster.clone();
        let mut environment = VirtualEnvironment::new(world, cluster, &self.layout, plan, &config);
        environment.tracer.connections = self.connections.clone();
        Ok(VirtualEnvironment { adapters: self.adapters[..plan.clients].to_vec(), ..environment })
    }
}

impl VirtualEnvironment {
    /// Creates a world and starts the servers in it.
    pub(in super::super) fn start(
        layout: &Arc<Layout>,
        plan: &Plan,
        config: Config,
    ) -> Result<Self, RealError> {
        let config = Config { traces_data: !layout.has_secrets, ..config };
        let mut world = World::new(config.clone()).map_err(engine_error)?;
        for node in
            &node_ids(layout.servers.len(), plan.clients)[..layout.servers.len() + plan.clients]
        {
            world.add_node(&node.to_string());
        }
        let cluster = Cluster::new(Arc::clone(layout), world.add_node("operator"));
        layout.publish_servers(&mut world);
        layout.install_adapter(&world)?;
        for path in layout.groups.iter().flat_map(|group| &group.recipe.real_paths) {
            world.allow_writes(path).map_err(engine_error)?;
        }
        let mut environment = Self::new(world, cluster, layout, plan, &config);
        environment.start_servers()?;
        Ok(environment)
    }

    /// Loads the adapters and takes a snapshot. The inner error is why the programs cannot be forked.
    pub(in super::super) fn into_template(mut self) -> Result<Result<Template, Error>, RealError> {
        for client in 0..self.adapters.len() {
            self.start_adapter(client)?;
            self.adapters[client].is_preloaded = true;
        }
        let loaded = self.world.now() + LOAD_TIME;
        while self.world.now() < loaded {
            self.step(loaded, &mut Vec::new())?;
        }
        self.freeze()
    }

    /// Takes a snapshot of the programs as they are.
    pub(in super::super) fn freeze(self) -> Result<Result<Template, Error>, RealError> {
        let Self { world, layout, cluster, adapters, tracer, .. } = self;
        let connections = tracer.into_connections();
        match world.snapshot() {
            Err(Error::Interrupted) => Err(RealError::Stopped),
            taken => Ok(taken.map(|snapshot| Template {
                snapshot,
                layout,
                cluster,
                adapters,
                connections,
            })),
        }
    }

    fn new(
        mut world: World,
        cluster: Cluster,
        layout: &Arc<Layout>,
        plan: &Plan,
        config: &Config,
    ) -> Self {
        world.interrupt_on(Arc::clone(&layout.folders.stop));
        let nodes = node_ids(layout.servers.len(), plan.clients);
        Self {
            world,
            network: ScenarioNetwork::new(plan, &nodes, config.seed),
            layout: Arc::clone(layout),
            cluster,
            adapters: vec![AdapterGuest::default(); plan.clients],
            tracer: Tracer::new(nodes[..nodes.len() - 1].to_vec(), config.report_traffic),
            origin: Time::ZERO,
            max_events: plan.max_events,
            waits: 0,
            traced_leaders: Vec::new(),
            has_backoff: false,
            stalls: BTreeMap::new(),
            disks: Vec::new(),
            disk_events: Vec::new(),
            breakpoint: None,
            deferred_error: None,
        }
    }

    /// Starts the servers in the recipe's order, sets them up, and waits for a leader.
    fn start_servers(&mut self) -> Result<(), RealError> {
        let (layout, deadline) = (Arc::clone(&self.layout), Time::ZERO + START_TIMEOUT);
        for (slot, server) in layout.servers.iter().enumerate() {
            self.cluster.start(&mut self.world, slot)?;
            let next = layout.servers.get(slot + 1);
            if server.together && next.is_some_and(|it| it.together && it.name == server.name) {
                continue;
            }
            while let Some(unready) = self.cluster.first_unready(slot) {
                if self.world.now() >= deadline {
                    let check = &layout.servers[unready].ready;
                    let what =
                        format!("is not ready after {START_TIMEOUT:?}; the check is: {check}");
                    return Err(self.cluster.error(unready, &what));
                }
                self.step(deadline, &mut Vec::new())?;
            }
        }
        let deadline = self.world.now() + START_TIMEOUT;
        for group in &layout.groups {
            for words in &group.recipe.setup {
                self.cluster.start_setup(&mut self.world, group.slots.start, words)?;
                while !self.cluster.is_set_up(words, self.world.now() >= deadline)? {
                    self.step(deadline, &mut Vec::new())?;
                }
            }
        }
        self.cluster.expect_leader_change(self.world.now());
        while !self.cluster.has_first_leader() {
            if self.world.now() >= deadline {
                return Err(self.cluster.error(0, "fails its `leads` check, and so do all others"));
            }
            self.step(deadline, &mut Vec::new())?;
        }
        Ok(())
    }
}
