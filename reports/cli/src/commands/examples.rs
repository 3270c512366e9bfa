//! The examples in each command's `--help`. A test parses all of them.

pub(super) const COMPARE: &str = "Examples:
  locklab compare
      Run every lock in every scenario
  locklab compare ttl raft --scenario gc-pause-past-lease --seeds 100
      Run two locks in one scenario with more seeds
  locklab compare raft:servers=3 raft:servers=5 --servers-in america,europe,asia
      Compare two sizes of a cluster in three regions
  locklab compare ttl raft --hold 3s --vary lease=5s,10s,30s
      Show what changes with the lease
  locklab compare --json report.json --html report.html
      Write JSON and HTML reports

Scenarios that do not apply to a lock are skipped and listed at the end. If a lock or scenario that you named is skipped entirely, the exit code is 3, or 2 if nothing is left to run.

After Ctrl-C, the completed runs are printed and saved as a partial report. `report` can show a partial report; `merge` and `gate` reject it.";

pub(super) const CHOOSE: &str = "Examples:
  locklab choose
      Answer the questions interactively
  locklab choose --impact waste --have redis,postgres
      Duplicate work is harmless, and you already run Redis and PostgreSQL
  locklab choose --impact damage --fence --pause 30s
      No update may be lost, the storage checks fencing tokens, and pauses last up to 30 s
  locklab choose --impact damage --workload long --have postgres --same-database --replicas no
      A long job writes to a single PostgreSQL server
  locklab choose --impact damage --scenarios out
      Also save the scenarios; run one with `locklab run out/pause.toml ttl`";

pub(super) const RUN: &str = "Examples:
  locklab run gc-pause-past-lease ttl
      Print the story of one run: its significant events, in order
  locklab run gc-pause-past-lease-unfenced --adapter redis-py
      Run the real redis-py against a real Redis, in virtual time
  locklab run gc-pause-past-lease ttl --html run.html
      Also write an HTML page with a timeline
  locklab run my-scenario.toml raft --seeds 100
      Count the violations in 100 runs
  locklab run delayed-write-unfenced ttl --seeds 100 --guarantee no-lost-update
      Show the first run that loses an update

One seed can miss a violation that the scenario expects. Without --seeds, the exit code is then 3
(inconclusive) instead of 1.";

pub(super) const REPORT: &str = "Examples:
  locklab report report.json
      Print the tables of a saved report
  locklab report report.json --html report.html --junit junit.xml --markdown comment.md
      Convert it to HTML, JUnit XML and a pull request comment
  locklab report report.json --format markdown
      Print it as Markdown
  locklab report report.json --check check.json --json joined.json --html report.html
      Add the results of `locklab check --json check.json`";

pub(super) const SEARCH: &str = "Examples:
  locklab search --time 60s
      Test all locks for violations of their promised guarantees
  locklab search --adapter ./my-lock --time 10m
      Test your own library with random scenarios, on a simulated clock and network
  locklab search raft --runs 2000 --out findings
      Search for violations in one lock and save the failures

Exit codes:
  0  No promised guarantee was violated, and nothing was left untested
  1  A promised guarantee was violated
  3  The search was incomplete: a lock had no conclusive run, a kind of fault never took effect, a
     goal was never reached, or a promised guarantee was never exercised

Individual inconclusive runs are reported but do not affect the exit code. Use `--budget` to give the linearizability checker more steps.";

pub(super) const REPLAY: &str = "Examples:
  locklab replay findings/raft-lease-kept
      Check whether the failure still reproduces";

pub(super) const SHRINK: &str = "Examples:
  locklab shrink findings/raft-lease-kept
      Minimize the failure in place";

pub(super) const LOAD: &str = "Examples:
  locklab load ttl redlock
      Increase the request rate until each lock saturates
  locklab load --rate 10 --clients-in america --clients-in europe --clients-in asia
      Compare acquire latency for clients on different continents
  locklab load ttl --scenario my-scenario.toml --json load.json
      Use your own clients, keys and servers, and write a JSON report

The load is the total number of lock requests per second from all clients. It is open-loop: requests arrive at random, even while a client is busy, and latency is measured from arrival.";

pub(super) const GATE: &str = "Examples:
  locklab gate --baseline baseline.json --report report.json --update
      Create or update a baseline from a report
  locklab gate --baseline baseline.json
      Run the baseline's scenarios and show what changed
  locklab gate --baseline baseline.json --junit junit.xml --markdown comment.md
      Also write the verdict for a CI system
  locklab gate --baseline baseline.json --check check.json
      Include model-checking results

The gate fails on:
  - a new violation
  - a known violation that is no longer found (if you fixed the bug, run with --update)
  - a violation rate whose confidence interval does not overlap the baseline's
  - a metric beyond its tolerance
  - a guarantee that the baseline tested, but that is now skipped, not exercised or inconclusive
  - an unexpected model checker result
  - a violation of a required guarantee

Other changes are listed but do not fail the gate.";

pub(super) const MUTANTS: &str = "Examples:
  locklab mutants
      Test all mutants; run this in the source tree
  locklab mutants --only T1 --only R6
      Test two mutants
  locklab mutants --record results.md --json mutants.json
      Write Markdown and JSON results; repeat the command to resume after an interruption
  locklab mutants --list
      List the mutants

The command fails if any result is unexpected: the tests miss a bug, a control mutant (a harmless change) fails them, or a mutant marked `open` (a known gap in the tests) is caught. It also fails if the tests fail on the unmodified source.";

pub(super) const MERGE: &str = "Examples:
  locklab compare --seeds 10000 --shard 1/2 --json part-1.json
      Run the first shard on one machine
  locklab compare --seeds 10000 --shard 2/2 --json part-2.json
      Run the second shard on another
  locklab merge part-1.json part-2.json -o report.json
      Produce the same report as an unsharded run
  locklab merge search-*.json -o search.json --expect 8 --junit junit.xml
      Sum eight separate searches, and fail if one was lost";

pub(super) const CHECK: &str = "Examples:
  locklab check
      Check every built-in model configuration
  locklab check ttl
      Check the configurations of one lock
  locklab check theorem --details
      Check the fencing theorem, and show what fails without each of its premises
  locklab check ttl --json check.json
      Save the results for `locklab report report.json --check check.json`

Each lock is checked in several configurations: combinations of settings and allowed faults. The fencing theorem states the conditions under which fencing tokens prevent lost updates.";

pub(super) const EXPLORE: &str = "Examples:
  locklab explore ttl
      Start the explorer, then open the printed URL";

pub(super) const LIVE: &str = "Examples:
  locklab live raft
      Run without faults and print the metrics
  locklab live ttl --scenario gc-pause-past-lease --html live.html
      Pause the holder with SIGSTOP and write an HTML timeline
  locklab live --all --jobs 4
      Compare the simulator's predictions with real processes
  locklab live raft --soak --servers 5 --for 10m
      Kill or pause a server every few seconds
  locklab live raft --bench
      Measure grants per second on this machine";

pub(super) const TEST: &str = "Examples:
  locklab test my-app
      Test the application that my-app/app.toml describes (--new writes it, or an example)
  locklab test my-app --faults crash,pause --env FIXED=1
      Test one variant of it with two kinds of fault
  locklab test redis-py
      Test redis-py's Lock on Redis for one minute
  locklab test ./my-lock --time 5m --junit locklab.xml
      Test your own library in CI
  locklab test kazoo --server zookeeper-three --first
      Stop at the first bug

Exit codes: 1 for a bug, 2 for a problem with the adapter or app.toml, 3 if the test is incomplete.";

pub(super) const REAL: &str = "Examples:
  locklab real --list
      List the adapters and servers, and show which are installed
  locklab real redis-py
      Test redis-py's Lock on Redis under pauses, crashes, partitions and clock skew
  locklab real redis-py --scenario gc-pause-past-lease --repeat 20 --html real.html
      Count how often a pause longer than the lease loses an update
  locklab real path/to/my-adapter --server postgres
      Test your own lock on PostgreSQL

An adapter is a small program that wraps a lock client. See `locklab adapter --help` to write one.";

pub(super) const ADAPTER: &str = "Examples:
  locklab adapter new my-lock --from redis-py
      Create a Python adapter to edit
  locklab adapter requirements my-lock
      Print the commands that install its servers and client library
  locklab adapter check my-lock
      Check that it follows the adapter protocol
  locklab adapter check --server postgres -- ./my-adapter --verbose
      Check an adapter given as a command
  locklab adapter schema
      Print the JSON Schema of the adapter protocol
  locklab adapter servers redis
      Print a server configuration to edit

An adapter is a program that wraps one lock client. It reads requests (initialize, acquire, check, release) from stdin and writes responses to stdout, one JSON object per line. This is the adapter protocol.";

pub(super) const JUDGE: &str = "\
Examples:
  locklab judge locks.csv --html locks.html
      Check a log and draw its timeline
  locklab judge events.jsonl --lease 30s --skew 250ms
      Check the events of several hosts, for a lock with a lease
  locklab judge history.edn --as fenced-mutex
      Check a Jepsen history against a given lock model
  locklab judge - --column client=pod --column called=t0
      Read standard input, whose columns have other names
  locklab judge operations.json --prefix shortest.jsonl
      Check Porcupine operations and save the shortest failing prefix

Formats:
  client,lock,action,called,returned,outcome,token
  pod-a,billing,acquire,2026-01-05T10:00:00.120Z,2026-01-05T10:00:00.150Z,ok,4
      CSV, TSV or psql output. Actions: acquire, renew, release, lease-ended. Outcomes: ok, fail, unknown
  {\"time\":\"2026-01-05T10:00:00.150Z\",\"client\":\"pod-a\",\"event\":\"acquired\",\"ttl\":\"30s\"}
      Events, as JSON or a table: acquired, renewed, released, lost
  pod-a I0105 10:00:00.150000 1 leaderelection.go:271] successfully acquired lease default/billing
      Text from client-go, ShedLock or python-redis-lock; describe other messages with --event
  {\"client\":2,\"lock\":1,\"action\":\"acquire\",\"mode\":\"read\",\"called\":4,\"returned\":8,\"outcome\":\"ok\"}
      JSON, with the same fields; `token` and `mode` are optional
  {:process 0, :type :invoke, :f :acquire, :value nil, :time 10}
      Jepsen, also as JSON or log lines; use :read-lock for a shared acquire
  {\"ClientId\":0,\"Input\":{\"op\":\"lock\",\"key\":\"a\"},\"Call\":3,\"Output\":{\"ok\":true},\"Return\":9}
      Porcupine; use `rlock` for a shared acquire";

pub(super) const ABOUT: &str = "Examples:
  locklab about etcd
  locklab about redisson
      Describe the built-in lock that models this product";

pub(super) const LIST: &str = "\
Examples:
  locklab list locks
  locklab list scenarios
  locklab list guarantees --json";

pub(super) const COMPLETIONS: &str = "Examples:
  locklab completions bash
      To install the script, append `> ~/.local/share/bash-completion/completions/locklab`
  locklab completions zsh
      To install the script, append `> DIR/_locklab`, where DIR is a directory in $fpath";

pub(super) const MAN: &str = "Examples:
  locklab man
      To view the page, append `> locklab.1`, and then run `man ./locklab.1`
  locklab man compare
      Print the man page of one command";

pub(super) const LEASE: &str = "Examples:
  locklab lease
      Show the pause limit and the takeover time for several Redis lease durations
  locklab lease --pause 12s --hold 3s --rtt 40ms
      Find a lease that tolerates your pauses
  locklab lease --adapter redis-py --leases 5s,10s
      Measure a real library
  locklab lease redlock etcd --leases 5s,15s,45s --html leases.html
      Measure other locks and write an HTML report";
