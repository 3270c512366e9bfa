//! Injects wall clock faults into external programs.
//!
//! A small preloaded library replaces libc's clock functions. It reads the clock's offset from a
//! memory-mapped file that the host writes. A process that does not read its clock through libc,
//! such as a Go program, is not affected, and the count of readings shows this.
//!
//! # Design
//!
//! The preloaded library is written in C because it replaces functions of the C library in other
//! processes, which Rust can do only with `unsafe`. It is compiled at run time. Without a C
//! compiler, clocks are left unchanged and the run reports that.

use locklab_contract::text::SignedDuration;
use locklab_contract::text::percent::Percent;
use locklab_contract::time::nanos;
use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The source of the library that is preloaded.
const SOURCE: &str = include_str!("clock_shim.c");

// The positions of what stands in the file, in bytes.
const VERSION: u64 = 0;
const ANCHOR: u64 = 8;
const SHOWS: u64 = 16;
const RATE: u64 = 24;
const READS: u64 = 32;

/// The library, compiled.
#[derive(Clone, Debug)]
pub(super) struct ClockLibrary(PathBuf);

impl ClockLibrary {
    /// Compiles it into a folder; `None` where there is no C compiler, or this is not Linux.
    pub(super) fn compile(folder: &Path) -> Option<Self> {
        if !cfg!(target_os = "linux") {
            return None;
        }
        let (source, library) = (folder.join("clock.c"), folder.join("clock.so"));
        std::fs::write(&source, SOURCE).ok()?;
        let mut compiler = Command::new("cc");
        compiler.args(["-O2", "-shared", "-fPIC", "-o"]).arg(&library).arg(&source);
        let done =
            compiler.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status();
        done.is_ok_and(|status| status.success()).then_some(Self(library))
    }
}

/// The wall clock of one process.
#[derive(Debug)]
pub(super) struct WallClock {
    library: ClockLibrary,
    path: PathBuf,
    file: File,
    version: u64,
    /// By how much it is off, in nanoseconds, while it counts rightly.
    off: i64,
    /// Its speed, in parts per million of true speed.
    rate: i64,
}

/// True time of day, in nanoseconds.
fn today() -> i64 {
    let clock = nix::time::clock_gettime(nix::time::ClockId::CLOCK_REALTIME);
    let time = clock.expect("the machine has this clock");
    time.tv_sec() * 1_000_000_000 + time.tv_nsec()
}

impl WallClock {
    /// A clock that is right, kept in this file.
    pub(super) fn new(library: &ClockLibrary, path: PathBuf) -> io::Result<Self> {
        let file =
            File::options().create(true).truncate(true).read(true).write(true).open(&path)?;
        file.set_len(4096)?;
        // The process may belong to another user.
        file.set_permissions(Permissions::from_mode(0o666))?;
        Ok(Self { library: library.clone(), path, file, version: 0, off: 0, rate: 1_000_000 })
    }

    /// The variables with which a process has this clock.
    pub(super) fn variables(&self) -> [(&'static str, &Path); 2] {
        [("LD_PRELOAD", &self.library.0), ("LOCKLAB_CLOCK", &self.path)]
    }

    /// The number of times that the clock was read.
    pub(super) fn reads(&self) -> u64 {
        let mut count = [0; 8];
        self.file.read_exact_at(&mut count, READS).map_or(0, |()| u64::from_ne_bytes(count))
    }

    fn show(&mut self, at: i64, shows: i64) -> io::Result<()> {
        let write = |place: u64, value: i64| self.file.write_all_at(&value.to_ne_bytes(), place);
        let version = i64::try_from(self.version).unwrap_or(0);
        write(VERSION, version + 1)?;
        write(ANCHOR, at)?;
        write(SHOWS, shows)?;
        write(RATE, self.rate)?;
        write(VERSION, version + 2)?;
        self.version += 2;
        Ok(())
    }

    /// Sets it forward or back.
    pub(super) fn jump(&mut self, by: SignedDuration) -> io::Result<()> {
        let by_nanos = i64::try_from(nanos(by.by)).unwrap_or(i64::MAX);
        self.off = self.off.saturating_add(if by.back { -by_nanos } else { by_nanos });
        let now = today();
        self.show(now, now.saturating_add(self.off))
    }

    /// From now on it counts so many seconds in 100 true ones. One that counts rightly again shows
    /// what it would have shown.
    pub(super) fn set_rate(&mut self, percent: u32) -> io::Result<()> {
        self.rate = i64::try_from(Percent::from_field(percent).ppm()).unwrap_or(i64::MAX);
        let now = today();
        self.show(now, now.saturating_add(self.off))
    }

    /// It shows this, in nanoseconds since 1970, and stands still.
    pub(super) fn stand_at(&mut self, shows: i64) -> io::Result<()> {
        self.rate = 0;
        self.show(today(), shows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    /// Asks `date` for the time by this clock, in seconds.
    fn date(clock: &WallClock) -> i64 {
        let mut date = Command::new("date");
        let said = date.arg("+%s").envs(clock.variables()).output().expect("it runs").stdout;
        String::from_utf8(said).expect("text").trim().parse().expect("a number")
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
    fn a_process_sees_the_time_that_it_is_shown() {
        locklab_conformance::need_programs!("date");
        let folder = tempfile::tempdir().expect("a folder");
        let library = ClockLibrary::compile(folder.path()).expect("a C compiler is installed");
        let mut clock = WallClock::new(&library, folder.path().join("clock")).expect("a clock");
        let true_time = || today() / 1_000_000_000;
        assert!((date(&clock) - true_time()).abs() <= 1, "it is right at first");
        assert!(clock.reads() > 0, "it is read");
        let hour = Duration::from_secs(3600);
        clock.jump(SignedDuration { back: false, by: hour }).expect("it is set");
        assert!((date(&clock) - true_time() - 3600).abs() <= 1);
        clock.jump(SignedDuration { back: true, by: hour }).expect("it is set");
        assert!((date(&clock) - true_time()).abs() <= 1);
        clock.stand_at(5_000_000_000).expect("it is set");
        assert_eq!([date(&clock), date(&clock)], [5, 5]);
        clock.set_rate(100).expect("it is set");
        assert!((date(&clock) - true_time()).abs() <= 1);
    }
}
