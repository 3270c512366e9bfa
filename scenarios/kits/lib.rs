//! The adapter kits of Locklab, as embedded files, and the Rust kit as a module. This crate is internal.

#[cfg(unix)]
#[path = "rust/src/lib.rs"]
pub mod rust;

/// The names and texts of files.
pub type Files = &'static [(&'static str, &'static str)];

/// The modules that help to write adapters in some languages, by their file names.
pub const MODULES: Files = &[
    ("locklab_adapter.py", include_str!("python/locklab_adapter.py")),
    ("locklab-sources.js", include_str!("node/locklab-sources.js")),
    ("locklab_sources.py", include_str!("python/locklab_sources.py")),
    ("locklab-adapter.js", include_str!("node/locklab-adapter.js")),
];

/// Lists a kit's build file and sources under the names that they have in an adapter.
macro_rules! kit {
    ($kit:literal $build:literal; $sources:literal: $($source:literal)*) => {
        &[
            (concat!("kit/", $build), include_str!(concat!($kit, $build))),
            $((concat!("kit/", $source), include_str!(concat!($kit, $sources, $source))),)*
        ]
    };
}

/// The files that a Go adapter gets.
pub const GO: Files = kit!("go/" "build.sh"; "": "go.mod" "adapter.go" "protocol.go");

/// The files that a Java adapter gets.
pub const JAVA: Files = kit!("java/" "build.sh"; "src/main/java/locklab/adapter/":
    "About.java" "Adapter.java" "Grant.java" "Holder.java" "Locklab.java" "Request.java"
    "Resource.java" "Settings.java");

/// The files that a Rust adapter gets.
pub const RUST: Files =
    kit!("rust/" "package.toml"; "": "src/lib.rs" "src/calls.rs" "src/protocol.rs");

/// The script that builds a Go adapter.
pub const GO_BUILD_SCRIPT: &str = include_str!("go/build.sh");

/// The script that builds a Java adapter.
pub const JAVA_BUILD_SCRIPT: &str = include_str!("java/build.sh");

/// The test of a new Python project.
pub const PYTHON_TEST: &str = include_str!("python/template/test_lock.py");

/// The test of a new Node.js project.
pub const NODE_TEST: &str = include_str!("node/example/lock.test.js");

/// The test of a new Go project.
pub const GO_TEST: &str = include_str!("go/example/main_test.go");

/// The test of a new Java project.
pub const JAVA_TEST: &str = include_str!("java/example/src/test/java/LockTest.java");

/// The test of a new Rust project.
pub const RUST_TEST: &str = include_str!("rust/lock.rs");
