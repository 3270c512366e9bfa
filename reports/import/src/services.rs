//! Turns each service of a Compose file into a server, a worker or a step of the setup.

use super::build::Build;
use super::compose::{self, Project, Service, Volume, list, text};
use super::dockerfile::{self, Image, Request};
use super::draft::{Draft, EnvFile, Program, Variables};
use super::error::Error;
use super::files::normal;
use super::schedule::schedule;
use super::{dropped, has, program, recognition, servers, start_order};
use std::path::Path;

/// Images with no program of their own, whose commands can run on this machine.
pub(super) const RUNTIMES: &str =
    "python node golang ruby php rust openjdk eclipse-temurin amazoncorretto maven gradle bun deno";
const SYSTEMS: &str = "alpine busybox debian ubuntu bash curl scratch";

/// An image that the project builds, and the position of its build in the draft.
type Built = (Request, Image, usize);

/// A service, with all its keys applied to its image.
pub(super) struct Container<'a> {
    pub(super) service: &'a Service,
    pub(super) hosts: Vec<String>,
    pub(super) image: Image,
    /// The position of its build in the draft.
    pub(super) build: Option<usize>,
    pub(super) env_files: Vec<EnvFile>,
    /// The variables that come from those files.
    pub(super) of_files: Variables,
    count: u32,
}

impl Container<'_> {
    pub(super) fn words(&self) -> Vec<String> {
        [&self.image.entrypoint[..], &self.image.command].concat()
    }

    /// Whether its command can run on this machine.
    pub(super) fn is_runnable(&self) -> bool {
        let product = self.image.product();
        let has_tools = self.build.is_some()
            || has(RUNTIMES, product)
            || has(SYSTEMS, product)
            || servers::of_product(&self.image).is_some();
        let has_program = self.words().first().is_some_and(|it| !it.starts_with('-'));
        has_tools && has_program && product != "nginx"
    }

    fn only_holds_volumes(&self, project: &Project) -> bool {
        let sources = project.services.iter().flat_map(|it| list(&it.keys["volumes_from"]));
        let mut sources = sources.filter_map(|it| it.as_str()?.split(':').next());
        let is_idle =
            self.words().first().is_some_and(|it| has("true /bin/true echo /bin/echo", it));
        is_idle
            && (servers::of_product(&self.image).is_some()
                || sources.any(|it| it == self.service.name))
    }
}

pub(super) fn translate(project: &Project, draft: &mut Draft) -> Result<(), Error> {
    let mut built = Vec::new();
    let mut containers = Vec::new();
    for service in &project.services {
        containers.extend(container(project, service, &mut built, draft)?);
    }
    let addresses =
        Vec::from_iter(containers.iter().flat_map(|it| recognition::addresses(it, draft)));
    let mut programs = Vec::new();
    for container in containers {
        let service = container.service;
        if let Some(config) = recognition::server(&container, &addresses, draft) {
            add_server(project, container, config, draft);
        } else if container.only_holds_volumes(project) {
            draft.note(format!("{} is left out, because it only holds volumes.", service.name));
        } else if container.is_runnable() {
            dropped::note_keys(project, service, draft);
            dropped::note_program_keys(service, draft);
            let program = program::translate(&container, draft);
            programs.push((service, with_copies(program, &container)));
        } else {
            leave_out(&container, draft);
        }
    }
    schedule(project, programs, draft);
    recognition::note_missing_hosts(project, &addresses, draft);
    Ok(())
}

/// It is `None` if Compose would not start the service.
fn container<'a>(
    project: &Project,
    service: &'a Service,
    built: &mut Vec<Built>,
    draft: &mut Draft,
) -> Result<Option<Container<'a>>, Error> {
    let name = &service.name;
    let count = text(&service.keys["deploy"]["replicas"]).or(service.text("scale"));
    let count = count.map_or(Ok(1), |it| it.parse::<u32>());
    let count = count.map_err(|_| Error::Replicas(name.clone()))?;
    if count == 0 || !project.selects(service) {
        let why = if count == 0 {
            "it has no replicas"
        } else {
            "`COMPOSE_PROFILES` in `.env` does not select it"
        };
        draft.note(format!("{name} is left out, because {why}."));
        return Ok(None);
    }
    let image = image(project, service, built, draft)?;
    let (mut image, build) = image.unwrap_or_else(|| (Image::published(""), None));
    configure(&mut image, service, draft)?;
    let env_files = service.env_files(draft)?;
    let of_files = add_variables(&mut image, project, service, &env_files, draft)?;
    let hosts = project.hosts(service);
    Ok(Some(Container { service, hosts, image, build, env_files, of_files, count }))
}

fn add_server(project: &Project, container: Container<'_>, config: String, draft: &mut Draft) {
    let Container { service, hosts, mut image, build, of_files, count, .. } = container;
    dropped::note_keys(project, service, draft);
    dropped::note_server_keys(service, count, draft);
    start_order::note_server(project, service, &image, draft);
    image.env.extend(of_files);
    let mut server = servers::of_image(config, hosts, service, image, draft);
    server.published = service.moved_port();
    // Of two alike, the first keeps the usual host name.
    let position = if server.hosts.contains(&server.config) { 0 } else { draft.servers.len() };
    draft.servers.insert(position, server);
    build.into_iter().for_each(|it| draft.builds[it] = Build::default());
}

fn with_copies(mut program: Program, Container { hosts, count, .. }: &Container<'_>) -> Program {
    program.keys.extend((*count > 1).then(|| ("count", (*count).into())));
    program.keys.extend((hosts.len() > 1).then(|| ("hosts", hosts[1..].to_vec().into())));
    program
}

/// Keeps the command and the variables of a service that cannot run here, as a comment.
fn leave_out(container: &Container<'_>, draft: &mut Draft) {
    let Container { service, image, env_files, .. } = container;
    let name = &service.name;
    // A missing Dockerfile has its own note.
    if !image.base.is_empty() {
        let may_be_own = container.build.is_none() && draft.root.join("Dockerfile").is_file();
        let offer = if may_be_own {
            "If your Dockerfile builds that image, give the service `build: .` and import again. "
        } else {
            ""
        };
        draft.note(format!(
            "{name} is left out, because it runs the program of {}. {offer}If a worker calls it over HTTP, add an `[[endpoint]]` with its name.",
            image.base
        ));
    }
    let program = Program {
        name: name.clone(),
        command: container.words(),
        directory: draft.root.clone(),
        env_files: env_files.clone(),
        env: image.env.clone(),
        ..Program::default()
    };
    if !(program.command.is_empty() && program.env.is_empty() && env_files.is_empty()) {
        draft.left_out.push(with_copies(program, container));
    }
}

/// The image of a service, and the position of its build. It is `None` if the Dockerfile is missing.
fn image(
    project: &Project,
    service: &Service,
    built: &mut Vec<Built>,
    draft: &mut Draft,
) -> Result<Option<(Image, Option<usize>)>, Error> {
    let name = service.text("image");
    let alike = project.services.iter().filter(|it| name.is_some() && it.text("image") == name);
    let Some(request) = [service].into_iter().chain(alike).find_map(Service::build) else {
        let name = name.ok_or(Error::NoImage(service.name.clone()))?;
        return Ok(Some((Image::published(&name), None)));
    };
    if request.inline.is_none() && !request.file.is_file() {
        draft.note(format!(
            "{} cannot be built, because {} does not exist.",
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
fn configure(image: &mut Image, service: &Service, draft: &mut Draft) -> Result<(), Error> {
    if let Some(entrypoint) = service.words("entrypoint", draft)? {
        image.entrypoint = entrypoint;
        image.command = Vec::new();
    }
    image.command = service.words("command", draft)?.unwrap_or(image.command.clone());
    let stated = |key| service.text(key).filter(|it| !it.is_empty());
    stated("working_dir").iter().for_each(|it| image.workdir = normal(Path::new(it)));
    image.user = stated("user").or(image.user.take());
    image.stop_signal = stated("stop_signal").or(image.stop_signal.take());
    image.health_check.configure(service);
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
    project: &Project,
    service: &Service,
    files: &[EnvFile],
    draft: &mut Draft,
) -> Result<Variables, Error> {
    let name = &service.name;
    let stated = &service.keys["environment"];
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
