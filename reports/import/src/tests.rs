//! What becomes of the services of a Compose file.

use super::{Translation, translate};
use serde_json::{Value, json};

const WORKER: &str = "image: alpine, command: work";

fn import(services: &str, files: &[(&str, &str)]) -> Translation {
    let directory = tempfile::tempdir().unwrap();
    let compose = format!("services: {{ {} }}", services.replace("WORKER", WORKER));
    for (name, text) in [files, &[("compose.yaml", compose.as_str())]].concat() {
        std::fs::write(directory.path().join(name), text).unwrap();
    }
    translate(directory.path()).unwrap()
}

fn app(translation: &Translation) -> Value {
    toml::from_str(&translation.text).unwrap()
}

fn has_note(translation: &Translation, phrase: &str) -> bool {
    translation.notes.iter().any(|note| note.contains(phrase))
}

#[test]
fn a_worker_waits_for_its_dependencies_also_through_services_that_are_left_out() {
    let result = import(
        "a: {WORKER, depends_on: [proxy]},
         b: {WORKER, depends_on: {a: {condition: service_started}, c: {condition: service_completed_successfully}}},
         c: {WORKER, depends_on: {web: {condition: service_healthy}}},
         proxy: {image: nginx, depends_on: {web: {condition: service_healthy}}},
         web: {WORKER, healthcheck: {test: [CMD, ask, $TOKEN], interval: 2s}}",
        &[(".env", "TOKEN=Canary1")],
    );
    let workers = &app(&result)["worker"];
    assert_eq!(workers[0]["start_after"], json!({ "web": "healthy" }));
    assert_eq!(workers[1]["start_after"], json!({ "a": "started", "c": "completed" }));
    let command = json!(["ask", { "expand": "${TOKEN}" }]);
    let check = json!({ "command": command, "interval": "2s", "timeout": "30s" });
    assert_eq!(workers[3]["health_check"], check);
}

#[test]
fn a_health_check_comes_from_the_dockerfile_unless_the_service_replaces_it() {
    let dockerfile = "FROM debian\nHEALTHCHECK --interval=5s CMD ask -q\nCMD serve";
    for (keys, command) in [
        ("{}", json!(["sh", "-c", "ask -q"])),
        ("{test: [CMD-SHELL, a || b]}", json!(["sh", "-c", "a || b"])),
        ("{test: [NONE]}", Value::Null),
        ("{disable: true}", Value::Null),
    ] {
        let services = format!(
            "web: {{build: ., healthcheck: {keys}}},
             worker: {{WORKER, depends_on: {{web: {{condition: service_healthy}}}}}}"
        );
        let result = import(&services, &[("Dockerfile", dockerfile)]);
        let check = &app(&result)["worker"][0]["health_check"];
        assert_eq!(check["command"], command, "{keys}");
        assert_eq!(check["interval"] == "5s", !command.is_null());
        assert_eq!(has_note(&result, "does not wait until web is healthy"), command.is_null());
    }
}

#[test]
fn a_replaced_command_is_a_server_only_with_evidence() {
    for (keys, servers, workers) in [
        ("image: postgres, command: /bin/true", 0, 0),
        ("image: postgres, command: my-backup --daily", 0, 1),
        ("image: postgres, command: my-launcher, ports: [5432]", 1, 0),
        ("image: postgres, command: -c fsync=off", 1, 0),
        ("image: redis, command: /etc/redis.conf", 1, 0),
        ("image: mongo, command: numactl --interleave=all mongod", 1, 0),
        ("image: consul, command: agent -dev", 1, 0),
    ] {
        let result = import(&format!("a: {{{keys}}}"), &[]);
        assert_eq!((result.servers, result.workers), (servers, workers), "{keys}");
    }
}

#[test]
fn an_unknown_image_is_a_server_by_its_command_its_url_or_its_port() {
    for (keys, url, config) in [
        ("image: acme/store, command: postgres -c fsync=off", "", Some("postgres")),
        ("image: acme/store, command: mysqld", "", Some("mysql")),
        ("image: acme/store", "redis://:a@db/0", Some("redis")),
        ("image: acme/store", "jdbc:postgresql://db/shop", Some("postgres")),
        (
            "image: acme/store, ports: ['1:5432'], environment: [POSTGRES_DB=a]",
            "",
            Some("postgres"),
        ),
        ("image: acme/postgres-backup, environment: [POSTGRES_DB=a]", "", None),
        ("image: acme/store, ports: [5432]", "", None),
        ("image: haproxy", "postgres://db", None),
        ("image: acme/store", "http://db", None),
    ] {
        let services = format!("db: {{{keys}}}, worker: {{WORKER, env_file: a.env}}");
        let result = import(&services, &[("a.env", &format!("TO={url}"))]);
        assert_eq!(app(&result)["servers"][0]["config"].as_str(), config, "{keys}");
        let is_missing = config.is_none() && !url.is_empty();
        assert_eq!(has_note(&result, "worker uses the host db"), is_missing, "{keys}");
    }
}

#[test]
fn a_service_that_is_left_out_becomes_a_worker_when_uncommented() {
    let services =
        r#"a: {image: acme/shop, command: python3 a.py, environment: {KEY: $KEY, TEXT: "x\ny"}}"#;
    let result = import(services, &[("Dockerfile", "FROM python"), (".env", "KEY=Canary1")]);
    assert!(result.workers == 0 && has_note(&result, "`build: .`"));
    let (_, rest) = result.text.split_once("in the checkout.\n").unwrap();
    let lines = rest.lines().map_while(|line| line.strip_prefix("# "));
    let file: Value = toml::from_str(&Vec::from_iter(lines).join("\n")).unwrap();
    let env = json!({ "KEY": { "expand": "${KEY}" }, "TEXT": "x\ny" });
    assert_eq!(
        file["worker"],
        json!([{ "name": "a", "command": ["python3", "a.py"], "env": env }])
    );
}

#[test]
fn every_command_of_a_step_gets_its_variables_and_the_next_step_does_not() {
    locklab_conformance::need_programs!("sh");
    let dockerfile = "FROM ruby\nWORKDIR /a\nCOPY . .\nRUN MODE=own bundle install\nRUN bundle install --quiet\nCMD a";
    let result = import("a: {build: .}", &[("Dockerfile", dockerfile), ("Gemfile", "")]);
    let file = app(&result);
    let steps = file["build"].as_str().unwrap().lines().filter(|it| it.contains("bundle install"));
    let script = format!("bundle() {{ echo \"$1:$MODE\"; }}\n{}", Vec::from_iter(steps).join("\n"));
    let output = std::process::Command::new("sh").args(["-c", &script]).env_remove("MODE").output();
    let calls = String::from_utf8(output.unwrap().stdout).unwrap();
    assert_eq!(calls, "config:own\ninstall:own\nconfig:\ninstall:\n");
}

#[test]
fn a_dropped_key_has_a_note_unless_it_changes_nothing() {
    for (keys, phrase) in [
        ("WORKER, stdin_open: true", "`stdin_open` of a"),
        ("WORKER, mem_limit: 1g", "`mem_limit` of a"),
        ("WORKER, not_yet_invented: 1", "`not_yet_invented` of a"),
        ("WORKER, deploy: {resources: {limits: {cpus: 1}}}", "`deploy.resources.limits` of a"),
        ("WORKER, deploy: {restart_policy: {delay: 5s}}", "`deploy.restart_policy.delay` of a"),
        (
            "WORKER, networks: {default: {ipv4_address: 10.0.0.2}}",
            "`networks.default.ipv4_address`",
        ),
        ("WORKER, volumes: [{target: /a, volume: {subpath: b}}]", "`volumes.volume` of a"),
        ("WORKER, volumes: ['.:/a:z,ro']", "read-only volumes"),
        ("WORKER, networks: [back]", "can reach each other"),
        ("WORKER, hostname: one", "calls itself a-1"),
        ("WORKER, depends_on: {b: {condition: service_healthy}}", "a does not wait for b"),
        ("image: mysql, volumes: ['./my.cnf:/etc/my.cnf']", "does not read /etc/my.cnf"),
        ("image: redis, scale: 2", "not 2 replicas"),
    ] {
        let result = import(&format!("a: {{{keys}}}, b: {{image: acme/b}}"), &[]);
        assert!(has_note(&result, phrase), "{keys}: {:?}", result.notes);
    }
    let result = import(
        "redis: {image: redis, healthcheck: {test: redis-cli ping, retries: 3}, ports: ['1:6379']},
         a: {WORKER, restart: always, labels: {a: b}, privileged: false, x-own: 1, volumes: ['.:/a'],
             networks: [default], depends_on: {redis: {condition: service_healthy, restart: true}}}",
        &[],
    );
    assert_eq!(result.notes, [""; 0]);
}

#[test]
fn an_optional_dependency_cannot_keep_a_worker_from_starting() {
    for (required, command, start_after) in [
        (false, json!(["sh", "-c", r#""$@" || true"#, "sh", "work"]), Value::Null),
        (true, json!(["work"]), json!({ "web": "healthy" })),
    ] {
        let services = format!(
            "a: {{WORKER, depends_on: {{
                warmer: {{condition: service_completed_successfully, required: {required}}},
                web: {{condition: service_healthy, required: {required}}} }} }},
             warmer: {{WORKER}}, web: {{WORKER, healthcheck: {{test: ask}}}}"
        );
        let result = import(&services, &[]);
        assert_eq!(app(&result)["setup"][0]["command"], command);
        assert_eq!(app(&result)["worker"][0]["start_after"], start_after);
        assert_eq!(has_note(&result, "warmer may fail"), !required);
    }
}

#[test]
fn unknown_values_and_keys_outside_the_services_have_notes_without_passwords() {
    let result = import(
        "a: {WORKER, restart: sometimes, volumes: [{type: tmpfs, target: /a}], depends_on: {db: {condition: up}}},
         db: {image: mysql, command: --password=pear, volumes: ['./dump:/var/lib/mysql/dump']}",
        &[
            ("dump", ""),
            ("compose.override.yaml", "{volumes: {v: {external: true}}, networks: {n: {internal: true}}}"),
        ],
    );
    for phrase in [
        "`restart: sometimes` of a",
        "`volumes.type: tmpfs` of a",
        "`depends_on.db.condition: up` of a",
        "db does not get /var/lib/mysql/dump",
        "`volumes.v.external` is not",
        "`networks.n.internal` is not",
        "db starts without `--password=***password***`",
    ] {
        assert!(has_note(&result, phrase), "{phrase}: {:?}", result.notes);
    }
}
