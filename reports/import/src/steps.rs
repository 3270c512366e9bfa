//! Turns a script that was written for an image into steps of `build`, and comments for the rest.

use super::build::{Build, Step};
use super::draft::Variables;
use super::files::{Files, Place, normal};
use super::has;
use super::references::MARK;
use super::shell::{self, Command};
use super::tools::{self, Call, Role, Writes};
use super::words::{Dialect, expand, quote, split};
use serde_json::Value;
use std::path::{Path, PathBuf};

/// The scripts of `package.json` that an install runs.
const HOOKS: &str = "preinstall install postinstall prepublish preprepare prepare postprepare dependencies pnpm:devPreinstall";

/// This machine and the script have their own values of these.
const REPLACED: &str =
    "GOOS GOARCH GOARM GOPATH GOCACHE GOMODCACHE PATH HOME VIRTUAL_ENV POETRY_VIRTUALENVS_CREATE";

/// Bounds the scripts of `package.json` that call each other.
const MAX_SCRIPTS: usize = 64;

/// A shell in the image.
pub(super) struct Shell<'a> {
    build: &'a mut Build,
    files: &'a mut Files,
    directory: PathBuf,
    variables: Variables,
    scripts_read: usize,
}

impl<'a> Shell<'a> {
    pub(super) fn new(
        build: &'a mut Build,
        files: &'a mut Files,
        directory: &Path,
        variables: Variables,
    ) -> Self {
        Self { build, files, directory: directory.to_owned(), variables, scripts_read: 0 }
    }

    /// Adds the commands that are admitted, and that run whenever the script succeeds.
    pub(super) fn run(&mut self, script: &str) {
        let Some(statements) = shell::statements(script) else {
            return self.build.leave_out(script, false);
        };
        let mut is_lost = false;
        for (position, commands) in statements.iter().enumerate() {
            // The last statement is the script's result, so all of its commands must succeed.
            let may_fail = position + 1 < statements.len();
            let mut is_conditional = is_lost;
            for command in commands {
                if is_conditional || self.command(command).is_none() {
                    self.build.leave_out(command.text, command.is_simple && !is_conditional);
                    is_lost |= command.steers;
                    is_conditional |= is_lost || may_fail || command.is_test;
                }
            }
        }
    }

    /// The build's context stands for a directory to which nothing is copied.
    fn place(&self) -> Place<'_> {
        let found = self.files.directory(&self.directory);
        let outside = found.unwrap_or(self.build.context.clone());
        Place { files: self.files, inside: &self.directory, outside, build: None }
    }

    /// It is `None` if the command is left out.
    fn command(&mut self, command: &Command<'_>) -> Option<()> {
        command.is_simple.then_some(())?;
        let words = split(&command.words.join(" "), &self.variables, Dialect::Shell)?;
        let words = Vec::from_iter(words.iter().map(String::as_str));
        let mut own = Variables::new();
        for (name, value) in command.assignments.iter().filter(|it| !has(REPLACED, it.0)) {
            own.insert((*name).to_owned(), expand(value, &self.variables, Dialect::Shell)?);
        }
        match words[..] {
            _ if words.concat().contains(MARK) => return None,
            [] | ["export"] => self.variables.extend(own),
            ["cd", to] if !to.starts_with(['~', '-']) => {
                let to = normal(&self.directory.join(to));
                self.files.directory(&to).filter(|it| it.is_dir())?;
                self.directory = to;
            }
            ["." | "source", file] if file.ends_with("bin/activate") => {}
            ["set" | "true", ..] | ["go", "mod", "download" | "verify"] | [_, "-m", "venv", ..] => {
            }
            ["mkdir", "-p", ref paths @ ..] | ["mkdir", ref paths @ ..] => self.mkdir(paths)?,
            _ => {
                own.iter().all(|it| tools::admits_variable(it.0, it.1)).then_some(())?;
                let outer = self.variables.clone();
                self.variables.extend(own);
                let result = self.named_script(&words).or_else(|| self.tool(&words));
                self.variables = outer;
                result?;
            }
        }
        Some(())
    }

    /// A directory of the project is made in the copy. Any other exists only for the workers.
    fn mkdir(&mut self, paths: &[&str]) -> Option<()> {
        paths.iter().all(|it| !it.starts_with(['-', '~'])).then_some(())?;
        for path in paths {
            let inside = normal(&self.directory.join(path));
            let context = self.build.context.clone();
            let found = self.files.find(&inside).filter(|it| !it.exists());
            if let Some(own) = found.as_ref().and_then(|it| it.strip_prefix(&context).ok()) {
                let line = format!("mkdir -p ./{}", quote(&own.to_string_lossy()));
                let program = "mkdir";
                let role = Role::Other;
                let writes = Writes::Results;
                self.build.push(Step { directory: context, line, program, role, writes });
            }
            self.files.made.push(inside);
        }
        Some(())
    }

    /// The nearest `package.json`.
    fn package(&self) -> Value {
        let directory = self.place().outside;
        let mut parents =
            directory.ancestors().take_while(|it| it.starts_with(&self.build.context));
        let text = parents.find_map(|it| super::read(&it.join("package.json")).ok());
        text.and_then(|it| serde_json::from_str(&it).ok()).unwrap_or_default()
    }

    /// A script of `package.json` can do anything, so its commands are checked like all others.
    fn named_script(&mut self, words: &[&str]) -> Option<()> {
        let mut plain = words.to_vec();
        plain.retain(|it| !has("--if-present --silent -s", it));
        let name = match plain[..] {
            ["npm" | "yarn" | "pnpm", "run" | "run-script", name] => name,
            ["yarn" | "pnpm", name] if name != "install" => name,
            _ => return None,
        };
        if self.package()["scripts"][name].is_null() {
            return words.contains(&"--if-present").then_some(());
        }
        self.scripts(&[&format!("pre{name}"), name, &format!("post{name}")])
    }

    fn scripts(&mut self, names: &[&str]) -> Option<()> {
        let package = self.package();
        for script in names.iter().filter_map(|it| package["scripts"][it].as_str()) {
            self.scripts_read = Some(self.scripts_read + 1).filter(|it| *it <= MAX_SCRIPTS)?;
            let outer = (self.directory.clone(), self.variables.clone());
            self.run(script);
            (self.directory, self.variables) = outer;
        }
        Some(())
    }

    fn tool(&mut self, words: &[&str]) -> Option<()> {
        let place = self.place();
        let context = &self.build.context;
        let directory = Some(place.outside.clone()).filter(|it| it.starts_with(context))?;
        let Call { tool, program, line, arguments } = tools::admit(words, &directory, context)?;
        let mut line = vec![line.to_owned()];
        let mut writes = tool.writes;
        let mut output = None;
        let mut values = arguments.iter().filter_map(|it| it.1.as_deref());
        if tool.role == Role::Pip && values.all(|it| has("pip setuptools wheel", it)) {
            return Some(());
        }
        for (option, value) in &arguments {
            if let (Role::Go, Some("-o"), Some(path)) = (tool.role, option.as_deref(), value) {
                let inside = normal(&self.directory.join(path));
                let name = inside.file_name().filter(|_| !path.ends_with(['/', '.']));
                let file = format!("bin/{}", name.unwrap_or_default().display());
                line.push(format!("-o \"$prefix\"/{}", quote(&file)));
                writes = Writes::Nothing;
                output = Some((inside, self.build.prefix.join(file)));
                continue;
            }
            for word in option.iter().chain(value) {
                let word = tools::confined(word, &place, context)?;
                let path = directory.join(word.split('[').next()?);
                if tool.role == Role::Pip && (word.contains("file:") || builds_in_place(&path)) {
                    writes = Writes::Temporary;
                }
                // npm would run the scripts of a local package.
                let is_npm = program == "npm" && option.is_none();
                line.push((!is_npm || !path.is_dir()).then(|| quote(&word))?);
            }
        }
        // Without a package, `npm install --global` would install the project and run its scripts.
        (tool.role != Role::Programs
            || arguments.iter().any(|it| it.0.is_none())
            || program == "go")
            .then_some(())?;
        line.extend(tool.suffix.clone());
        let runs_hooks = tool.role == Role::NodePackages && !words.contains(&"--ignore-scripts");
        if program == "pnpm" && !context.join("pnpm-workspace.yaml").exists() {
            line.push("--ignore-workspace".to_owned());
        }
        if runs_hooks && self.has_own_hooks() {
            let is_berry = program == "yarn" && context.join(".yarnrc.yml").exists();
            line.push(if is_berry { "--mode=skip-build" } else { "--ignore-scripts" }.to_owned());
            self.build.skips_hooks = true;
        }
        let line = self.with_variables(&line.join(" "));
        self.build.push(Step { directory, line, program, role: tool.role, writes });
        output.iter().for_each(|(inside, outside)| self.files.add(inside, &normal(outside)));
        if runs_hooks { self.scripts(&Vec::from_iter(HOOKS.split(' '))) } else { Some(()) }
    }

    /// Whether an install may run scripts of the project itself, and not only of its dependencies.
    fn has_own_hooks(&self) -> bool {
        let package = self.package();
        let lists = ["dependencies", "devDependencies", "optionalDependencies"];
        let all = lists.iter().filter_map(|it| package[it].as_object()).flatten();
        let is_local = |it: &str| ["file:", "link:", "."].iter().any(|start| it.starts_with(start));
        HOOKS.split(' ').any(|it| !package["scripts"][it].is_null())
            || !package["workspaces"].is_null()
            || self.build.context.join("pnpm-workspace.yaml").exists()
            || all.filter_map(|it| it.1.as_str()).any(is_local)
    }

    /// A line can have several commands, so a subshell exports the variables to all of them.
    fn with_variables(&mut self, line: &str) -> String {
        let mut text = String::new();
        for (name, value) in self.variables.iter().filter(|it| !has(REPLACED, it.0)) {
            match tools::admits_variable(name, value) {
                _ if value.is_empty() => {}
                true => text += &format!(" {name}={}", quote(value)),
                false => _ = self.build.withheld.insert(name.clone()),
            }
        }
        if text.is_empty() { line.to_owned() } else { format!("(export{text}; {line})") }
    }
}

/// Whether pip may build a local package for this argument, which leaves files next to its sources.
fn builds_in_place(path: &Path) -> bool {
    let is_published = |line: &str| {
        let line = line.split('#').next().unwrap_or_default().trim();
        line.starts_with("--hash") || !line.starts_with(['-', '.']) && !line.contains(['/', ':'])
    };
    path.is_dir()
        || path.to_string_lossy().contains('*')
        || path.exists() && !super::read(path).is_ok_and(|it| it.lines().all(is_published))
}
