//! The files that describe a node and its processes: `/proc`, `/sys` and a few in `/etc`.
//!
//! The formats are those of `proc(5)`. All counters of CPU time are 0, and every process uses the
//! same amount of memory.

use super::abi::{MAX_FDS, NULL_FD};
use super::kernel::Kernel;
use super::machine::{pid_number, pid_on};
use super::process::{Pid, ThreadState};
use super::timer::SECOND;
use crate::NodeId;
use locklab_contract::contract::Clock;
use std::collections::BTreeSet;
use std::path::Path;

pub(super) const MEMORY_BYTES: u64 = 4 << 30;
pub(super) const KERNEL_RELEASE: &str = "6.1.0";

/// The memory of each process: 64 MiB.
const RESIDENT_PAGES: u64 = 16_384;

/// The unit of times in `/proc`, in nanoseconds.
const TICK: u64 = SECOND / 100;

const MOUNTS: &str = "/dev/vda / ext4 rw,relatime 0 0\n";

const CPU_INFO: &str = "processor\t: 0\nvendor_id\t: GenuineIntel\ncpu family\t: 6\nmodel\t\t: 85\n\
    model name\t: Virtual CPU\ncpu MHz\t\t: 1000.000\ncache size\t: 1024 KB\nphysical id\t: 0\n\
    siblings\t: 1\ncore id\t\t: 0\ncpu cores\t: 1\n\
    flags\t\t: fpu tsc cx8 cmov mmx fxsr sse sse2 lm constant_tsc nonstop_tsc\n\n";

const FIXED: &[(&str, &str)] = &[
    ("/proc/cpuinfo", CPU_INFO),
    ("/proc/diskstats", ""),
    ("/proc/filesystems", "\text4\n"),
    ("/proc/loadavg", "0.00 0.00 0.00 1/1 1\n"),
    ("/proc/mounts", MOUNTS),
    ("/proc/sys/fs/file-max", "1048576\n"),
    ("/proc/sys/kernel/pid_max", "4194304\n"),
    ("/proc/sys/net/core/somaxconn", "4096\n"),
    ("/proc/sys/vm/max_map_count", "1048576\n"),
    ("/proc/sys/vm/overcommit_memory", "1\n"),
    ("/proc/vmstat", "pswpin 0\npswpout 0\n"),
    ("/sys/devices/system/cpu/cpu0/topology/core_cpus_list", "0\n"),
    ("/sys/devices/system/cpu/cpu0/topology/core_id", "0\n"),
    ("/sys/devices/system/cpu/cpu0/topology/physical_package_id", "0\n"),
    ("/sys/devices/system/cpu/online", "0\n"),
    ("/sys/devices/system/cpu/possible", "0\n"),
    ("/sys/devices/system/cpu/present", "0\n"),
    ("/sys/kernel/mm/transparent_hugepage/defrag", "always defer defer+madvise madvise [never]\n"),
    ("/sys/kernel/mm/transparent_hugepage/enabled", "always madvise [never]\n"),
];

type Generator = fn(&mut Kernel, NodeId) -> String;

const VARYING: &[(&str, Generator)] = &[
    ("/etc/hostname", host_name),
    ("/etc/machine-id", |it, node| format!("{:032x}\n", it.nodes[node.0].machine.machine_id)),
    ("/proc/meminfo", |_, _| memory_info()),
    ("/proc/stat", system_statistics),
    ("/proc/sys/kernel/hostname", host_name),
    ("/proc/sys/kernel/osrelease", |_, _| format!("{KERNEL_RELEASE}\n")),
    ("/proc/sys/kernel/random/boot_id", |it, node| uuid(it.nodes[node.0].machine.boot_id)),
    ("/proc/sys/kernel/random/uuid", |it, node| {
        let entropy = &mut it.nodes[node.0].entropy;
        uuid(u128::from(entropy.number()) << 64 | u128::from(entropy.number()))
    }),
    ("/proc/uptime", |it, node| {
        let ticks = it.read_clock(node, Clock::Monotonic) / TICK;
        format!("{0}.{1:02} {0}.{1:02}\n", ticks / 100, ticks % 100)
    }),
    ("/proc/version", |_, _| format!("Linux version {KERNEL_RELEASE} #1\n")),
];

const PROCESS_ENTRIES: [&str; 10] =
    ["cmdline", "comm", "exe", "io", "limits", "mounts", "stat", "statm", "status", "task"];

#[derive(Debug)]
pub(super) enum Entry {
    File(Vec<u8>),
    Directory(BTreeSet<String>),
}

impl Kernel {
    /// The process of `/proc/NUMBER/REST`, and the rest.
    pub(super) fn process_at<'a>(&self, node: NodeId, path: &'a Path) -> Option<(Pid, &'a str)> {
        let path = path.to_str()?.strip_prefix("/proc/")?;
        let (number, rest) = path.split_once('/').unwrap_or((path, ""));
        let pid = pid_on(node, number.parse().ok()?);
        self.processes.contains_key(&pid).then_some((pid, rest))
    }

    /// What a node has at a path without links.
    pub(super) fn generate(&mut self, node: NodeId, path: &Path) -> Option<Entry> {
        if let Some((pid, rest)) = self.process_at(node, path) {
            return self.process_entry(pid, pid, rest);
        }
        let path = path.to_str()?;
        if let Some((_, text)) = FIXED.iter().find(|it| it.0 == path) {
            return Some(Entry::File(text.as_bytes().into()));
        } else if let Some((_, generator)) = VARYING.iter().find(|it| it.0 == path) {
            return Some(Entry::File(generator(self, node).into()));
        }
        let files = FIXED.iter().map(|it| it.0).chain(VARYING.iter().map(|it| it.0));
        let below = files.filter_map(|file| file.strip_prefix(path)?.strip_prefix('/'));
        let mut names: BTreeSet<_> =
            below.filter_map(|it| it.split('/').next()).map(String::from).collect();
        if path == "/proc" {
            names.extend(numbers(self.find_processes(|_, process| process.node == node)));
        }
        (!names.is_empty()).then_some(Entry::Directory(names))
    }

    /// An entry in the directory of a process or of one of its threads.
    fn process_entry(&self, pid: Pid, tid: Pid, name: &str) -> Option<Entry> {
        let process = &self.processes[&pid];
        let threads = self.threads_of(pid);
        if let Some(rest) = name.strip_prefix("task/") {
            let (number, rest) = rest.split_once('/').unwrap_or((rest, ""));
            let tid = pid_on(process.node, number.parse().ok()?);
            return threads.contains(&tid).then(|| self.process_entry(pid, tid, rest))?;
        }
        let program = process.program.file_name().unwrap_or_default().to_string_lossy();
        let command: String = program.chars().take(15).collect();
        let state = match self.threads.get(&tid).map(|thread| thread.state) {
            None => "Z (zombie)",
            Some(ThreadState::Blocked(_)) => "S (sleeping)",
            Some(_) => "R (running)",
        };
        let [id, own, parent, group, session] =
            [tid, pid, process.parent, process.group, process.session].map(pid_number);
        let (count, kibibytes) = (threads.len().max(1), RESIDENT_PAGES * 4);
        let text = match name {
            "" => return Some(Entry::Directory(PROCESS_ENTRIES.map(String::from).into())),
            "task" => return Some(Entry::Directory(numbers(threads).collect())),
            "cmdline" => return Some(Entry::File(self.command_line(pid))),
            "comm" => format!("{command}\n"),
            "io" => ["rchar", "wchar", "syscr", "syscw", "read_bytes", "write_bytes"]
                .map(|counter| format!("{counter}: 0\n"))
                .concat(),
            "limits" => format!(
                "{:26}{:21}{:21}Units\n{:26}{:<21}{MAX_FDS:<21}files\n",
                "Limit",
                "Soft Limit",
                "Hard Limit",
                "Max open files",
                NULL_FD + 1
            ),
            "mounts" => MOUNTS.to_owned(),
            "stat" => format!(
                "{id} ({command}) {} {parent} {group} {session} 0 -1{} 20 0 {count} 0 {} {} \
                 {RESIDENT_PAGES}{}\n",
                &state[..1],
                " 0".repeat(9),
                process.started / TICK,
                kibibytes * 1024,
                " 0".repeat(28),
            ),
            "statm" => format!("{RESIDENT_PAGES} {RESIDENT_PAGES} 0 0 0 {RESIDENT_PAGES} 0\n"),
            "status" => format!(
                "Name:\t{command}\nState:\t{state}\nTgid:\t{own}\nPid:\t{id}\nPPid:\t{parent}\n\
                 TracerPid:\t0\n{}VmSize:\t{kibibytes} kB\nVmHWM:\t{kibibytes} kB\n\
                 VmRSS:\t{kibibytes} kB\nThreads:\t{count}\nCpus_allowed_list:\t0\n\
                 voluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n",
                self.credentials(pid)
            ),
            _ => return None,
        };
        Some(Entry::File(text.into()))
    }

    /// A file of the real process, which is empty once that has ended.
    fn real_entry(&self, pid: Pid, name: &str) -> Vec<u8> {
        let process = Some(&self.processes[&pid]).filter(|it| it.exit_status.is_none());
        let read =
            process.and_then(|it| std::fs::read(format!("/proc/{}/{name}", it.real_pid)).ok());
        read.unwrap_or_default()
    }

    /// The shim's second argument counts the program's, with which its environment begins.
    fn command_line(&self, pid: Pid) -> Vec<u8> {
        let (own, strings) = (self.real_entry(pid, "cmdline"), self.real_entry(pid, "environ"));
        let count = String::from_utf8_lossy(&own).split('\0').nth(1).and_then(|it| it.parse().ok());
        let arguments = strings.split_inclusive(|&byte| byte == 0).take(count.unwrap_or(0));
        arguments.flatten().copied().collect()
    }

    fn credentials(&self, pid: Pid) -> String {
        let status = self.real_entry(pid, "status");
        let status = String::from_utf8_lossy(&status);
        let line =
            |key| status.lines().find_map(|it| it.strip_prefix(key)).unwrap_or("\t0\t0\t0\t0");
        format!("Uid:{}\nGid:{}\n", line("Uid:"), line("Gid:"))
    }
}

fn numbers(pids: Vec<Pid>) -> impl Iterator<Item = String> {
    pids.into_iter().map(|pid| pid_number(pid).to_string())
}

fn host_name(kernel: &mut Kernel, node: NodeId) -> String {
    format!("{}\n", kernel.nodes[node.0].machine.host_name)
}

fn uuid(random: u128) -> String {
    let hex = format!("{random:032x}");
    format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..])
}

fn memory_info() -> String {
    let (all, free) = (MEMORY_BYTES / 1024, MEMORY_BYTES / 2048);
    let unused = ["Buffers", "Cached", "Active", "Inactive", "SwapTotal", "SwapFree", "Shmem"];
    let used = [("MemTotal", all), ("MemFree", free), ("MemAvailable", free)];
    let lines = used.into_iter().chain(unused.map(|name| (name, 0)));
    lines.map(|(name, size)| format!("{name}: {size} kB\n")).collect::<Vec<_>>().concat()
}

fn system_statistics(kernel: &mut Kernel, node: NodeId) -> String {
    let uptime = kernel.read_clock(node, Clock::Monotonic);
    let boot = kernel.read_clock(node, Clock::Wall).saturating_sub(uptime) / SECOND;
    let times = format!("0 0 0 {} 0 0 0 0 0 0", uptime / TICK);
    format!(
        "cpu  {times}\ncpu0 {times}\nintr 0\nctxt 0\nbtime {boot}\nprocesses 0\nprocs_running 1\n\
         procs_blocked 0\nsoftirq 0\n"
    )
}
