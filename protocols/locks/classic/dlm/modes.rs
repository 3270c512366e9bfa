//! Conversion rules: which modes include others, which mode a blocking lock converts to, and when
//! the value block is transferred.

use locklab_contract::contract::Mode;

/// Returns true if a lock in the mode `held` allows all that `wanted` does.
pub(super) fn covers(held: Mode, wanted: Mode) -> bool {
    Mode::ALL.into_iter().all(|other| wanted.goes_with(other) || !held.goes_with(other))
}

/// Returns the strictest mode that two modes both cover.
pub(super) fn common(one: Mode, other: Mode) -> Mode {
    let both = |part: &Mode| covers(one, *part) && covers(other, *part);
    Mode::ALL.into_iter().rev().find(both).unwrap_or(Mode::Null)
}

/// Returns the strictest part of a mode that goes with the one that somebody else wants.
pub(super) fn gives_way(held: Mode, wanted: Mode) -> Mode {
    let parts = Mode::ALL.into_iter().rev().filter(|part| covers(held, *part));
    parts.into_iter().find(|part| part.goes_with(wanted)).unwrap_or(Mode::Null)
}

/// Returns true if a lock in this mode allows to write while nobody else does.
pub(super) fn writes_alone(mode: Mode) -> bool {
    matches!(mode, Mode::ProtectedWrite | Mode::Exclusive)
}

/// The way that a value block takes with a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ValueWay {
    /// From the resource to the node, with the grant.
    ToNode,
    /// From the node to the resource.
    ToResource,
}

/// Returns the way of the value block where a lock in one mode is converted to another; `None` stands
/// for no lock.
pub(super) fn value_way(granted: Option<Mode>, wanted: Option<Mode>) -> Option<ValueWay> {
    if granted.is_some_and(writes_alone) && wanted <= granted {
        Some(ValueWay::ToResource)
    } else if wanted.is_some() && wanted >= granted {
        Some(ValueWay::ToNode)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The modes in the order of the tables, with none before them.
    fn all() -> impl Iterator<Item = Option<Mode>> {
        std::iter::once(None).chain(Mode::ALL.map(Some))
    }

    #[test]
    fn a_conversion_stands_in_line_if_it_asks_for_more() {
        // `__quecvt_compat_matrix` of `fs/dlm/lock.c`: from the row to the column.
        const TABLE: [[u8; 6]; 6] = [
            // NL CR CW PR PW EX
            [0, 1, 1, 1, 1, 1],
            [0, 0, 1, 1, 1, 1],
            [0, 0, 0, 1, 1, 1],
            [0, 0, 1, 0, 1, 1],
            [0, 0, 0, 0, 0, 1],
            [0, 0, 0, 0, 0, 0],
        ];
        for (held, row) in Mode::ALL.into_iter().zip(TABLE) {
            for (wanted, cell) in Mode::ALL.into_iter().zip(row) {
                assert_eq!(covers(held, wanted), cell == 0, "{held} to {wanted}");
            }
        }
    }

    #[test]
    fn a_value_block_goes_where_the_table_says() {
        // `dlm_lvb_operations` of `fs/dlm/lock.c`: 1 to the node, 0 to the resource, -1 nowhere.
        const TABLE: [[i8; 7]; 7] = [
            // UN NL CR CW PR PW EX
            [-1, 1, 1, 1, 1, 1, 1],
            [-1, 1, 1, 1, 1, 1, 1],
            [-1, -1, 1, 1, 1, 1, 1],
            [-1, -1, -1, 1, 1, 1, 1],
            [-1, -1, -1, -1, 1, 1, 1],
            [0, 0, 0, 0, 0, 0, 1],
            [0, 0, 0, 0, 0, 0, 0],
        ];
        for (granted, row) in all().zip(TABLE) {
            for (wanted, cell) in all().zip(row) {
                let expected = match cell {
                    1 => Some(ValueWay::ToNode),
                    0 => Some(ValueWay::ToResource),
                    _ => None,
                };
                assert_eq!(value_way(granted, wanted), expected, "{granted:?} to {wanted:?}");
            }
        }
    }

    #[test]
    fn two_modes_have_the_lesser_one_in_common() {
        for one in Mode::ALL {
            for other in Mode::ALL {
                let apart = [one.min(other), one.max(other)]
                    == [Mode::ConcurrentWrite, Mode::ProtectedRead];
                let expected = if apart { Mode::ConcurrentRead } else { one.min(other) };
                assert_eq!(common(one, other), expected, "{one} and {other}");
            }
        }
    }

    #[test]
    fn whoever_gives_way_keeps_what_is_in_nobodys_way() {
        use Mode::*;
        const TABLE: [[Mode; 6]; 6] = [
            // for NL, CR, CW, PR, PW, EX
            [Null, Null, Null, Null, Null, Null],
            [ConcurrentRead, ConcurrentRead, ConcurrentRead, ConcurrentRead, ConcurrentRead, Null],
            [
                ConcurrentWrite,
                ConcurrentWrite,
                ConcurrentWrite,
                ConcurrentRead,
                ConcurrentRead,
                Null,
            ],
            [ProtectedRead, ProtectedRead, ConcurrentRead, ProtectedRead, ConcurrentRead, Null],
            [ProtectedWrite, ProtectedWrite, ConcurrentWrite, ProtectedRead, ConcurrentRead, Null],
            [Exclusive, ProtectedWrite, ConcurrentWrite, ProtectedRead, ConcurrentRead, Null],
        ];
        for (held, row) in Mode::ALL.into_iter().zip(TABLE) {
            for (wanted, cell) in Mode::ALL.into_iter().zip(row) {
                assert_eq!(gives_way(held, wanted), cell, "{held} for {wanted}");
            }
        }
    }
}
