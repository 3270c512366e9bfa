//! One server: its directory, its process, and its active faults.

use super::{Places, RunFolders};
use crate::adapter_process::last_words;
use crate::clock::WallClock;
use crate::commands::{command, first_line};
use crate::recipe::{ProcessRecipe, ServerCheck};
use crate::supervision::control::{End, ProcessControl};
use crate::supervision::folder::{create_private, private_log};
use locklab_driver::RealError;
use nix::sys::signal::Signal;
use nix::unistd::chown;
use std::fmt::Display;
use std::fs::Permissions;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

/// The time for an answer to a probe.
const ANSWERS_WITHIN: Duration = Duration::from_millis(300);

/// The time that an orderly end may take.
const ENDS_WITHIN: Duration = Duration::from_secs(5);

/// A server and what faults have made of it.
#[derive(Debug)]
pub(crate) struct ManagedServer {
    slot: usize,
    pub(crate) recipe: ProcessRecipe,
    folder: PathBuf,
    prepared: PathBuf,
    places: Arc<Places>,
    control: Option<ProcessControl>,
    /// True from its start until it is ready.
    pub(crate) starts: bool,
    pub(crate) clock: Option<WallClock>,
}

impl ManagedServer {
    pub(super) fn new(
        slot: usize,
        recipe: &ProcessRecipe,
        folders: &RunFolders,
        places: &Arc<Places>,
    ) -> Result<Self, RealError> {
        let folder = places.folders[slot].clone();
        create_private(&folder).map_err(RealError::io("make a folder"))?;
        let clock = |library| WallClock::new(library, folder.with_extension("clock"));
        let clock = folders.clocks.as_ref().map(clock);
        let clock = clock.transpose().map_err(RealError::io("make a clock"))?;
        Ok(Self {
            slot,
            recipe: recipe.clone(),
            folder,
            prepared: folders.prepared.join(&recipe.name),
            places: places.clone(),
            control: None,
            starts: false,
            clock,
        })
    }

    /// Its name: `redis-1`.
    fn name(&self) -> String {
        format!("{}-{}", self.recipe.name, self.slot + 1)
    }

    /// Something is wrong with it: what, and its last words.
    pub(super) fn failed(&self, what: &(impl Display + ?Sized)) -> RealError {
        let last = last_words(&self.log()).join("\n");
        let how = crate::secrets::mask_report(&format!("{what}\n{last}")).into_owned();
        RealError::Server { name: self.name(), how }
    }

    fn log(&self) -> PathBuf {
        self.folder.with_extension("log")
    }

    /// One of its commands, in its folder and as its user.
    fn command(&self, words: &[String]) -> Result<Command, RealError> {
        let fill = |word: &String| self.places.fill(self.slot, word);
        let words: Vec<String> =
            words.iter().map(fill).collect::<Result<_, _>>().map_err(|why| self.failed(&why))?;
        let mut command = command(&words, &self.recipe.path, &self.folder);
        if let Some((user, group)) = self.recipe.account().map_err(|why| self.failed(&why))? {
            command.uid(user.as_raw()).gid(group.as_raw());
        }
        let log = private_log(&self.log()).map_err(RealError::io("write a log"))?;
        let too = log.try_clone().map_err(RealError::io("write a log"))?;
        command.stdout(log).stderr(too);
        Ok(command)
    }

    /// Runs a command that must succeed for the server to be `purpose`.
    pub(super) fn run(&self, words: &[String], purpose: &str) -> Result<(), RealError> {
        let how = match self.command(words)?.status() {
            Ok(status) if status.success() => return Ok(()),
            Ok(status) => status.to_string(),
            Err(error) => error.to_string(),
        };
        Err(self.failed(&format!("cannot be {purpose}: `{}`: {how}", words.join(" "))))
    }

    /// Fills its empty folder.
    pub(super) fn prepare(&mut self) -> Result<(), RealError> {
        let account = self.recipe.account().map_err(|why| self.failed(&why))?;
        let owned = |path: &Path| match account {
            Some((user, group)) => chown(path, Some(user), Some(group)).map_err(io::Error::from),
            None => Ok(()),
        };
        owned(&self.folder).map_err(RealError::io("give a folder away"))?;
        // Its user must pass through the folders of the run and of the site. Their data is private.
        for parent in self.folder.ancestors().skip(1).take(2).filter(|_| account.is_some()) {
            std::fs::set_permissions(parent, Permissions::from_mode(0o711))
                .map_err(RealError::io("open a folder"))?;
        }
        for (name, text) in &self.recipe.files {
            let text = self.places.fill(self.slot, text).map_err(|why| self.failed(&why))?;
            let path = self.folder.join(name);
            std::fs::write(&path, text).map_err(RealError::io("write a file"))?;
            owned(&path).map_err(RealError::io("give a file away"))?;
        }
        if self.recipe.prepare.is_empty() {
            return Ok(());
        }
        if self.recipe.prepared_alike && self.prepared.exists() {
            return copy(&self.prepared, &self.folder)
                .map_err(RealError::io("copy what is prepared"));
        }
        self.recipe.prepare.iter().try_for_each(|words| self.run(words, "prepared"))?;
        if self.recipe.prepared_alike {
            // Another run may do the same at this moment: who comes second throws its copy away.
            let unfinished = self.folder.with_extension("prepared");
            copy(&self.folder, &unfinished).map_err(RealError::io("keep what is prepared"))?;
            if std::fs::rename(&unfinished, &self.prepared).is_err() {
                let _gone = std::fs::remove_dir_all(unfinished);
            }
        }
        Ok(())
    }

    /// Starts it; it is ready a little later.
    pub(crate) fn spawn(&mut self) -> Result<(), RealError> {
        let mut command = self.command(&self.recipe.start)?;
        if let Some(clock) = &self.clock {
            command.envs(clock.variables());
        }
        let child = command.process_group(0).spawn();
        let child = child.map_err(|error| {
            let program = self.recipe.start.first().map_or("", String::as_str);
            self.failed(&format!("cannot be started: `{program}`: {error}"))
        })?;
        self.control = Some(ProcessControl::of_all(child.id()).map_err(RealError::io("start"))?);
        self.starts = true;
        Ok(())
    }

    /// An error if it ended by itself.
    pub(crate) fn lives(&mut self) -> Result<(), RealError> {
        let Some(control) = &mut self.control else { return Ok(()) };
        if !control.is_over() {
            return Ok(());
        }
        let how = match control.end() {
            End::Killed(signal) => format!("was killed by something else ({signal})"),
            End::ByItself(how) => format!("is dead, and nobody killed it: {how}"),
        };
        Err(self.failed(&how))
    }

    /// It is up, and ready or about to be.
    pub(crate) fn is_up(&self) -> bool {
        self.control.is_some()
    }

    /// It is ready, by its own word.
    pub(crate) fn is_ready(&self) -> bool {
        passes(&self.recipe.ready, &self.places, self.slot, &self.recipe.path)
    }

    /// It became ready.
    pub(crate) fn has_started(&mut self) {
        self.starts = false;
    }

    /// Stops it; false if it is not up.
    pub(crate) fn stop(&mut self) -> bool {
        self.control.as_mut().is_some_and(ProcessControl::stop)
    }

    /// Lets it go on.
    pub(crate) fn go_on(&mut self) {
        if let Some(control) = &mut self.control {
            control.go_on();
        }
    }

    /// Kills it with all its processes; false if it is not up.
    pub(crate) fn kill(&mut self) -> bool {
        self.control.take().is_some_and(|mut control| {
            control.kill();
            true
        })
    }

    /// Replaces its data with a freshly prepared directory. It must be down.
    pub(crate) fn wipe(&mut self) -> Result<(), RealError> {
        self.clean();
        std::fs::remove_dir_all(&self.folder).map_err(RealError::io("empty a folder"))?;
        create_private(&self.folder).map_err(RealError::io("make a folder"))?;
        self.prepare()
    }

    /// Deletes all that it keeps while it runs; false if it cannot.
    pub(crate) fn flush(&self) -> bool {
        let flush = self.recipe.flush.as_ref().filter(|_| self.is_up());
        flush.is_some_and(|flush| passes(flush, &self.places, self.slot, &self.recipe.path))
    }

    /// Returns its version, by its own word.
    pub(super) fn version(&self) -> String {
        let said = first_line(&self.recipe.version, &self.recipe.path, &self.folder);
        let said = said.filter(|said| !said.is_empty()).unwrap_or_else(|| self.recipe.name.clone());
        // `Redis server v=7.0.15 sha=00000000:0 malloc=...`: up to the first number, for nobody reads the rest.
        let words: Vec<&str> = said.split_whitespace().collect();
        let number =
            words.iter().position(|word| word.contains(|sign: char| sign.is_ascii_digit()));
        words[..number.map_or(words.len(), |last| last + 1)].join(" ")
    }

    /// Ends it in an orderly way.
    pub(super) fn end(&mut self) {
        if let Some(mut control) = self.control.take() {
            control.end_within(Signal::SIGTERM, ENDS_WITHIN);
        }
        self.clean();
    }

    /// Removes what it left outside of its folder.
    fn clean(&self) {
        if !self.recipe.clean.is_empty()
            && let Ok(mut clean) = self.command(&self.recipe.clean)
        {
            let _nothing_left = clean.status();
        }
    }

    /// The number of its process, for whoever must end it when nobody else does.
    pub(crate) fn process(&self) -> Option<i32> {
        self.control.as_ref().map(ProcessControl::id)
    }
}

/// Copies a folder with everything in it, owners too.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    create_private(to)?;
    let done = Command::new("cp").arg("-a").arg(from.join(".")).arg(to).status()?;
    if done.success() { Ok(()) } else { Err(io::Error::other(format!("cp: {done}"))) }
}

/// Asks a process a question, and says whether the answer is right.
pub(super) fn passes(probe: &ServerCheck, places: &Places, slot: usize, path: &[String]) -> bool {
    if !probe.run.is_empty() {
        let words: Result<Vec<String>, _> =
            probe.run.iter().map(|word| places.fill(slot, word)).collect();
        let Ok(words) = words else { return false };
        let mut run = command(&words, path, &places.folders[slot]);
        let done = run.stdout(Stdio::null()).stderr(Stdio::null()).status();
        return done.is_ok_and(|status| status.success());
    }
    let answers = || {
        let port = places.port(slot, probe.port.as_deref().unwrap_or_default())?;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let mut stream = TcpStream::connect_timeout(&address, ANSWERS_WITHIN)?;
        let Some(ask) = &probe.ask else { return Ok(true) };
        stream.set_read_timeout(Some(ANSWERS_WITHIN))?;
        stream.write_all(ask.as_bytes())?;
        let (mut heard, mut portion) = (String::new(), [0; 4096]);
        while !heard.contains(&probe.hears) {
            match stream.read(&mut portion)? {
                0 => return Ok(false),
                length => heard += &String::from_utf8_lossy(&portion[..length]),
            }
        }
        io::Result::Ok(true)
    };
    answers().unwrap_or(false)
}
