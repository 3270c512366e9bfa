//! Examples for each command, for its `--help`. A test reads each of them as a shell would.

pub(super) const COMPARE: &str = "\
Examples:
  locklab compare
      every lock in every scenario
  locklab compare --protocol ttl --protocol raft --scenario gc-pause-past-lease --seeds 100
      two locks in one scenario, more often
  locklab compare --json report.json --html report.html
      the record for programs, and a page for people

A lock is skipped in scenarios that are not for it, and the end of the output says so. If something that
you named is skipped entirely, the exit code is 3, or 2 if nothing is left to run. After Ctrl-C the runs
made so far are shown and written, and marked as partial: `report` shows them, `merge` and `gate` refuse
them.";

pub(super) const CHOOSE: &str = "\
Examples:
  locklab choose
      asks what it has to know
  locklab choose --harm waste --have redis,postgres
      work that is done twice does no harm, and one of these is there already
  locklab choose --harm damage --fence --pause 30s
      nothing may be lost, what the lock guards checks tokens, and a process may stand still for half a minute
  locklab choose --harm damage --scenarios dangers
      and keep the dangers as scenario files: `locklab run dangers/pause.toml --protocol ttl` tells one run";

pub(super) const RUN: &str = "\
Examples:
  locklab run gc-pause-past-lease ttl
      the story of one run
  locklab run gc-pause-past-lease-unfenced --adapter redis-py
      the real redis-py on a real Redis, in virtual time
  locklab run gc-pause-past-lease --protocol ttl --html run.html
      the same as a page with a picture
  locklab run my-scenario.toml --protocol raft --seeds 100
      how often does it break?
  locklab run delayed-write-unfenced --protocol ttl --seeds 100 --guarantee no-lost-update
      the story of the first run that loses an update";

pub(super) const REPORT: &str = "\
Examples:
  locklab report report.json
      the tables of a report that was written before
  locklab report report.json --html report.html --junit junit.xml --markdown comment.md
      a page for people, a file for a CI, a comment for a pull request
  locklab report report.json --format markdown
      the comment, printed
  locklab report report.json --check check.json --json joined.json --html report.html
      with what the model checker found, as `locklab check --json check.json` wrote it";

pub(super) const SEARCH: &str = "\
Examples:
  locklab search --time 60s
      look for promises that do not hold, in all locks
  locklab search --adapter ./my-lock --time 10m
      in your own library, on real servers in virtual time
  locklab search --protocol raft --runs 2000 --out findings
      in one lock, and keep what is found

Exit code 0: no promise broke, and everything was looked at. A single run that could not be decided
changes nothing: it is told, and does not count (`--budget` lets its check go on for longer). 3: some
goal, fault or promise was never looked at, or could never be decided, and is named at the end. 1: a
promise broke.";

pub(super) const REPLAY: &str = "\
Examples:
  locklab replay findings/raft-lease-kept
      does it still break?";

pub(super) const SHRINK: &str = "\
Examples:
  locklab shrink findings/raft-lease-kept
      make it smaller";

pub(super) const LOAD: &str = "\
Examples:
  locklab load ttl redlock
      more and more is asked of two locks, until they no longer keep up
  locklab load --rate 10 --clients-in america --clients-in europe --clients-in asia
      what does a client pay for each lock if it is on another continent?
  locklab load ttl --scenario my-scenario.toml --json load.json
      with clients, locks and servers of your own, and the curve for programs

A load is a number of locks a second that all clients together ask for. Sections arrive at random, whether
or not a client is still busy with the last one, and the time that a lock takes counts from the arrival.";

pub(super) const ENVELOPE: &str = "\
Examples:
  locklab envelope --over pause
      all locks: how long may a holder stand still?
  locklab envelope --html envelope.html
      all of it, as a page
  locklab envelope raft redlock --over clock-rate
      two locks beside each other
  locklab envelope ttl --over pause --lease 30s --rtt 80ms --pause 20s
      with your own numbers: does it bear your pauses?
  locklab envelope ttl --guarantee no-lost-update --seeds 200 --state ttl-envelope.json
      more exactly, and resumable";

pub(super) const GATE: &str = "\
Examples:
  locklab gate --baseline baseline.json --report report.json --update
      create or update a baseline from a report
  locklab gate --baseline baseline.json
      run the baseline's scenarios and show what changed
  locklab gate --baseline baseline.json --junit junit.xml --markdown comment.md
      also write the verdict for a CI system
  locklab gate --baseline baseline.json --check check.json
      include the results of the model checker

The gate fails on a new violation, a known violation that is no longer found, a rate outside its
confidence interval, a metric beyond its tolerance, anything that is no longer run, exercised or
decided, an unexpected model checker result, and a violated requirement. Other changes are listed
and pass.";

pub(super) const MUTANTS: &str = "\
Examples:
  locklab mutants
      all of them, from the source tree: takes some twenty minutes on two cores
  locklab mutants --only T1 --only R6
      two of them
  locklab mutants --record docs/mutation-results.md --json mutants.json
      all, written down for people and for programs; the same command goes on from there if it was
      stopped
  locklab mutants --list
      what there is

What makes it red: a fault that nothing catches, a benign change that is taken for a bug, an open fault
that something does catch, and the tree as it is, if it does not pass the same.";

pub(super) const MERGE: &str = "\
Examples:
  locklab compare --seeds 10000 --shard 1/2 --json part-1.json
      on one machine
  locklab compare --seeds 10000 --shard 2/2 --json part-2.json
      on another
  locklab merge part-1.json part-2.json -o report.json
      the same bytes as of one comparison with all seeds";

pub(super) const CHECK: &str = "\
Examples:
  locklab check
      every small system that is known
  locklab check ttl
      those of one lock
  locklab check ttl --json check.json
      a file that joins the report of a comparison: `locklab report report.json --check check.json`";

pub(super) const EXPLORE: &str = "\
Examples:
  locklab explore ttl
      then open the address that it prints";

pub(super) const LIVE: &str = "\
Examples:
  locklab live raft
      a quiet run with real processes, and what it cost
  locklab live ttl --scenario gc-pause-past-lease --html live.html
      a process that is really stopped, its story and a picture
  locklab live --all --jobs 4
      what the simulator predicts, and what happens
  locklab live raft --soak --servers 5 --for 10m
      servers killed and stopped every few seconds
  locklab live raft --bench
      grants a second on this machine";

pub(super) const REAL: &str = "\
Examples:
  locklab real --list
      the adapters and servers that there are, and what is missing here
  locklab real redis-py
      redis-py's Lock on a real Redis: pauses, kills, cut links, wrong clocks
  locklab real redis-py --scenario gc-pause-past-lease --repeat 20 --html real.html
      how often does a pause past the lease lose an update?
  locklab real path/to/my-adapter --server postgres
      your own lock, on a PostgreSQL

An adapter is a small program around a lock client; `locklab adapter --help` says how to write one.";

pub(super) const ADAPTER: &str = "\
Examples:
  locklab adapter new my-lock --from redis-py
      a folder with an adapter in Python, to be changed
  locklab adapter requirements my-lock
      print the commands that install its servers and client library
  locklab adapter check my-lock
      does it do what an adapter has to?
  locklab adapter check --server postgres -- ./my-adapter --verbose
      the same for a command
  locklab adapter schema
      the line protocol as a JSON Schema

  locklab adapter servers redis
      a recipe of servers, to be changed

An adapter is a program that owns one lock client. It reads requests and writes
answers, one JSON object a line: get ready, take a lock, check it, give it back.";

pub(super) const JUDGE: &str = "\
Examples:
  locklab judge locks.csv --html locks.html
      check a log and draw its timeline
  locklab judge history.edn --as fenced-mutex
      check a Jepsen history against a given lock model
  locklab judge operations.json --prefix shortest.jsonl
      check Porcupine operations and save the shortest failing prefix

Formats:
  client,lock,action,called,returned,outcome,token
  pod-a,billing,acquire,2026-01-05T10:00:00.120Z,2026-01-05T10:00:00.150Z,ok,4
      CSV or TSV. Actions: acquire, release, lease-ended. Outcomes: ok, fail, unknown
  {\"client\":2,\"lock\":1,\"action\":\"acquire\",\"mode\":\"read\",\"called\":4,\"returned\":8,\"outcome\":\"ok\"}
      JSON, with the same fields; `token` and `mode` are optional
  {:process 0, :type :invoke, :f :acquire, :value nil, :time 10}
      Jepsen; a reader uses :read-lock
  {\"ClientId\":0,\"Input\":{\"op\":\"lock\",\"key\":\"a\"},\"Call\":3,\"Output\":{\"ok\":true},\"Return\":9}
      Porcupine; a reader uses `rlock`";

pub(super) const SERVE: &str = "\
Examples:
  locklab serve ttl --data s1
      a server on one terminal; then `locklab client ttl` on others
  locklab serve raft --servers 3 --server 2 --data s2
      the second of three";

pub(super) const CLIENT: &str = "\
Examples:
  locklab client ttl
      then type `acquire 1`, `release 1`, `quit`
  locklab client raft --servers 3 --client 2
      another client, of a service of three";

pub(super) const ABOUT: &str = "\
Examples:
  locklab about etcd
  locklab about redisson
      the lock that behaves like it, with its page";

pub(super) const LIST: &str = "\
Examples:
  locklab list protocols
  locklab list scenarios
  locklab list guarantees --json";

pub(super) const COMPLETIONS: &str = "\
Examples:
  locklab completions bash
      for bash, save it as ~/.local/share/bash-completion/completions/locklab
  locklab completions zsh
      for zsh, save it as _locklab in a folder of $fpath";

pub(super) const MAN: &str = "\
Examples:
  locklab man
      save it as locklab.1 and read it with `man ./locklab.1`
  locklab man compare
      the page of one command";

pub(super) const LEASE: &str = "\
Examples:
  locklab lease
      how long may an owner of a Redis lock stand still, and how long do others wait for a dead one?
  locklab lease --pause 12s --hold 3s --rtt 40ms
      which lease bears your pauses?
  locklab lease redlock etcd --leases 5s,15s,45s --html leases.html
      other locks, as a page";
