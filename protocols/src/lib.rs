//! The list of built-in [`locks`], and the [`profiles`] of the products that they imitate.

pub mod locks;
pub mod profiles;
