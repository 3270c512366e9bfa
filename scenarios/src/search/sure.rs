//! Upper confidence bounds on a failure rate, from runs without a failure.

/// Returns the 95 % upper confidence bound on the failure rate after `n = clean_runs` runs without
/// a failure, or 1 for no runs. This is the exact bound `1 - 0.05^(1/n)`, which approaches the rule
/// of three, `3/n` (Hanley and Lippman-Hand 1983).
pub fn failure_rate_at_most(clean_runs: u64) -> f64 {
    if clean_runs == 0 { 1.0 } else { -f64::exp_m1(f64::ln(0.05) / clean_runs as f64) }
}

/// Returns the probability of `clean_runs` runs without a failure, if failures still occur at
/// `former_rate`.
pub fn chance_still_there(former_rate: f64, clean_runs: u64) -> f64 {
    f64::powf(1.0 - former_rate.clamp(0.0, 1.0), clean_runs as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_exact_bound_is_close_to_the_rule_of_three() {
        assert!((failure_rate_at_most(1) - 0.95).abs() < 1e-9);
        assert!((failure_rate_at_most(0) - 1.0).abs() < 1e-9);
        for runs in [100_u64, 10_000] {
            let rule = 3.0 / runs as f64;
            assert!((failure_rate_at_most(runs) / rule - 1.0).abs() < 0.02);
        }
    }

    #[test]
    fn a_1_percent_failure_rate_is_missed_by_299_runs_5_percent_of_the_time() {
        assert!((chance_still_there(0.01, 299) - 0.0495).abs() < 1e-3);
        assert!((chance_still_there(1.0, 1)).abs() < 1e-9);
    }
}
