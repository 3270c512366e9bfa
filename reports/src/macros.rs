//! The macros exported at the crate root.

/// Lists the locks of a program: `shelf` for the built-in locks, followed by your own.
///
/// Each of those is a [`Family`](crate::family::Family), which describes a lock's settings and model
/// configurations, or an `AsyncLock`.
///
/// ```
/// use locklab::locks::{ticket, ttl};
///
/// let all = locklab::locks![shelf];
/// let some = locklab::locks![ttl::Locks, ticket::Locks];
/// assert_eq!(some.names().last(), Some(&"ticket"));
/// assert!(some.names().len() < all.names().len());
/// ```
#[macro_export]
macro_rules! locks {
    (shelf $(, $family:ty)* $(,)?) => {
        $crate::Registry::builtin()$(.with_listed::<$family, _>())*
    };
    ($($family:ty),* $(,)?) => {
        $crate::Registry::empty()$(.with_listed::<$family, _>())*
    };
}

/// Derives the traits that messages, timers, disk records and plain nodes need, on each item.
///
/// ```
/// locklab::data! {
///     enum Timer { Tick, Lease(locklab::id::LockId) }
/// }
/// assert_eq!(format!("{:?}", Timer::Tick.clone()), "Tick");
/// ```
#[macro_export]
macro_rules! data {
    ($($item:item)*) => {$(
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[derive($crate::serde::Serialize, $crate::serde::Deserialize)]
        #[serde(crate = "locklab::serde")]
        $item
    )*};
}

/// Generates one test for each scenario file in a directory and each of these locks.
///
/// Put it alone in a file under `tests/` that has `harness = false` in `Cargo.toml`, so that each
/// test has its own name (`cargo test holder_paused::my_lock`). With the default harness they run
/// as a single test. With `locks` alone, the tests are the built-in scenarios.
///
/// Each lock also gets a [search](crate::FaultTests::search) of random scenarios, which saves its
/// failures in `locklab-regressions/`.
///
/// ```no_run
/// locklab::fault_tests! {
///     // As in `locks!`.
///     locks: [locklab::locks::ticket::Locks],
///     // From the folder of `Cargo.toml`.
///     scenarios: "tests/faults",
///     // The scenarios that come with Locklab, too, if you like.
///     catalogue: true,
///     // The number of random scenarios, if not the default.
///     search: 2000,
/// }
/// ```
#[macro_export]
macro_rules! fault_tests {
    (locks: [$($locks:tt)*] $(, catalogue: true)? $(, search: $runs:literal)? $(,)?) => {
        $crate::fault_tests!(@generate [$($locks)*] [] [true] [$($runs)?]);
    };
    (locks: [$($locks:tt)*], scenarios: $folder:literal $(, catalogue: $catalogue:literal)? $(, search: $runs:literal)? $(,)?) => {
        $crate::fault_tests!(@generate [$($locks)*] [$folder] [$($catalogue)?] [$($runs)?]);
    };
    (@generate [$($locks:tt)*] [$($folder:literal)?] [$($catalogue:literal)?] [$($runs:literal)?]) => {
        fn fault_tests() -> $crate::FaultTests {
            let locks = $crate::locks![$($locks)*];
            $crate::__private::knows(locks.clone());
            let tests = $crate::FaultTests::of(locks);
            $(let tests = tests.folder(concat!(env!("CARGO_MANIFEST_DIR"), "/", $folder));)?
            $(let tests = if $catalogue { tests.catalogue() } else { tests };)?
            let runs: &[u64] = &[$($runs)?];
            let package = ::std::path::Path::new(option_env!("CARGO_MANIFEST_DIR").unwrap_or("."));
            tests.search(runs.first().copied(), package.join("locklab-regressions"))
        }

        #[allow(dead_code)]
        fn main() -> ::std::process::ExitCode {
            fault_tests().main()
        }

        #[test]
        fn all_fault_tests() {
            fault_tests().run_all();
        }
    };
}
