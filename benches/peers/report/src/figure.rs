//! A time or a ratio of times, with its value in each run.

use std::array;
use std::ops::Div;

/// The number of runs that `compare` makes.
pub const RUNS: usize = 3;

#[derive(Clone, Copy)]
pub struct Figure(pub [f64; RUNS]);

impl Figure {
    /// The lower of the two values in each run.
    pub fn min(self, other: Figure) -> Figure {
        Figure(array::from_fn(|run| self.0[run].min(other.0[run])))
    }

    pub fn lowest(self) -> f64 {
        self.0.into_iter().fold(f64::INFINITY, f64::min)
    }

    pub fn highest(self) -> f64 {
        self.0.into_iter().fold(0.0, f64::max)
    }

    /// A time is shown as its lowest value, because noise only adds to it.
    pub fn lowest_text(self) -> String {
        rounded(self.lowest())
    }

    /// The best speed in GB/s, if this is the time in µs for `len` bytes.
    pub fn speed_text(self, len: u32) -> String {
        rounded(f64::from(len) / self.lowest() / 1000.0)
    }

    pub fn range_text(self) -> String {
        range_text(&self.0)
    }
}

/// Divides run by run, so that a ratio never mixes two runs.
impl Div for Figure {
    type Output = Figure;

    fn div(self, baseline: Figure) -> Figure {
        Figure(array::from_fn(|run| self.0[run] / baseline.0[run]))
    }
}

/// The lowest and the highest value, or one number if both round to it.
pub fn range_text(values: &[f64]) -> String {
    let lowest = rounded(values.iter().copied().fold(f64::INFINITY, f64::min));
    let highest = rounded(values.iter().copied().fold(0.0, f64::max));
    if lowest == highest { lowest } else { format!("{lowest} to {highest}") }
}

/// Rounds to two significant digits. Further digits would be noise.
fn rounded(value: f64) -> String {
    let scientific = format!("{value:.1e}");
    let exponent: i32 = scientific.split_once('e').and_then(|(_, exponent)| exponent.parse().ok()).unwrap_or(0);
    let nearest: f64 = scientific.parse().unwrap_or(value);
    let decimals = usize::try_from(1 - exponent).unwrap_or(0);
    format!("{nearest:.decimals$}")
}
