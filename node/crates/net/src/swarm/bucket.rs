//! The token bucket that limits the requests and messages of one peer, and this node's requests to it.

use horahora_protocol::Timestamp;

/// The requests and gossip messages that a node accepts from one peer. More are a flood.
pub(super) const RECEIVED: Rate = Rate { per_second: 50.0, burst: 100.0 };
/// The requests that a node sends to one peer. The rest of [`RECEIVED`] is for its gossip, and for requests that a slow
/// network delivers together.
pub(super) const SENT: Rate = Rate { per_second: 40.0, burst: 70.0 };

/// Maximum number of tokens: per second on average, and at once.
#[derive(Debug, Clone, Copy)]
pub(super) struct Rate {
    per_second: f64,
    burst: f64,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Bucket {
    rate: Rate,
    tokens: f64,
    at: Timestamp,
}

impl Bucket {
    pub(super) fn full(rate: Rate, now: Timestamp) -> Self {
        Self { rate, tokens: rate.burst, at: now }
    }

    pub(super) fn is_full(&self, now: Timestamp) -> bool {
        self.tokens_at(now) >= self.rate.burst
    }

    /// Takes one token. Returns false if none is left.
    pub(super) fn spend(&mut self, now: Timestamp) -> bool {
        self.tokens = self.tokens_at(now);
        self.at = now;
        let has_token = self.tokens >= 1.0;
        if has_token {
            self.tokens -= 1.0;
        }
        has_token
    }

    fn tokens_at(&self, now: Timestamp) -> f64 {
        let gained = now.ms_since(self.at) as f64 / 1000.0 * self.rate.per_second;
        (self.tokens + gained).min(self.rate.burst)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_return_at_a_fixed_rate_up_to_one_burst() {
        let mut bucket = Bucket::full(RECEIVED, Timestamp(0));
        let accepted =
            [0, 0, 500, 1_500, 60_000].map(|ms| (0..1_000).filter(|_| bucket.spend(Timestamp(ms))).count());
        assert_eq!(accepted, [100, 0, 25, 50, 100]);
    }
}
