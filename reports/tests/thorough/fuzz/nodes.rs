//! The messages of live nodes, and the contents of their disks, in their first steps.

use locklab_contract::contract::{Effect, Erased, Input, Reading};
use locklab_contract::id::NodeId;
use locklab_contract::system::{Buffers, PacketOf, System, SystemConfig, SystemInput};
use locklab_contract::time::Time;
use locklab_live::codec::{encode_packet, record_of_change};
use locklab_live::disk::DiskFile;
use locklab_live::frame::{Envelope, HEADER, enclose};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// So many steps bring every lock to its first grants.
const STEPS: u64 = 400;

/// The payloads of frames, and the records on the disks of nodes.
pub(crate) struct FirstSteps {
    pub(crate) frames: Vec<Vec<u8>>,
    pub(crate) disks: BTreeMap<NodeId, Vec<Vec<u8>>>,
}

/// Lets all nodes of a lock take their first steps: messages arrive in order, and where none is on its
/// way, the oldest timer fires.
pub(crate) fn first_steps(protocol: Erased) -> FirstSteps {
    let (clients, workload, fencing) = (2, Arc::default(), Default::default());
    let setting = SystemConfig { protocol, clients, workload, fencing };
    let mut system = System::new(&setting);
    let nodes: Vec<NodeId> = system.nodes().collect();
    let started =
        nodes.into_iter().map(|node| (node, Input::Started(system.start(node, &setting))));
    let mut inputs: VecDeque<(NodeId, SystemInput<Erased>)> = started.collect();
    let (mut buffers, mut timers) = (Buffers::default(), VecDeque::new());
    let mut seen = FirstSteps { frames: Vec::new(), disks: BTreeMap::new() };
    for step in 0..STEPS {
        let due = || timers.pop_front().map(|(node, timer)| (node, Input::Fired(timer)));
        let Some((node, input)) = inputs.pop_front().or_else(due) else { break };
        let (mut effects, mut answers) = (Vec::new(), Vec::new());
        system.step(node, input, &mut buffers, &mut effects);
        for effect in effects {
            match effect {
                Effect::Send { to, body } => {
                    seen.frames.push(payload(node, to, &body));
                    inputs.push_back((to, Input::Message { from: node, body }));
                }
                Effect::Arm { timer, .. } => timers.push_back((node, timer)),
                Effect::Disarm(timer) => timers.retain(|armed| *armed != (node, timer.clone())),
                Effect::Write(change) => {
                    seen.disks.entry(node).or_default().push(record_of_change(&change));
                    system.write(node, change);
                }
                Effect::ReadClock(clock) => {
                    answers.push(Input::Clock(clock, Reading(step * 1_000_000_000)));
                }
                Effect::Draw(_) => answers.push(Input::Drawn(0)),
                Effect::Sync | Effect::Notify(_) | Effect::Close(..) => {}
            }
        }
        answers.into_iter().rev().for_each(|answer| inputs.push_front((node, answer)));
    }
    seen
}

fn payload(from: NodeId, to: NodeId, body: &PacketOf<Erased>) -> Vec<u8> {
    let envelope = Envelope { from, to, sent: Time(5), body: encode_packet(body) };
    enclose(1, &envelope)[HEADER..].to_vec()
}

/// The file of a disk with these records.
pub(crate) fn disk_file(records: &[Vec<u8>]) -> Vec<u8> {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("disk");
    let (mut disk, _) = DiskFile::open(&path).expect("a new disk");
    for record in records {
        disk.write(record).expect("written");
    }
    disk.sync().expect("synced");
    std::fs::read(path).expect("it is there")
}
