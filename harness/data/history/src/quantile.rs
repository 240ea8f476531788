//! Quantiles by nearest rank: the smallest value that at least the given share of values does not exceed.
//!
//! Quantiles are given in millionths, so 990,000 is the 99th percentile.

/// The median, in millionths.
pub const MEDIAN: u32 = 500_000;

/// The rank of a quantile among `count` ascending values. The smallest value has rank 1.
pub fn nearest_rank(count: u64, quantile_per_million: u32) -> u64 {
    let rank = (u128::from(count) * u128::from(quantile_per_million)).div_ceil(1_000_000);
    rank.max(1) as u64
}

/// The value at a quantile of ascending values; `None` without values.
pub fn at_quantile<T: Copy>(rising: &[T], quantile_per_million: u32) -> Option<T> {
    let rank = nearest_rank(rising.len() as u64, quantile_per_million);
    rising.get(rank as usize - 1).copied()
}

#[cfg(test)]
mod tests {
    use super::at_quantile;

    #[test]
    fn a_quantile_is_a_value_by_nearest_rank() {
        assert_eq!(at_quantile(&[15, 30, 35, 45], 0), Some(15));
        assert_eq!(at_quantile(&[15, 30, 35, 45], 500_000), Some(30));
        assert_eq!(at_quantile(&[15, 30, 35, 45], 500_001), Some(35));
        assert_eq!(at_quantile(&[15, 30, 35, 45], 1_000_000), Some(45));
        assert_eq!(at_quantile::<u64>(&[], 500_000), None);
    }
}
