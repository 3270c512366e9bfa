//! A list of rows of numbers, compressed so that any row can still be read at once.
//!
//! Neighbouring rows have similar numbers. Within a block of rows, each column is therefore stored
//! as multiples of a step above its minimum, in as few bits as the largest one needs.

/// The number of rows in a block.
pub(super) const BLOCK: usize = 1024;

/// Rows of `N` numbers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Packed<const N: usize> {
    blocks: Vec<Block<N>>,
    /// The rows after the last full block.
    tail: Vec<[i128; N]>,
}

#[derive(Clone, Debug)]
struct Block<const N: usize> {
    columns: [Column; N],
    /// The number of bits in a row.
    width: usize,
    words: Box<[u64]>,
}

#[derive(Clone, Copy, Debug)]
struct Column {
    minimum: i128,
    step: u128,
    /// The first of its bits in a row, and their number.
    offset: usize,
    width: usize,
}

/// A row whose numbers are unpacked only if they are used.
#[derive(Clone, Copy)]
pub(crate) struct Cells<'a, const N: usize>(Place<'a, N>);

#[derive(Clone, Copy)]
enum Place<'a, const N: usize> {
    /// The first bit of the row.
    Block(&'a Block<N>, usize),
    Tail(&'a [i128; N]),
}

impl Column {
    fn fit(numbers: impl Iterator<Item = i128> + Clone, offset: usize) -> Self {
        let extremes = |(min, max): (i128, i128), it| (min.min(it), max.max(it));
        let (minimum, maximum) = numbers.clone().fold((i128::MAX, i128::MIN), extremes);
        let range = maximum.abs_diff(minimum);
        let mut step = range.max(1);
        for number in numbers {
            if step == 1 {
                break;
            }
            let mut rest = number.abs_diff(minimum) % step;
            while rest != 0 {
                (step, rest) = (rest, step % rest);
            }
        }
        let width = (u128::BITS - (range / step).leading_zeros()) as usize;
        Self { minimum, step, offset, width }
    }
}

impl<const N: usize> Block<N> {
    fn new(rows: &[[i128; N]]) -> Self {
        let mut width = 0;
        let columns: [Column; N] = std::array::from_fn(|at| {
            let column = Column::fit(rows.iter().map(|row| row[at]), width);
            width += column.width;
            column
        });
        let mut words = vec![0; (rows.len() * width).div_ceil(64) + 1].into_boxed_slice();
        let mut write = |bit: usize, bits: u64| {
            let shifted = u128::from(bits) << (bit % 64);
            words[bit / 64] |= shifted as u64;
            words[bit / 64 + 1] |= (shifted >> 64) as u64;
        };
        for (at, column) in columns.iter().enumerate().filter(|(_, it)| it.width > 0) {
            for (row, bit) in rows.iter().zip((column.offset..).step_by(width)) {
                let distance = row[at].abs_diff(column.minimum);
                let steps = if column.step == 1 { distance } else { distance / column.step };
                write(bit, steps as u64);
                if column.width > 64 {
                    write(bit + 64, (steps >> 64) as u64);
                }
            }
        }
        Self { columns, width, words }
    }

    /// Returns from 1 to 64 bits.
    #[inline(always)]
    fn bits(&self, start: usize, width: usize) -> u128 {
        let word = |at: usize| self.words.get(at).map_or(0, |word| u128::from(*word));
        let pair = word(start / 64 + 1) << 64 | word(start / 64);
        u128::from((pair >> (start % 64)) as u64 & u64::MAX >> (width.wrapping_neg() % 64))
    }
}

impl<const N: usize> Cells<'_, N> {
    /// Returns the number in a column. Nothing here can panic, so the compiler removes the call if
    /// its result is not used.
    #[inline(always)]
    pub(crate) fn get(self, column: usize) -> i128 {
        let (block, row) = match self.0 {
            Place::Block(block, row) => (block, row),
            Place::Tail(numbers) => return numbers[column],
        };
        let Column { minimum, step, offset, width } = block.columns[column];
        let start = row.wrapping_add(offset);
        let steps = match width {
            0 => return minimum,
            1..=64 => block.bits(start, width),
            _ => block.bits(start.wrapping_add(64), width - 64) << 64 | block.bits(start, 64),
        };
        minimum.wrapping_add_unsigned(steps.wrapping_mul(step))
    }
}

impl<const N: usize> Packed<N> {
    pub(crate) fn len(&self) -> usize {
        self.blocks.len() * BLOCK + self.tail.len()
    }

    pub(crate) fn push(&mut self, row: [i128; N]) {
        self.tail.push(row);
        if self.tail.len() == BLOCK {
            self.blocks.push(Block::new(&self.tail));
            self.tail.clear();
        }
    }

    /// Panics if there is no such row.
    #[inline(always)]
    pub(crate) fn row(&self, index: usize) -> Cells<'_, N> {
        Cells(match self.blocks.get(index / BLOCK) {
            Some(block) => Place::Block(block, (index % BLOCK).wrapping_mul(block.width)),
            None => Place::Tail(&self.tail[index - self.blocks.len() * BLOCK]),
        })
    }

    /// Returns how many rows begin with numbers that are less than `limit`, in a sorted list.
    pub(crate) fn count_below<const M: usize>(&self, limit: [i128; M]) -> usize {
        let (mut low, mut high) = (0, self.len());
        while low < high {
            let middle = low.midpoint(high);
            let cells = self.row(middle);
            match std::array::from_fn(|column| cells.get(column)) < limit {
                true => low = middle + 1,
                false => high = middle,
            }
        }
        low
    }

    /// Returns the rows, and frees each block after its last one.
    pub(crate) fn into_rows(self) -> impl Iterator<Item = [i128; N]> {
        let rows = |block: Block<N>| {
            (0..BLOCK).map(move |row| {
                let cells = Cells(Place::Block(&block, row * block.width));
                std::array::from_fn(|column| cells.get(column))
            })
        };
        self.blocks.into_iter().flat_map(rows).chain(self.tail)
    }
}

impl<const N: usize> FromIterator<[i128; N]> for Packed<N> {
    fn from_iter<I: IntoIterator<Item = [i128; N]>>(rows: I) -> Self {
        let mut packed = Self::default();
        rows.into_iter().for_each(|row| packed.push(row));
        packed.tail.shrink_to_fit();
        packed
    }
}

impl Packed<1> {
    pub(crate) fn get(&self, index: usize) -> Option<i128> {
        (index < self.len()).then(|| self.row(index).get(0))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = i128> {
        (0..self.len()).map(|index| self.row(index).get(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_of_every_width_are_exact() {
        for width in 0..128 {
            let scattered = |at: i128| at.wrapping_mul(i128::MAX / 777) >> (127 - width);
            let extreme = |at: i128| [i128::MIN, i128::MAX, 0][at as usize % 3];
            let row = |at| [at % 7, scattered(at), -5, extreme(at), (at - 9) * 10_i128.pow(20)];
            let rows = Vec::from_iter((0..BLOCK as i128 + 3).map(row));
            let packed = Packed::from_iter(rows.iter().copied());
            for (index, row) in rows.iter().enumerate() {
                assert_eq!(packed.row(index).get(1), row[1], "{width} bits, row {index}");
            }
            assert!(packed.into_rows().eq(rows), "{width} bits");
        }
    }

    #[test]
    fn a_column_needs_only_the_bits_in_which_it_varies() {
        let row = |at: i128| [(1_767_607_200_000 + at) * 10_i128.pow(15), 7, at % 4];
        let block = Block::new(&Vec::from_iter((0..BLOCK as i128).map(row)));
        assert_eq!(block.columns.map(|it| it.width), [10, 0, 2]);
    }
}
