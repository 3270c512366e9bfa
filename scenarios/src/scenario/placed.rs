//! Values that keep their source spans for error messages.

use super::error::FormError;
use locklab_contract::text::{duration, percent};
use locklab_sim::bounds::NumberBounds;
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use toml::Spanned;

/// A table with string keys, whose keys and values keep their source spans.
pub(super) type Named<T> = BTreeMap<Spanned<String>, Spanned<T>>;

/// A duration in file syntax, as a type that `Spanned` can wrap.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Lasts(#[serde(with = "duration")] pub(super) Duration);

/// Deserializes a whole percentage, with or without a percent sign.
pub(super) fn whole_percent<'de, D: Deserializer<'de>>(from: D) -> Result<Spanned<u32>, D::Error> {
    #[derive(Deserialize)]
    #[serde(transparent)]
    struct Whole(#[serde(deserialize_with = "percent::deserialize_whole")] u32);

    let whole = Spanned::<Whole>::deserialize(from)?;
    Ok(Spanned::new(whole.span(), whole.into_inner().0))
}

/// [`whole_percent`] for an optional key.
pub(super) fn some_percent<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Option<Spanned<u32>>, D::Error> {
    whole_percent(from).map(Some)
}

/// Wraps a value with an empty span.
pub(super) fn placed<T>(value: T) -> Spanned<T> {
    Spanned::new(0..0, value)
}

/// Rejects a number that is outside its bounds.
pub(super) fn within<T: Copy + TryInto<u64>>(
    bounds: &NumberBounds,
    number: &Spanned<T>,
) -> Result<(), FormError> {
    let value = (*number.as_ref()).try_into().unwrap_or(u64::MAX);
    bounds.check(value).map_err(|wrong| FormError::new(number.span(), wrong))
}
