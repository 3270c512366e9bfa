//! What is measured.
//!
//! A case is a command line. `{N}` is N in the usual input and ten times N in the large one, `SEED`
//! is the seed, and `kind(key=value,...)` is a [generated input](crate::inputs). Commands before a
//! `;` only prepare the last one.

/// The cases whose growth is measured. Every command must have one.
pub(crate) const GROWTH: &[&str] = &[
    "list locks",
    "completions bash",
    "man",
    "about redis-py",
    "choose --impact waste --have redis-py --seeds {1}",
    "choose --impact waste --have redis-py --hold {10}s",
    "choose --impact waste --have redis-py --pause {15}s",
    "lease ttl --leases 10s --seeds {1}",
    "lease ttl --leases {10}s",
    "compare ttl",
    "compare ttl --scenario toml(faults=3) --first-seed SEED --seeds {100}",
    "compare ttl --scenario toml(faults=3,clients={10}) --first-seed SEED --html r.html",
    "compare ttl --scenario toml(faults=3,seconds={300}) --first-seed SEED --html r.html",
    "compare ttl scenarios(files={10}) --seeds 3 --json r.json --html r.html",
    "run toml(seconds={3600}) ttl --seed SEED -q",
    "run toml(seconds={600},faults=3) raft --seed SEED",
    "run toml(seconds={600},faults=3) raft --seed SEED --html r.html",
    "run toml(seconds={100},faults=3) raft --seed SEED --trace r.jsonl",
    "run toml(seconds={30},faults=3) raft --seed SEED --everything",
    "run toml(clients={100},faults=3) ttl --seed SEED --html r.html",
    "run toml(clients={100},faults=3) raft --seed SEED --html r.html",
    "run toml(clients=100,locks={100},faults=3) ttl --seed SEED --html r.html",
    "run toml(clients=100,locks={100},faults=3) raft --seed SEED --html r.html",
    "run toml(servers={5},seconds=120,faults=3) raft --seed SEED --html r.html",
    "run toml(faults={50},seconds=3600) ttl --seed SEED --html r.html",
    "load ttl --first-seed SEED --seeds 1 --rate {200}",
    "load ttl --first-seed SEED --seeds {1} --rate 200",
    "load ttl --first-seed SEED --seeds 1 --rate 200 --scenario toml(clients={200},locks=10000)",
    "live ttl --scenario toml(seconds={2},settle=2)",
    "live ttl --scenario toml(seconds=2,settle=2,clients={3})",
    "test redis-py --seed SEED --runs {10}",
    "test --new app; test app --env CONDITIONAL=1 --seed SEED --runs {3}",
    "adapter new lock --from redis-py; adapter check redis-py",
    "search ttl --first-seed SEED --runs {200}",
    "real redis-py --scenario toml(seconds={2},settle=2)",
    "replay finding(seconds={300})",
    "replay finding(clients={10})",
    "shrink finding(seconds={300})",
    "shrink finding(clients={10})",
    "shrink finding(seconds=300,faults={5})",
    // A trial's time is that of the compiler.
    "mutants --list --tree TREE",
    "judge jsonl(sections={50000})",
    "judge jsonl(sections=100000,clients={100})",
    "judge jsonl(sections=100000,locks={1000})",
    "judge csv(sections={50000})",
    "judge edn(sections={20000})",
    "judge log(sections={20000})",
    "judge csv(sections={5000},overlaps=1) --html r.html --prefix r.jsonl",
    "judge csv(sections=50000,overlaps={100})",
    "check theorem",
    "check raft --seed SEED --walks {10}",
    "explore raft --port 0",
    "compare ttl --scenario toml(faults=3) --seeds {200} --json r.json; report r.json --html r.html",
    "compare ttl scenarios(files={20}) --seeds 3 --json r.json; report r.json --html r.html",
    "compare ttl scenarios(files={20}) --seeds 3 --json r.json; \
     gate --baseline b.json --report r.json --update; gate --baseline b.json --report r.json",
    "compare ttl scenarios(files={5}) --seeds 10 --json r.json; \
     gate --baseline b.json --report r.json --update; gate --baseline b.json",
    "compare ttl scenarios(files={20}) --seeds 4 --shard 1/2 --json 1.json; \
     compare ttl scenarios(files={20}) --seeds 4 --shard 2/2 --json 2.json; \
     merge 1.json 2.json -o r.json",
    "fault_tests! directory(files={10}) 0",
    "fault_tests! directory(files=3,clients={10}) 0",
    "fault_tests! directory(files=1) {200}",
    "kit {70} SEED",
];

const HOUR: &str = "run toml(seconds=3600) raft --seed SEED -q";
const CROWD: &str = "run toml(clients=1000) ttl --seed SEED -q";

/// Commands that should cost at most a multiple of another one's CPU time.
pub(crate) const RATIOS: &[(&str, f64, &str)] = &[
    (
        "run toml(clients=10000,seconds=3600) ttl --seed SEED -q --max-events 2000000",
        2.5,
        "run toml(clients=100,seconds=3600) ttl --seed SEED -q --max-events 2000000",
    ),
    ("run toml(seconds=3600) raft --seed SEED", 1.3, HOUR),
    ("run toml(seconds=3600) raft --seed SEED -q --html r.html", 2.0, HOUR),
    ("compare ttl --scenario toml(clients=1000) --first-seed SEED --seeds 1", 1.5, CROWD),
    (
        "compare ttl --scenario toml(clients=1000) --first-seed SEED --seeds 1 --json r.json",
        1.5,
        CROWD,
    ),
    ("judge jsonl(sections=500000)", 1.0, "jq empty jsonl(sections=500000)"),
    // A second, on a machine that simulates the hour in 0.6 s.
    ("choose", 1.7, HOUR),
];
