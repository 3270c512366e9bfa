//! Which file of the checkout each path in a container stands for.

use super::build::Build;
use std::path::{Component, Path, PathBuf};

const PROGRAM_DIRECTORIES: [&str; 4] = ["/usr/local/bin", "/usr/bin", "/bin", "/go/bin"];

/// Pairs of a path in the container and one in the checkout, the latest last.
#[derive(Clone, Default)]
pub(super) struct Files {
    pub(super) copied: Vec<(PathBuf, PathBuf)>,
    /// The directories that the image creates.
    pub(super) made: Vec<PathBuf>,
    /// Directories that correspond because a file has the same name in both.
    implied: Vec<(PathBuf, PathBuf)>,
}

/// An absolute path without `.` and `..`.
pub(super) fn normal(path: &Path) -> PathBuf {
    let mut normal = PathBuf::from("/");
    for part in path.components() {
        match part {
            Component::ParentDir => _ = normal.pop(),
            Component::Normal(name) => normal.push(name),
            _ => {}
        }
    }
    normal
}

/// The way from one absolute path to another.
pub(super) fn relative(from: &Path, to: &Path) -> String {
    let common = from.components().zip(to.components()).take_while(|(a, b)| a == b).count();
    let up = from.components().skip(common).map(|_| Component::ParentDir);
    let way = PathBuf::from_iter(up.chain(to.components().skip(common)));
    if way.as_os_str().is_empty() { ".".to_owned() } else { way.display().to_string() }
}

impl Files {
    pub(super) fn add(&mut self, inside: &Path, outside: &Path) {
        self.copied.push((inside.to_owned(), outside.to_owned()));
        let pairs = inside.ancestors().zip(outside.ancestors());
        let alike = pairs
            .clone()
            .take_while(|(a, b)| a.file_name().is_some() && a.file_name() == b.file_name());
        let parents = pairs.skip(1).take(alike.count());
        self.implied.extend(parents.map(|(a, b)| (a.to_owned(), b.to_owned())));
    }

    /// A mount hides what the image has below it.
    pub(super) fn mount(&mut self, inside: &Path, outside: &Path) {
        self.copied.retain(|(known, _)| !known.starts_with(inside));
        self.add(inside, outside);
    }

    /// The paths that were added below a directory, each relative to it.
    pub(super) fn below(&self, directory: &Path) -> Vec<(PathBuf, PathBuf)> {
        let below = self.copied.iter().filter(|(inside, _)| inside != directory);
        below
            .filter_map(|(inside, outside)| {
                Some((inside.strip_prefix(directory).ok()?.to_owned(), outside.clone()))
            })
            .collect()
    }

    fn candidates(&self, path: &Path) -> Vec<(&Path, PathBuf)> {
        let all = self.copied.iter().filter_map(|(inside, outside)| {
            Some((&**inside, normal(&outside.join(path.strip_prefix(inside).ok()?))))
        });
        all.collect()
    }

    /// The file that a path stands for. One that does not exist is taken to be built.
    pub(super) fn find(&self, path: &Path) -> Option<PathBuf> {
        let candidates = self.candidates(path).into_iter();
        let plausible =
            candidates.filter(|(inside, outside)| outside.exists() || inside.parent().is_some());
        let rank = |(inside, outside): &(&Path, PathBuf)| {
            if outside.exists() { usize::MAX } else { inside.components().count() }
        };
        plausible.max_by_key(rank).map(|(_, outside)| outside)
    }

    /// The directory that stands for a working directory. Of several, it is the outermost.
    pub(super) fn directory(&self, path: &Path) -> Option<PathBuf> {
        let depth = |path: &PathBuf| path.components().count();
        let copied = self.candidates(path).into_iter().map(|(_, outside)| outside);
        let implied =
            self.implied.iter().filter(|(inside, _)| inside == path).map(|it| it.1.clone());
        let existing = copied.filter(|it| it.is_dir()).min_by_key(depth);
        existing.or_else(|| self.find(path)).or(implied.filter(|it| it.is_dir()).min_by_key(depth))
    }
}

/// A working directory in a container, and the one that stands for it.
pub(super) struct Place<'a> {
    pub(super) files: &'a Files,
    pub(super) inside: &'a Path,
    pub(super) outside: PathBuf,
    /// The build whose results a worker uses.
    pub(super) build: Option<&'a Build>,
}

impl Place<'_> {
    /// A word of a command, with the path that it names replaced.
    pub(super) fn word(&self, word: &str) -> String {
        if let Some((option, path)) = word.split_once('=').filter(|it| it.1.starts_with('/')) {
            return format!("{option}={}", self.word(path));
        }
        let path = normal(&self.inside.join(word));
        let is_absolute = word.starts_with('/');
        let found = self.files.find(&path).filter(|found| {
            let is_known = found.exists() || self.files.copied.iter().any(|it| it.0 == path);
            let has_moved = word.contains(['/', '.']) && *found != normal(&self.outside.join(word));
            is_absolute || is_known && has_moved
        });
        match found.or((is_absolute && path == self.inside).then(|| self.outside.clone())) {
            Some(found) => {
                let moved = |path: &Path| self.build.map_or(path.to_owned(), |it| it.moved(path));
                let way = relative(&moved(&self.outside), &moved(&found));
                let start = if way.contains('/') || way == "." { "" } else { "./" };
                format!("{start}{way}{}", if word.ends_with('/') { "/" } else { "" })
            }
            None => word.to_owned(),
        }
    }

    /// Like [`word`](Self::word) for a program. One that is not of the project is looked up in `PATH`.
    pub(super) fn program(&self, word: &str) -> String {
        let (directory, name) = word.rsplit_once('/').unwrap_or(("", word));
        let is_usual =
            directory.is_empty() && word == name || PROGRAM_DIRECTORIES.contains(&directory);
        let mut installed = PROGRAM_DIRECTORIES.iter().map(|it| Path::new(it).join(name));
        // A directory of scripts that is copied there does not replace the image's own programs.
        let is_own = |path: &PathBuf| {
            self.files.copied.iter().any(|it| it.0 == *path)
                || self.files.find(path).is_some_and(|it| {
                    let is_built = self.build.is_some_and(|build| {
                        it.starts_with(&build.prefix)
                            || build.moved(&it) != it && !it.parent().is_some_and(Path::exists)
                    });
                    it.exists() || is_built && !super::has("sh bash env", name)
                })
        };
        match installed.find(|it| is_usual && is_own(it)) {
            Some(path) => self.word(&path.to_string_lossy()),
            None if is_usual || directory.ends_with("venv/bin") => name.to_owned(),
            None => self.word(word),
        }
    }

    /// A line for the shell, with the paths in its words replaced.
    pub(super) fn script(&self, script: &str) -> String {
        let is_separator = |it: char| it.is_whitespace() || ";&|<>()'\"".contains(it);
        let parts = script.split_inclusive(is_separator).map(|part| {
            let word = part.trim_end_matches(is_separator);
            let new = if word.contains("venv/bin/") { self.program(word) } else { self.word(word) };
            if word.is_empty() { part.to_owned() } else { new + &part[word.len()..] }
        });
        parts.collect()
    }
}
