//! `locklab test DIR --new` for an existing project.

use super::reporter::command;
use crate::error::CliError;
use crate::output;
use locklab_formats::exit::Exit;
use locklab_real::application_test::APP_FILE;
use locklab_text::terminal::many;
use locklab_text::visible::{visible, visible_path};
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

pub(super) use locklab_import::{directory, source};

pub(super) fn run(argument: &Path) -> Result<Exit, CliError> {
    let directory = directory(argument);
    let file = directory.join(APP_FILE);
    if file.symlink_metadata().is_ok() {
        let shown = visible_path(&file);
        return Err(CliError::asked(format!(
            "`{shown}` already exists; move it away to get a new one"
        )));
    }
    let translation = locklab_import::translate(argument).map_err(CliError::asked)?;
    let write = || {
        let permissions = std::fs::Permissions::from_mode(0o666);
        let mut new = tempfile::Builder::new().permissions(permissions).tempfile_in(directory)?;
        new.as_file_mut().write_all(translation.text.as_bytes())?;
        new.persist_noclobber(&file).map_err(|why| why.error)
    };
    write().map_err(|why| CliError::unwritable(&file, &why))?;
    let mut text = format!(
        "Wrote {} from {}, with {} and {}.\n",
        visible_path(&file),
        visible(&translation.sources.join(" and ")),
        many(translation.servers, "server"),
        many(translation.workers, "worker"),
    );
    if !translation.notes.is_empty() {
        text += "\nIt differs from the project in these ways:\n";
        text.extend(translation.notes.iter().map(|note| format!("  - {}\n", visible(note))));
    }
    let test = visible(&command("test", directory)).into_owned();
    output::print(&format!(
        "{text}\nRead it, and add an `[[invariant]]`. If the project only waits for requests, also add a worker that sends some. Then run\n  {test}\n"
    ));
    Ok(Exit::Fine)
}
