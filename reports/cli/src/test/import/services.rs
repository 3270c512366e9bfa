//! Turns each service of a Compose file into a server, a worker or a step of the setup.

use super::build::{Build, quote};
use super::compose::{Project, Service, text};
use super::dockerfile::{self, Image, Request};
use super::draft::{Draft, Program, Variables, shell};
use super::files::{Place, normal};
use super::servers;
use locklab_scenarios::real::application_test::read_env_file;
use locklab_scenarios::sim::text::parse_duration;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// Images with no program of their own, whose commands can run on this machine.
const RUNTIMES: &str =
    "python node golang ruby php rust openjdk eclipse-temurin amazoncorretto maven gradle bun deno";
const SYSTEMS: &str = "alpine busybox debian ubuntu bash curl scratch";

/// A service with one of these words in its name runs once, unless it always restarts.
const ONE_SHOT: [&str; 9] = [
    "migrate",
    "migration",
    "migrations",
    "migrator",
    "seed",
    "seeder",
    "init",
    "setup",
    "createdb",
];

/// Variables of an image that describe where its own software is.
const OF_THE_IMAGE: [&str; 5] = ["PATH", "HOME", "VIRTUAL_ENV", "JAVA_HOME", "GOPATH"];

/// An image that the project builds, and the position of its build in the draft.
type Built = (Request, Image, usize);

fn is_in(names: &str, image: &Image) -> bool {
    names.split(' ').any(|name| name == image.product())
}

pub(super) fn translate(project: &Project, draft: &mut Draft) -> Result<(), String> {
    let (mut built, mut programs) = (Vec::new(), Vec::new());
    for service in &project.services {
        let (name, hosts) = (&service.name, project.hosts(service));
        let count = text(&service.keys["deploy"]["replicas"]).or(service.text("scale"));
        let count = count.map_or(Ok(1), |it| it.parse::<u32>());
        let count = count.map_err(|_| {
            format!("the number of replicas of the service `{name}` is not a number")
        })?;
        if count == 0 || !project.selects(service) {
            let why = if count == 0 {
                "it has no replicas"
            } else {
                "`COMPOSE_PROFILES` in `.env` does not select it"
            };
            draft.note(format!("{name} is left out, because {why}."));
            continue;
        }
        let Some((mut image, build)) = image(project, service, &mut built, draft)? else {
            continue;
        };
        let env_files = configure(&mut image, service, draft)?;
        if let Some(config) = servers::config(&image) {
            for file in &env_files {
                image.env.extend(read_env_file(file)?);
            }
            image.env.extend(service.env.clone());
            let mut server = servers::of_image(config, hosts, &image, draft);
            server.published = service.moved_port();
            // Of two alike, the first keeps the usual host name.
            let position =
                if server.hosts.contains(&server.config) { 0 } else { draft.servers.len() };
            draft.servers.insert(position, server);
            build.into_iter().for_each(|it| draft.builds[it] = Build::default());
        } else if let Some(mut program) = program(service, &image, (build, env_files), draft) {
            program.keys.extend((count > 1).then(|| ("count", count.into())));
            program.keys.extend((hosts.len() > 1).then(|| ("hosts", hosts[1..].to_vec().into())));
            programs.push((service, program));
        }
    }
    for (request, _, build) in &built {
        let (file, skipped) = (
            draft.shown(&request.file),
            Vec::from_iter(draft.builds[*build].skipped.iter().cloned()).join("`, `"),
        );
        if !skipped.is_empty() {
            draft.note(format!("`build` leaves out the commands of {file} that run `{skipped}`."));
        }
    }
    schedule(project, programs, draft);
    Ok(())
}

/// The image of a service, and the position of its build. It is `None` if the Dockerfile is missing.
fn image(
    project: &Project,
    service: &Service,
    built: &mut Vec<Built>,
    draft: &mut Draft,
) -> Result<Option<(Image, Option<usize>)>, String> {
    let name = service.text("image");
    let alike = project.services.iter().filter(|it| name.is_some() && it.text("image") == name);
    let Some(request) = [service].into_iter().chain(alike).find_map(Service::build) else {
        let name =
            name.ok_or(format!("the service `{}` has neither `image` nor `build`", service.name))?;
        return Ok(Some((Image::published(&name), None)));
    };
    if request.inline.is_none() && !request.file.is_file() {
        draft.note(format!(
            "{} is left out, because {} does not exist.",
            service.name,
            draft.shown(&request.file)
        ));
        return Ok(None);
    }
    if !built.iter().any(|it| it.0 == request) {
        let mut build = Build::new(&draft.root, &service.name);
        let image = dockerfile::read(&request, &mut build)?;
        built.push((request.clone(), image, draft.builds.len()));
        draft.builds.push(build);
    }
    Ok(built.iter().find(|it| it.0 == request).map(|it| (it.1.clone(), Some(it.2))))
}

/// Applies the keys of a service that override its image. Returns its files of variables.
fn configure(
    image: &mut Image,
    service: &Service,
    draft: &mut Draft,
) -> Result<Vec<PathBuf>, String> {
    if let Some(entrypoint) = service.words("entrypoint")? {
        (image.entrypoint, image.command) = (entrypoint, Vec::new());
    }
    image.command = service.words("command")?.unwrap_or(image.command.clone());
    service.text("working_dir").iter().for_each(|it| image.workdir = normal(Path::new(it)));
    let mut volumes = service.volumes();
    volumes.sort_by_key(|(_, target)| target.components().count());
    for (source, target) in volumes {
        source.iter().for_each(|source| image.files.mount(&target, source));
    }
    let mut files = Vec::new();
    for (file, is_required) in service.env_files() {
        match draft.env_file(&file) {
            Some(file) => {
                read_env_file(&file)?.keys().for_each(|key| _ = image.env.remove(key));
                files.push(file);
            }
            None if is_required => draft.note(format!(
                "{} does not exist, so its variables are missing.",
                draft.shown(&file)
            )),
            None => {}
        }
    }
    Ok(files)
}

fn program(
    service: &Service,
    image: &Image,
    (build, env_files): (Option<usize>, Vec<PathBuf>),
    draft: &mut Draft,
) -> Option<Program> {
    let (name, words) = (&service.name, [&image.entrypoint[..], &image.command].concat());
    let is_client = servers::of_product(image).is_some();
    let is_runnable =
        build.is_some() || is_in(RUNTIMES, image) || is_in(SYSTEMS, image) || is_client;
    if !is_runnable || words.is_empty() || words[0].starts_with('-') || image.product() == "nginx" {
        draft.note(format!(
            "{name} is left out, because it runs the program of {}. If a worker calls it over HTTP, add an `[[endpoint]]` with its name.",
            image.base
        ));
        return None;
    }
    let found = image.files.directory(&image.workdir);
    let outside =
        found.clone().or(service.build().map(|it| it.context)).unwrap_or(draft.root.clone());
    let place = Place { files: &image.files, inside: &image.workdir, outside };
    let build = build.or_else(|| {
        let mut build = Build::new(&draft.root, name);
        found.iter().filter(|_| is_in(RUNTIMES, image)).for_each(|it| build.add_manifests(it));
        draft.builds.push(build);
        draft.builds.len().checked_sub(1)
    });
    let build = &mut draft.builds[build?];
    build.has_python |= image.product() == "python";
    build.python = image.python();
    let added = build.complete(&place.outside, &draft.root);
    let mut path = Vec::from_iter(build.path());
    if let Some(file) = added {
        draft.note(format!("`build` installs all packages of {}.", draft.shown(&file)));
    }
    let env = variables(service, image, &place, &mut path);
    if let Some(python) = image.python() {
        draft.note(format!(
            "`build` uses python3 unless this machine has {python}. If you install that later, delete `.locklab`."
        ));
    } else if is_in(RUNTIMES, image) {
        draft.note(format!(
            "The tools of this machine take the place of {}, whatever their version.",
            image.base
        ));
    }
    for (volume, target) in
        service.volumes().iter().filter_map(|(it, target)| Some((it.as_ref().err()?, target)))
    {
        if !target.ends_with("node_modules") {
            draft.note(format!("The volume {volume} is not mounted. Workers share only the directory `$SHARED_DIR`."));
        }
    }
    let command = without_reloading(command(&words, &place, draft), name, draft);
    Some(Program {
        name: name.clone(),
        command,
        directory: place.outside,
        path,
        env_files,
        env,
        keys: Vec::new(),
    })
}

/// The variables of a container, with the paths of the checkout. The project's part of `PATH` goes to `path`.
fn variables(
    service: &Service,
    image: &Image,
    place: &Place<'_>,
    path: &mut Vec<PathBuf>,
) -> Variables {
    let mut env = image.env.clone();
    env.extend(service.env.clone());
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
fn command(words: &[String], place: &Place<'_>, draft: &mut Draft) -> Vec<String> {
    let name = |word: &str| word.rsplit('/').next().unwrap_or_default().to_owned();
    // These only pass signals on, and collect orphans.
    let is_init = ["tini", "dumb-init"].contains(&&*name(&words[0])) && words.len() > 2;
    let words = &words[if is_init { 1 + usize::from(words[1] == "--") } else { 0 }..];
    let mut command = vec![place.program(&words[0])];
    for (before, word) in words.iter().zip(&words[1..]) {
        command.push(if before == "-c" && word.contains(' ') {
            place.script(word)
        } else {
            place.word(word)
        });
    }
    let files = Vec::from_iter(command.iter().take(2).map(|it| normal(&place.outside.join(it))));
    for (position, file) in files.iter().enumerate().filter(|it| it.1.is_file()) {
        let text = super::read(file).unwrap_or_default();
        let Some(interpreter) = text.lines().next().and_then(|it| it.strip_prefix("#!")) else {
            continue;
        };
        let inside = format!("{}/", place.inside.display());
        if place.inside != Path::new("/") && text.contains(&inside) {
            draft.note(format!(
                "{} mentions {inside}, which exists only in the container.",
                draft.shown(file)
            ));
        }
        // A Dockerfile can make a script executable.
        let is_executable = file.metadata().is_ok_and(|it| it.permissions().mode() & 0o100 != 0);
        if position == 0 && command[0].contains('/') && !is_executable {
            command.splice(0..0, interpreter.split_whitespace().map(str::to_owned));
        }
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

/// Puts the programs that run once into the setup, after those on which they depend. The others are workers.
fn schedule(project: &Project, mut programs: Vec<(&Service, Program)>, draft: &mut Draft) {
    let restart = |service: &Service| {
        service.text("restart").or(text(&service.keys["deploy"]["restart_policy"]["condition"]))
    };
    let is_service = |service: &Service| {
        restart(service).is_some_and(|it| ["always", "unless-stopped", "any"].contains(&&*it))
    };
    let is_awaited = |service: &Service| {
        let mut all = project.services.iter().flat_map(Service::dependencies);
        all.any(|(name, it)| {
            *name == service.name && it["condition"] == "service_completed_successfully"
        })
    };
    let runs_once = |service: &Service| {
        is_awaited(service)
            || !is_service(service)
                && service.name.split(['-', '_', '.']).any(|it| ONE_SHOT.contains(&it))
    };
    while let Some(position) = programs.iter().position(|(service, _)| {
        runs_once(service)
            && service.dependencies().all(|(name, _)| programs.iter().all(|it| it.0.name != *name))
    }) {
        let (service, mut step) = programs.remove(position);
        draft.note(format!("{} runs once, before the workers and without faults.", service.name));
        step.keys.clear();
        draft.setup.push(step);
    }
    for (service, mut worker) in programs {
        match restart(service).as_deref() {
            _ if is_service(service) => {}
            Some("no" | "none" | "false") => worker.keys.push(("restart", "never".into())),
            stated => {
                worker.keys.push(("restart", "on-failure".into()));
                if stated.is_none() {
                    draft.note(r#"A service without `restart` is restarted when it fails. Set `restart = "always"` to test rolling deploys too."#);
                }
            }
        }
        if runs_once(service) {
            draft.note(format!(
                "{} needs a worker, so it starts with the workers, but gets no faults.",
                service.name
            ));
            worker.keys.push(("reliable", true.into()));
        }
        // Compose waits for 10 s, which is less than Locklab's default.
        let grace = service.text("stop_grace_period").unwrap_or("10s".to_owned());
        match parse_duration(&grace) {
            Ok(time) if time.as_millis() >= 100 => worker.keys.push(("grace", grace.into())),
            _ => draft.note(format!("`stop_grace_period` of {} is not translated.", service.name)),
        }
        draft.workers.push(worker);
    }
}
