//! An imported project agrees with `docker-compose config`, and its workers live as in their containers.

use super::projects::{app, project};
use super::{Project, is_installed, skip};
use serde_json::{Value, json};
use std::process::Command;

/// Prints the arguments and the variables of a worker, and compares them with the file `$0`.
const COMPARE: &str =
    r#"{ printf '%s\n' "$@"; env | grep ^T_ | LC_ALL=C sort -t = -k 1,1; } | diff "$0" -"#;

/// The services as Compose reads them. This command needs no daemon.
fn oracle(project: &Project) -> Option<Value> {
    let directory = project.0.path().join("shop").canonicalize().unwrap();
    let mut command = Command::new("docker-compose");
    command.args(["config", "--format", "json"]).current_dir(&directory).env_clear();
    command.env("PATH", std::env::var("PATH").unwrap()).env("PWD", &directory);
    let output = command.env("HOME", project.0.path()).output();
    let output =
        output.inspect_err(|why| skip(&format!("docker-compose cannot run: {why}"))).ok()?;
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).unwrap().replace("$$", "$");
    let text = text.replace(&format!(r#""source": "{}/"#, directory.display()), r#""source": ""#);
    Some(serde_json::from_str::<Value>(&text).unwrap()["services"].take())
}

/// Runs each worker once, as a step of the setup, and asserts that all of them succeed.
#[track_caller]
pub(super) fn run_workers(project: &Project, mut file: Value) {
    let mut steps = file["setup"].as_array().cloned().unwrap_or_default();
    steps.extend(file["worker"].as_array().unwrap().clone());
    let kept = ["name", "command", "directory", "env", "env_file", "path", "mounts", "user"];
    steps
        .iter_mut()
        .for_each(|it| it.as_object_mut().unwrap().retain(|key, _| kept.contains(&&**key)));
    steps.push(json!({ "name": "the end", "command": "false" }));
    file["setup"] = steps.into();
    file["endpoint"] = json!([{ "name": "payments" }]);
    file["invariant"] = json!([{ "name": "unused", "command": "true" }]);
    project.write("shop/app.toml", &toml::to_string(&file).unwrap());
    project.test("", 2, &[r#"failed at "the end""#]);
}

#[test]
fn workers_get_the_commands_variables_and_volumes_that_compose_gives_them() {
    for case in include_str!("compose_cases.txt").split("=== ").skip(1) {
        let mut parts = case.split("--- ");
        eprint!("{}", parts.next().unwrap());
        let project = project(&Vec::from_iter(parts.map(|it| it.split_once('\n').unwrap())));
        let Some(services) = oracle(&project) else { return };
        project.expect("test shop --new", 0, &[]);
        let mut file = app(&project);
        let shared = file["mounts"].clone();
        let workers = file["worker"].as_array_mut().unwrap();
        assert_eq!(workers.len(), services.as_object().unwrap().len());
        for (worker, (name, service)) in workers.iter_mut().zip(services.as_object().unwrap()) {
            let items = |key| service[key].as_array().into_iter().flatten();
            let count = service["scale"].as_u64().or(service["deploy"]["replicas"].as_u64());
            assert_eq!((worker["name"].as_str(), worker["count"].as_u64()), (Some(&**name), count));
            let mounts = worker.get("mounts").unwrap_or(&shared).as_object().cloned();
            let volumes =
                items("volumes").map(|it| (it["target"].as_str().unwrap(), it["source"].clone()));
            assert_eq!(json!(mounts.unwrap_or_default()), Value::from_iter(volumes));
            let words = items("entrypoint").chain(items("command"));
            let mut expected =
                String::from_iter(words.map(|it| format!("{}\n", it.as_str().unwrap())));
            let env = service["environment"].as_object().into_iter().flatten();
            expected.extend(env.filter_map(|(key, it)| Some(format!("{key}={}\n", it.as_str()?))));
            project.write(&format!("shop/{name}"), &expected);
            let compare = ["sh", "-c", COMPARE, name].map(Value::from);
            worker["command"].as_array_mut().unwrap().splice(0..0, compare);
        }
        run_workers(&project, file);
    }
}

#[test]
fn many_services_can_share_few_anchors() {
    let anchors = "x-w: &w {image: alpine, command: a}\nx-e: &e {A: 1}\nservices:\n".to_owned();
    let service = |it| format!("  w{it}: {{<<: *w, environment: *e, labels: *e, logging: *e}}\n");
    let compose = anchors + &String::from_iter((0..26).map(service));
    project(&[("compose.yaml", &compose)]).expect("test shop --new", 0, &["26 workers"]);
}

#[test]
fn input_that_grows_without_bound_is_refused_with_its_place() {
    let variables = "A=xx\n".to_owned() + &"A=${A}${A}\n".repeat(24);
    let double = |it: u32| format!("x-{0}: &a{0} [*a{it}, *a{it}]\n", it + 1);
    let aliases = "x-0: &a0 a\n".to_owned() + &String::from_iter((0..40).map(double));
    for (file, text, message) in [
        (".env", &*variables, ".env:18: the value is too long"),
        ("compose.override.yaml", &aliases, "the file is too large"),
        ("compose.override.yaml", "include: [compose.override.yaml]", "includes itself"),
        ("compose.override.yaml", "a: &a [*a]", "line 1"),
    ] {
        let project = project(&[("compose.yaml", "services: {a: {image: redis}}"), (file, text)]);
        project.expect("test shop --new", 2, &[message]);
    }
}

#[test]
fn no_value_of_a_file_of_variables_is_copied() {
    let compose = r#"
services:
  db: {image: postgres, env_file: db.env, volumes: ["./init:/docker-entrypoint-initdb.d"], command: "postgres --x=$KEY"}
  maria: {image: mariadb, environment: {MARIADB_ROOT_PASSWORD: $KEY}, volumes: ["./init:/docker-entrypoint-initdb.d"]}
  redis: {image: redis, command: "redis-server --requirepass ${KEY} --masterauth ${KEY:-x}"}
  worker:
    build: {context: ., args: [KEY]}
    command: sh -c 'work --key=$KEY'
    environment: [KEY, "URL=redis://:${KEY:?}@redis"]
"#;
    let project = project(&[
        ("compose.yaml", compose),
        (".env", "KEY=canary-1"),
        ("db.env", "POSTGRES_PASSWORD=canary-2\nOTHER=canary-3"),
        ("init/1.sh", ""),
        ("init/2.sql", ""),
        (
            "Dockerfile",
            "FROM python\nARG KEY\nENV BAKED=$KEY\nRUN pip install a && pip install -i http://$KEY@index b",
        ),
    ]);
    project.expect("test shop --new", 0, &["without `--x=${KEY}`", "without BAKED, KEY"]);
    let (text, file) = (project.read("shop/app.toml"), app(&project));
    assert!(!text.contains("canary") && text.is_ascii(), "{text}");
    assert_eq!(file["worker"][0]["env"]["BAKED"], json!({ "expand": "${KEY}" }));
    let password = json!({ "expand": "${POSTGRES_PASSWORD}", "env_file": ["db.env"] });
    assert_eq!(file["servers"][1]["password"], password);
}

#[test]
fn a_worker_has_the_paths_secrets_and_user_of_its_container() {
    let compose = r#"
services:
  redis: {image: redis, secrets: [password], command: [sh, -c, 'exec redis-server --requirepass "$$(cat /run/secrets/password)"']}
  mounted:
    image: alpine
    working_dir: /srv/shop
    user: "1234"
    volumes: ["${PWD}/src:/srv/shop", "./data:/shop-data", "~/keys:/shop-keys", "cache:/var/shop"]
    secrets: [password, {source: token, target: api}]
    command: sh -ex start.sh
  built: {build: .}
secrets: {password: {file: password.txt}, token: {environment: TOKEN}}
"#;
    let start = r#"cd /srv/shop; ls start.sh /shop-data /var/shop; [ ! -e /shop-keys ]
        [ "$(id -u) $(cat /run/secrets/api)" = "1234 new-token" ]
        redis-cli -h redis -a "$(cat /run/secrets/password)" CONFIG GET requirepass | grep -x example"#;
    let dockerfile = "FROM debian\nCOPY src /shop\nCOPY bin /shop\nCOPY bin /usr/bin\nRUN mkdir /var/log/shop\n\
                      USER app\nCMD [\"sh\", \"-ex\", \"/shop/tool\"]";
    let project = project(&[
        ("compose.yaml", compose),
        ("Dockerfile", dockerfile),
        (".env", "TOKEN=old-token"),
        ("password.txt", "example\n"),
        ("src/start.sh", start),
        (
            "bin/tool",
            "ls /shop/start.sh /shop/tool /usr/bin/tool /var/log/shop; [ $(id -un) = app ]",
        ),
    ]);
    project.expect(
        "test shop --new",
        0,
        &["~/keys is not mounted", "own copy of the volume cache"],
    );
    assert_eq!(app(&project)["worker"][1]["directory"], "src");
    project.write("shop/.env", "TOKEN=new-token");
    if is_installed("redis") {
        run_workers(&project, app(&project));
    }
}

#[test]
fn a_server_has_the_port_and_the_password_of_its_image() {
    let compose = "
services:
  a: {image: postgres, environment: {PGPORT: 5433, POSTGRES_DB: $NAME, POSTGRES_INITDB_ARGS: x}} # or $comment
  b: {image: postgres, command: -p 5434, environment: [PGPORT=1]}
  c: {image: mariadb, command: --port=3307, secrets: [it], environment: [MARIADB_ROOT_PASSWORD_FILE=/run/secrets/it]}
secrets: {it: {file: it.txt}}";
    let project =
        project(&[("compose.yaml", compose), (".example.env", "NAME=shop"), ("it.txt", "a")]);
    project.expect(
        "test shop --new",
        0,
        &["so .example.env is used", "without the variables POSTGRES_INITDB_ARGS."],
    );
    assert!(!project.read("shop/app.toml").contains("comment"));
    assert_eq!(app(&project)["variables"], ".example.env");
    assert_eq!(
        app(&project)["servers"],
        json!([
            { "config": "postgres", "hosts": ["a"], "port": 5433, "database": { "expand": "${NAME}" } },
            { "config": "postgres", "hosts": ["b"], "port": 5434 },
            { "config": "mariadb", "hosts": ["c"], "port": 3307, "root_password": { "file": "it.txt" } },
        ])
    );
}

#[test]
fn a_procfile_reaches_every_server_and_database() {
    let variables = "CACHE=redis://localhost:6380\nQUEUE=redis://localhost:6379\nRESULTS=redis://localhost/1\n\
                     ANALYTICS=postgres://a@localhost/analytics\nDATABASE_URL=postgres://shop@localhost/shop";
    let work = "worker: redis-cli -u $CACHE SET a 1 && redis-cli -u $QUEUE EXISTS a | grep 0 && \
                psql $ANALYTICS -c '' && psql $DATABASE_URL -c ''";
    let project = project(&[("Procfile", work), (".env", variables)]);
    project.expect("test shop --new", 0, &["3 servers"]);
    if is_installed("redis") && is_installed("postgres") {
        run_workers(&project, app(&project));
    }
}

#[test]
fn the_variables_of_a_dockerfile_follow_its_quotes() {
    let dockerfile = r#"FROM debian
ENV LIST=$LIST:x A=one
ARG A=argument
ENV B='$A' C=\$A D=${A:+set} E=${NOPE} F="${NOPE:-$A two}" G=#fff A=new
ENV H two  "words"
ENV I=${A%w}
CMD a"#;
    let project =
        project(&[("compose.yaml", "services: {a: {build: .}}"), ("Dockerfile", dockerfile)]);
    project.expect("test shop --new", 0, &["`I=${A%w}` in Dockerfile is left out"]);
    assert_eq!(
        app(&project)["env"],
        json!({ "LIST": ":x", "A": "new", "B": "$A", "C": "$A", "D": "set", "E": "", "F": "one two", "G": "#fff", "H": "two  words" })
    );
}

#[test]
fn a_worker_is_stopped_and_restarted_as_docker_does() {
    let compose = "services:
      a: {build: ., restart: 'on-failure:3'}
      b: {build: ., init: true, stop_signal: SIGQUIT, deploy: {restart_policy: {max_attempts: 2}}}
      c: {image: debian, command: /sbin/tini -- work}
      d: {image: debian, command: dumb-init work}
      e: {image: alpine, command: sh -c 'prepare && A=1 work'}";
    let project = project(&[
        ("compose.yaml", compose),
        ("Dockerfile", "FROM debian\nSTOPSIGNAL SIGINT\nCMD work"),
    ]);
    project.expect("test shop --new", 0, &[]);
    let keys = |it: &Value| {
        json!([it["command"], it["supervisor"], it["stop_signal"], it["max_restarts"]])
    };
    assert_eq!(
        Value::from_iter(app(&project)["worker"].as_array().unwrap().iter().map(keys)),
        json!([
            ["work", "docker", "SIGINT", 3],
            ["work", "docker-init", "SIGQUIT", 2],
            [["work"], "docker-init", null, null],
            [["work"], null, null, null],
            ["prepare && A=1 exec work", "docker", null, null],
        ])
    );
}
