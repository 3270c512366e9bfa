//! Tells a server from a service that only uses the tools of its image.

use super::dockerfile::Image;
use super::files::normal;
use super::has;
use super::references::MARK;
use locklab_real::server_name;

/// The words that start a server.
pub(super) const PROGRAMS: &str = "exec docker-entrypoint.sh redis-server valkey-server postgres mysqld mariadbd mongod memcached";
const LAUNCHERS: &str =
    "pg_ctl pg_ctlcluster mysqld_safe mariadbd-safe supervisord patroni su runuser run agent hz";

/// The programs for which the image of a server is also used.
const CLIENTS: &str = "psql pg_isready pg_restore pg_dump pg_dumpall pgbench createdb vacuumdb redis-cli \
    valkey-cli mysql mysqldump mariadb mariadb-dump mongo mongosh mongodump mongorestore mongoimport etcdctl";

/// The words that can precede the program of a command.
const PREFIXES: &str = "exec if then else elif while until do ! { env nohup nice ionice numactl setpriv stdbuf tini dumb-init sh bash ash";

/// The names of the programs that a script runs.
fn programs(script: &str) -> impl Iterator<Item = &str> {
    script.split([';', '&', '|', '(', '\n']).filter_map(|command| {
        let words = command.split_whitespace().take_while(|it| !it.starts_with('#'));
        let words = words.filter(|it| !it.starts_with('-') && !it.contains('='));
        let mut names = words.filter_map(|it| it.trim_matches(['"', '\'', ')']).rsplit('/').next());
        match names.find(|it| !has(PREFIXES, it))? {
            "gosu" | "su-exec" => names.nth(1),
            name => Some(name),
        }
    })
}

/// The server whose program a command starts directly.
pub(super) fn started_server(image: &Image) -> Option<String> {
    let script = format!("{}\n{}", image.entrypoint.join(" "), image.command.join(" "));
    let mut servers = programs(&script).filter(|it| !has(CLIENTS, it));
    servers.find_map(|it| server_name(it).or_else(|| server_name(it.strip_suffix('d')?)))
}

/// A replaced command is the server only if something shows that. `is_used` is true if the service has
/// the server's port, or a URL leads to it.
pub(super) fn is_sidecar(image: &Image, config: &str, is_used: bool) -> bool {
    let mut script = format!("{}\n{}", image.entrypoint.join(" "), image.command.join(" "));
    let first = script.split_whitespace().next().unwrap_or("-");
    if first.starts_with('-') || first.ends_with(".conf") {
        return false;
    }
    for word in script.clone().split([' ', '\n', ';']).filter(|it| it.ends_with(".sh")) {
        let file = image.files.find(&normal(&image.workdir.join(word)));
        if let Some(text) = file.and_then(|it| super::read(&it).ok()) {
            script = script.replacen(word, &format!("\n{}\n", text.replace("\\\n", " ")), 1);
        }
    }
    let is_server = |it: &str| {
        (has(PROGRAMS, it) || server_name(it).as_deref() == Some(config) || it.ends_with("-server"))
            && !has(CLIENTS, it)
    };
    let may_be_server = |it: &str| {
        it.ends_with(".sh")
            || it.contains(['$', MARK])
            || it.contains("entrypoint")
            || has(LAUNCHERS, it)
    };
    let has_client = script.split_whitespace().chain(programs(&script)).any(|it| has(CLIENTS, it));
    !programs(&script).any(is_server)
        && (has_client || !is_used && !programs(&script).any(may_be_server))
}
