//! The text of the [advice](locklab_limits::advice), shared by terminal and HTML output.

pub(crate) mod summary;
pub(crate) mod wording;
