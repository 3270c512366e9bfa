//! The text of a scenario file, and the steps that turn it into a scenario.

use super::check::{Strictness, check};
use super::error::FormError;
use super::form::Form;
use super::{KnownLocks, Scenario, ScenarioError, region_targets, upgrade};
use crate::input::read_toml;
use locklab_sim::network::Transport;
use serde::Deserialize;
use std::ops::Range;
use std::path::Path;
use toml::Spanned;
use toml::de::{DeTable, Deserializer};

/// A parsed TOML document, in which every key and value has its source span.
pub(crate) type Document<'a> = Spanned<DeTable<'a>>;

/// A text, with the name that errors give it.
pub(crate) struct Source {
    pub(super) name: String,
    pub(super) text: String,
}

impl Source {
    /// Reads a file. `help` is shown if that fails.
    pub(crate) fn read(file: &Path, help: &str) -> Result<Self, ScenarioError> {
        // Escape line breaks, so that a file name cannot forge a line of output.
        let name = file.display().to_string().replace('\n', "\\n").replace('\r', "\\r");
        let text = read_toml(file).map_err(|error| ScenarioError::unread(&name, &error, help))?;
        Ok(Self { name, text })
    }

    pub(crate) fn document(&self) -> Result<Document<'_>, ScenarioError> {
        DeTable::parse(&self.text).map_err(|error| self.syntax_error(&error))
    }

    /// Returns the number of the line that contains this offset.
    pub(crate) fn line(&self, offset: usize) -> usize {
        self.text[..offset].matches('\n').count() + 1
    }

    pub(crate) fn error(&self, place: Range<usize>, message: &str, help: &str) -> ScenarioError {
        FormError::new(place, message).help(help).at(&self.name, &self.text)
    }

    fn syntax_error(&self, error: &toml::de::Error) -> ScenarioError {
        ScenarioError::of_toml(&self.name, &self.text, error)
    }

    /// Validates a document that was parsed from this text, and then edited.
    pub(crate) fn lenient(
        &self,
        document: Document<'_>,
        locks: &KnownLocks<'_>,
    ) -> Result<Scenario, ScenarioError> {
        let scenario = self.validate(document, locks, Strictness::Lenient);
        scenario.map_err(|error| error.with_hint(&self.text, locks))
    }

    pub(super) fn parse(
        &self,
        locks: &KnownLocks<'_>,
        strictness: Strictness,
    ) -> Result<Scenario, ScenarioError> {
        let scenario = self.document().and_then(|it| self.validate(it, locks, strictness));
        scenario.map_err(|error| error.with_hint(&self.text, locks))
    }

    fn validate(
        &self,
        mut document: Document<'_>,
        locks: &KnownLocks<'_>,
        strictness: Strictness,
    ) -> Result<Scenario, ScenarioError> {
        let placed = |error: FormError| error.at(&self.name, &self.text);
        if document.get_ref().get("fault").is_some_and(region_targets::occur_in)
            && let Some((key, mut faults)) = document.get_mut().remove_entry("fault")
        {
            let calm = self.validate(document.clone(), locks, strictness)?;
            region_targets::expand(&mut faults, &calm, locks).map_err(placed)?;
            document.get_mut().insert(key, faults);
        }
        let network = document.get_ref().get("network");
        let has_transport = network.is_some_and(|it| it.get_ref().get("transport").is_some());
        let is_saved = upgrade::has_every_key(document.get_ref());
        let form = Form::deserialize(Deserializer::from(document));
        let mut form = form.map_err(|error| self.syntax_error(&error))?;
        if !has_transport && (is_saved || form.is_about_datagrams()) {
            form.network.get_mut().transport = Transport::Datagrams;
        }
        check(form, locks, strictness).map_err(placed)
    }
}
