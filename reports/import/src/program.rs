//! Makes the command of a container run in the checkout.

use super::build::Build;
use super::compose::{Service, boolean};
use super::dockerfile::Image;
use super::draft::{Draft, Keys, Program, Variables, shell};
use super::files::{Place, normal};
use super::services::{Container, RUNTIMES};
use super::words::quote;
use super::{has, mounts};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// Variables of an image that describe where its own software is.
const OF_THE_IMAGE: [&str; 6] =
    ["UV_PROJECT_ENVIRONMENT", "PATH", "HOME", "VIRTUAL_ENV", "JAVA_HOME", "GOPATH"];

/// Completes the build of a program that runs in `directory`, or adds one if it has no Dockerfile.
fn finish_build(
    service: &Service,
    image: &Image,
    position: Option<usize>,
    directory: &Path,
    draft: &mut Draft,
) -> Build {
    let position = position.unwrap_or_else(|| {
        let mut sources = image.files.copied.iter().map(|it| &*it.1);
        let context = sources.find(|it| directory.starts_with(it)).unwrap_or(directory);
        let mut build = Build::new(&draft.root, &service.name, context, service.name.clone());
        if has(RUNTIMES, image.product()) && image.files.directory(&image.workdir).is_some() {
            build.add_manifests(directory);
        }
        draft.builds.push(build);
        draft.builds.len() - 1
    });
    let build = &mut draft.builds[position];
    build.has_python |= image.product() == "python";
    build.python = image.python();
    if let Some(file) = build.complete(directory, &draft.root) {
        draft.note(format!("`build` installs all packages of {}.", draft.shown(&file)));
    }
    draft.builds[position].clone()
}

/// Who gets the signal to stop, and the command without an init program, whose part Locklab plays.
fn supervised<'a>(service: &Service, image: &Image, words: &'a [String]) -> (Keys, &'a [String]) {
    let options = words[1..].iter().take_while(|it| has("-- -s -g -v -w -c --single-child", it));
    let (init, rest) = words.split_at(1 + options.count());
    let has_option = |names| init.iter().any(|it| has(names, it));
    let is_understood = rest.first().is_some_and(|it| !it.starts_with('-'));
    let (supervisor, words) = match init[0].rsplit('/').next().filter(|_| is_understood) {
        Some("tini") if has_option("-g") || image.env.contains_key("TINI_KILL_PROCESS_GROUP") => {
            (None, rest)
        }
        Some("dumb-init") if !has_option("-c --single-child") => (None, rest),
        Some("tini" | "dumb-init") => (Some("docker-init"), rest),
        _ if boolean(&service.keys["init"]) == Some(true) => (Some("docker-init"), words),
        _ => (Some("docker"), words),
    };
    let keys = [("supervisor", supervisor), ("stop_signal", image.stop_signal.as_deref())];
    (keys.into_iter().filter_map(|(key, it)| Some((key, it?.into()))).collect(), words)
}

/// The container must be runnable.
pub(super) fn translate(container: &Container<'_>, draft: &mut Draft) -> Program {
    let Container { service, image, env_files, .. } = container;
    let name = &service.name;
    let words = container.words();
    let found = image.files.directory(&image.workdir);
    let outside = found.or(service.build().map(|it| it.context)).unwrap_or(draft.root.clone());
    let build = finish_build(service, image, container.build, &outside, draft);
    let place = Place { files: &image.files, inside: &image.workdir, outside, build: Some(&build) };
    let mut path = Vec::from_iter(build.path());
    let mut env = variables(image, &place, &mut path);
    env.extend(build.variables(&place.outside));
    if let Some(python) = image.python() {
        draft.note(format!(
            "`build` uses python3 unless this machine has {python}. If you install that later, delete `.locklab`."
        ));
    } else if has(RUNTIMES, image.product()) {
        draft.note(format!(
            "The tools of this machine take the place of {}, whatever their version.",
            image.base
        ));
    }
    let mut health_check = image.health_check.clone();
    if !health_check.command.is_empty() {
        health_check.command = command(&health_check.command, &place);
    }
    let (keys, words) = supervised(service, image, &words);
    let mut command = without_reloading(command(words, &place), name, draft);
    if let [shell, flag, script] = &mut command[..]
        && (has("sh ash", shell) && flag == "-c")
        && (image.base.contains("alpine") || image.product() == "busybox")
    {
        *shell = "sh".to_owned();
        *script = super::shell::with_exec(script).unwrap_or(script.clone());
    }
    // `${UID}:${GID}` leaves only the colon.
    let user = image.user.as_deref().map(|it| it.trim_end_matches(':'));
    Program {
        name: name.clone(),
        command,
        directory: build.moved(&place.outside),
        path: path.iter().map(|it| build.moved(it)).collect(),
        mounts: mounts::of(service, &image.files, &build, draft),
        user: user.filter(|it| !it.is_empty() && !it.starts_with(':')).map(str::to_owned),
        env_files: env_files.clone(),
        env,
        health_check,
        keys,
    }
}

/// The variables of a container, with the paths of the checkout. The project's part of `PATH` goes to `path`.
fn variables(image: &Image, place: &Place<'_>, path: &mut Vec<PathBuf>) -> Variables {
    let mut env = image.env.clone();
    let own =
        env.get("PATH").into_iter().flat_map(|it| it.split(':')).filter(|it| it.starts_with('/'));
    path.extend(own.filter_map(|it| image.files.find(Path::new(it))));
    env.retain(|key, _| !OF_THE_IMAGE.contains(&key.as_str()));
    for value in env.values_mut().filter(|it| it.starts_with('/')) {
        // Other text can begin with a slash too, such as the path of a URL.
        let is_file = |it: &str| {
            image
                .files
                .find(Path::new(it))
                .is_some_and(|it| it.ancestors().take(2).any(Path::exists))
        };
        let is_project = |it: &str| it != "/" && image.workdir != Path::new("/") && is_file(it);
        *value = Vec::from_iter(
            value.split(':').map(|it| if is_project(it) { place.word(it) } else { it.to_owned() }),
        )
        .join(":");
    }
    env
}

/// The command of a container, as it runs in the checkout.
fn command(words: &[String], place: &Place<'_>) -> Vec<String> {
    let mut command = vec![place.program(&words[0])];
    for (before, word) in words.iter().zip(&words[1..]) {
        command.push(if before == "-c" && word.contains(' ') {
            place.script(word)
        } else {
            place.word(word)
        });
    }
    // A Dockerfile can make a script executable.
    let unmoved = Place { build: None, outside: place.outside.clone(), ..*place };
    let file = normal(&place.outside.join(unmoved.program(&words[0])));
    if command[0].contains('/')
        && file.metadata().is_ok_and(|it| it.permissions().mode() & 0o100 == 0)
    {
        let text = super::read(&file).unwrap_or_default();
        let interpreter = text.lines().next().and_then(|it| it.strip_prefix("#!"));
        command.splice(0..0, interpreter.unwrap_or_default().split_whitespace().map(str::to_owned));
    }
    let has_pattern =
        command.iter().any(|it| it.contains('*') && !words.contains(it) && !it.contains(' '));
    match has_pattern {
        true => {
            shell(&format!("exec {}", Vec::from_iter(command.iter().map(|it| quote(it))).join(" ")))
        }
        false => command,
    }
}

/// A development server that polls its source files makes every simulated second expensive.
fn without_reloading(command: Vec<String>, name: &str, draft: &mut Draft) -> Vec<String> {
    let mut new = command.clone();
    if !command.iter().any(|it| it.contains("--reload-") || it.contains("--noreload")) {
        new.retain(|it| it != "--reload");
        for word in &mut new {
            *word = word
                .replace(" --reload", "")
                .replace(".py runserver ", ".py runserver --noreload ");
        }
        let django = new
            .iter()
            .position(|it| it == "runserver")
            .filter(|_| new.concat().contains("manage.py"));
        django.into_iter().for_each(|at| new.insert(at + 1, "--noreload".to_owned()));
    }
    if new != command {
        draft.note(format!(
            "{name} does not reload changed files, because watching them would slow the test."
        ));
    }
    new
}
