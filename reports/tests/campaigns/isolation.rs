//! Races on real databases, which show an anomaly exactly at the isolation levels that allow it.

use super::{Project, is_installed};

const SCHEMA: &str = "CREATE TABLE counter (n int); INSERT INTO counter VALUES (0); CREATE TABLE jobs (n int); \
    CREATE TABLE doctors (id int PRIMARY KEY, on_call int); INSERT INTO doctors VALUES (1, 1), (2, 1)";

/// What a transaction reads, what it then writes with the `VALUE` that it has read, and the rows that show the anomaly.
type Anomaly = (&'static str, &'static str, &'static str);

const LOST_UPDATE: Anomaly = (
    "n AS v FROM counter",
    "UPDATE counter SET n = VALUE + 1; INSERT INTO jobs VALUES (1);",
    "SELECT n FROM counter WHERE n <> (SELECT count(*) FROM jobs)",
);

const WRITE_SKEW: Anomaly = (
    "sum(on_call) AS v FROM doctors",
    "UPDATE doctors SET on_call = 0 WHERE id = $me AND VALUE > 1;",
    "SELECT 1 FROM doctors HAVING sum(on_call) = 0",
);

/// Two workers run the transaction a second apart, and repeat it if it fails.
#[track_caller]
fn test(
    server: &str,
    (read, write, check): Anomaly,
    (level, lock): (&str, &str),
    is_allowed: bool,
) {
    let (client, begin, read, value) = match server {
        "postgres" => (
            "psql -q -v ON_ERROR_STOP=1",
            format!("BEGIN ISOLATION LEVEL {level}"),
            format!("SELECT {read} \\gset"),
            ":v",
        ),
        _ => (
            match server {
                "mysql" => "mysql --user=root --database=app",
                _ => "mariadb --user=root --database=mysql",
            },
            format!("SET TRANSACTION ISOLATION LEVEL {level}; BEGIN"),
            format!("SELECT {};", read.replace("AS v", "INTO @v")),
            "@v",
        ),
    };
    let project = Project::new(&[]);
    let transaction = format!(
        "{begin};\n{lock}\n{read}\n{}\nCOMMIT;",
        write.replace("VALUE ", &format!("{value} "))
    );
    project.write(
        "shop/job.sh",
        &format!("me=${{HOSTNAME#*-}}; sleep $me\n{client} <<SQL\n{transaction}\nSQL"),
    );
    let worker = "[[worker]]\ncommand = 'sh job.sh'\ncount = 2\nrestart = 'on-failure'";
    let invariant = format!("[[invariant]]\nname = 'serial'\nsql = '{check}'");
    project.write(
        "shop/app.toml",
        &format!(
            "servers = ['{server}']\nsetup = \"echo '{SCHEMA}' | {client}\"\n{worker}\n{invariant}"
        ),
    );
    let (code, phrases): (_, &[&str]) = match is_allowed {
        true => (1, &["after a race in which one request is", "meanwhile, connection B uses"]),
        false => (0, &["finished: races"]),
    };
    project.expect("test shop --jobs 1 --first --faults delay --runs 10", code, phrases);
}

#[test]
fn postgres_has_each_anomaly_only_where_its_isolation_allows_it() {
    if !is_installed("postgres") {
        return;
    }
    test("postgres", LOST_UPDATE, ("READ COMMITTED", ""), true);
    test("postgres", LOST_UPDATE, ("REPEATABLE READ", ""), false);
    test("postgres", WRITE_SKEW, ("REPEATABLE READ", ""), true);
    test("postgres", WRITE_SKEW, ("SERIALIZABLE", ""), false);
    test("postgres", WRITE_SKEW, ("READ COMMITTED", "SELECT pg_advisory_xact_lock(1);"), false);
}

fn test_innodb(server: &str) {
    for anomaly in [LOST_UPDATE, WRITE_SKEW] {
        test(server, anomaly, ("READ COMMITTED", ""), true);
        test(server, anomaly, ("SERIALIZABLE", ""), false);
    }
    test(server, WRITE_SKEW, ("REPEATABLE READ", ""), true);
    test(server, LOST_UPDATE, ("READ COMMITTED", "SELECT GET_LOCK('job', 60);"), false);
}

#[test]
#[ignore = "needs MySQL; .ci/steps/rabbitmq-mysql.sh runs it"]
fn mysql_has_each_anomaly_only_where_its_isolation_allows_it() {
    test_innodb("mysql");
    test("mysql", LOST_UPDATE, ("REPEATABLE READ", ""), true);
}

/// Whether `REPEATABLE READ` allows a lost update depends on the default of `innodb_snapshot_isolation`.
#[test]
#[ignore = "needs MariaDB; .ci/steps/rabbitmq-mysql.sh runs it"]
fn mariadb_has_each_anomaly_only_where_its_isolation_allows_it() {
    test_innodb("mariadb");
}
