//! Turns each service of a Compose file into a server, a worker or a step of the setup.

use super::build::Build;
use super::compose::{self, Project, Service, Volume, boolean, text};
use super::dockerfile::{self, Image, Request};
use super::draft::{Draft, EnvFile, Keys, Program, Variables, shell};
use super::files::{Place, normal};
use super::schedule::schedule;
use super::words::quote;
use super::{has, mounts, servers};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// Images with no program of their own, whose commands can run on this machine.
const RUNTIMES: &str =
    "python node golang ruby php rust openjdk eclipse-temurin amazoncorretto maven gradle bun deno";
const SYSTEMS: &str = "alpine busybox debian ubuntu bash curl scratch";

/// Variables of an image that describe where its own software is.
const OF_THE_IMAGE: [&str; 6] =
    ["UV_PROJECT_ENVIRONMENT", "PATH", "HOME", "VIRTUAL_ENV", "JAVA_HOME", "GOPATH"];

/// An image that the project builds, and the position of its build in the draft.
type Built = (Request, Image, usize);

fn is_in(names: &str, image: &Image) -> bool {
    has(names, image.product())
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
        configure(&mut image, service, draft)?;
        let env_files = service.env_files(draft)?;
        let of_files = add_variables(&mut image, (project, service), &env_files, draft)?;
        if let Some(config) = servers::config(&image) {
            image.env.extend(of_files);
            let mut server = servers::of_image(config, hosts, (service, image), draft);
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
        let mut build =
            Build::new(&draft.root, &service.name, &request.context, draft.shown(&request.file));
        let image = dockerfile::read(&request, &mut build, draft)?;
        built.push((request.clone(), image, draft.builds.len()));
        draft.builds.push(build);
    }
    Ok(built.iter().find(|it| it.0 == request).map(|it| (it.1.clone(), Some(it.2))))
}

/// Applies the keys of a service that override its image.
fn configure(image: &mut Image, service: &Service, draft: &mut Draft) -> Result<(), String> {
    if let Some(entrypoint) = service.words("entrypoint", draft)? {
        (image.entrypoint, image.command) = (entrypoint, Vec::new());
    }
    image.command = service.words("command", draft)?.unwrap_or(image.command.clone());
    let stated = |key| service.text(key).filter(|it| !it.is_empty());
    stated("working_dir").iter().for_each(|it| image.workdir = normal(Path::new(it)));
    image.user = stated("user").or(image.user.take());
    image.stop_signal = stated("stop_signal").or(image.stop_signal.take());
    for (volume, target) in service.volumes() {
        match volume {
            Volume::Project(source) if source.exists() => image.files.mount(&target, &source),
            _ => {}
        }
    }
    Ok(())
}

/// Adds a service's `environment` to its image. Returns the variables that come from its files instead.
fn add_variables(
    image: &mut Image,
    (project, service): (&Project, &Service),
    files: &[EnvFile],
    draft: &mut Draft,
) -> Result<Variables, String> {
    let (name, stated) = (&service.name, &service.keys["environment"]);
    let mut env = compose::variables(stated);
    let mut of_files = project.scope.read(files, &mut env, draft)?;
    image.env.retain(|key, _| !of_files.contains_key(key) && stated.get(key).is_none());
    for (key, _) in compose::entries(stated).filter(|it| it.1.is_null()) {
        draft.note(match of_files.contains_key(key) {
            true => format!("{name} gets {key} from its `env_file`, although Compose would take it from your shell."),
            false => format!("`.env` does not set {key}, so {name} does not get it. Pass it with `--env`."),
        });
    }
    of_files.retain(|key, _| !env.contains_key(key));
    image.env.extend(env);
    Ok(of_files)
}

/// Completes the build of a program that runs in `directory`, or adds one if it has no Dockerfile.
fn finish_build(
    service: &Service,
    image: &Image,
    (position, directory): (Option<usize>, &Path),
    draft: &mut Draft,
) -> Build {
    let position = position.unwrap_or_else(|| {
        let mut sources = image.files.copied.iter().map(|it| &*it.1);
        let context = sources.find(|it| directory.starts_with(it)).unwrap_or(directory);
        let mut build = Build::new(&draft.root, &service.name, context, service.name.clone());
        if is_in(RUNTIMES, image) && image.files.directory(&image.workdir).is_some() {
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

fn program(
    service: &Service,
    image: &Image,
    (build, env_files): (Option<usize>, Vec<EnvFile>),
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
    let outside = found.or(service.build().map(|it| it.context)).unwrap_or(draft.root.clone());
    let build = finish_build(service, image, (build, &outside), draft);
    let place = Place { files: &image.files, inside: &image.workdir, outside, build: Some(&build) };
    let mut path = Vec::from_iter(build.path());
    let mut env = variables(image, &place, &mut path);
    env.extend(build.variables(&place.outside));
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
    let (keys, words) = supervised(service, image, &words);
    let mut command = without_reloading(command(words, &place), name, draft);
    if let [shell, flag, script] = &mut command[..]
        && (has("sh ash", shell) && flag == "-c")
        && (image.base.contains("alpine") || image.product() == "busybox")
    {
        (*shell, *script) =
            ("sh".to_owned(), super::shell::with_exec(script).unwrap_or(script.clone()));
    }
    // `${UID}:${GID}` leaves only the colon.
    let user = image.user.as_deref().map(|it| it.trim_end_matches(':'));
    Some(Program {
        name: name.clone(),
        command,
        directory: build.moved(&place.outside),
        path: path.iter().map(|it| build.moved(it)).collect(),
        mounts: mounts::of(service, &image.files, &build, draft),
        user: user.filter(|it| !it.is_empty() && !it.starts_with(':')).map(str::to_owned),
        env_files,
        env,
        keys,
    })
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
