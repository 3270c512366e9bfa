//! Whole campaigns of `locklab test` on applications and their real servers. `.ci/release products` runs them.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod deployments;
mod excuses;
mod isolation;
mod planning;
mod races;
mod rare_work;
mod rejections;
mod servers;
#[path = "../thorough/applications/shop.rs"]
mod shop;
#[path = "../processes/small_lock.rs"]
#[expect(dead_code, reason = "the other tests use the rest")]
mod small_lock;

use shop::{CHECK, HTTP, NO_RETRY, Project, WORK, is_installed};
