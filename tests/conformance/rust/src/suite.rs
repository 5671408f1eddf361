//! Counts checks, prints a line for each group, and makes the keys and values of a run.

use std::fmt::{Debug, Display};
use std::future::Future;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use rand::SeedableRng;
use rand::rngs::StdRng;
use tikv_client::{Error, ProtoKeyError, Result};

use crate::cluster::Cluster;

/// Of a group. The slowest takes ten seconds; one that hangs must not cost the whole run.
const GROUP_LIMIT: Duration = Duration::from_secs(60);
/// Failures after these are counted, but not printed.
const PRINTED_FAILURES: u64 = 20;

pub struct Suite {
    pub cluster: Cluster,
    seed: u64,
    only: String,
    prefix: String,
    passed: AtomicU64,
    failed: AtomicU64,
}

impl Suite {
    pub fn new(cluster: Cluster, seed: u64, only: String) -> Suite {
        let prefix = format!("rust/{}/", std::process::id());
        Suite { cluster, seed, only, prefix, passed: AtomicU64::new(0), failed: AtomicU64::new(0) }
    }

    pub fn check(&self, ok: bool, what: impl FnOnce() -> String) {
        if ok {
            self.passed.fetch_add(1, Relaxed);
        } else if self.failed.fetch_add(1, Relaxed) < PRINTED_FAILURES {
            println!("FAIL {}", what());
        }
    }

    pub fn equal<T: PartialEq + Debug>(&self, got: T, expected: T, what: impl Display) {
        self.check(got == expected, || format!("{what}: {got:?} instead of {expected:?}"));
    }

    pub fn no_error<T, E: Debug>(&self, result: std::result::Result<T, E>, what: &str) -> Option<T> {
        match result {
            Ok(value) => {
                self.check(true, String::new);
                Some(value)
            }
            Err(error) => {
                self.check(false, || format!("{what}: {error:?}"));
                None
            }
        }
    }

    pub fn first_answer(&self, waited: Result<Duration>, limit: Duration) {
        if let Some(waited) = self.no_error(waited, "first answer") {
            println!("first answer after {} ms", waited.as_millis());
            self.check(waited < limit, || format!("the first answer took {waited:?}"));
        }
    }

    /// An error that ends the group is one failure.
    pub async fn group(&self, name: &str, checks: impl Future<Output = Result<()>>) {
        if !name.contains(&self.only) {
            return;
        }
        let (passed, failed) = (self.passed.load(Relaxed), self.failed.load(Relaxed));
        let started = Instant::now();
        match tokio::time::timeout(GROUP_LIMIT, checks).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => self.check(false, || format!("{name}: {error:?}")),
            Err(_) => self.check(false, || format!("{name}: not finished after {GROUP_LIMIT:?}")),
        }
        let failures = self.failed.load(Relaxed) - failed;
        let checks = self.passed.load(Relaxed) - passed + failures;
        println!("{name:<42} {checks:>6} checks {failures:>4} failed {:>6} ms", started.elapsed().as_millis());
    }

    pub fn finish(&self) -> bool {
        let failed = self.failed.load(Relaxed);
        println!("{} passed, {failed} failed", self.passed.load(Relaxed));
        failed == 0
    }

    /// The same numbers for each run with this seed. `stream` keeps the groups apart.
    pub fn random(&self, stream: u64) -> StdRng {
        StdRng::seed_from_u64(self.seed << 16 | stream)
    }

    pub fn key(&self, i: usize) -> Vec<u8> {
        self.named(&format!("{i:08}"))
    }

    pub fn named(&self, name: &str) -> Vec<u8> {
        format!("{}{name}", self.prefix).into_bytes()
    }

    /// Some values are longer than 255 bytes: stores keep those apart from the record of the commit.
    pub fn value(&self, i: usize) -> Vec<u8> {
        format!("value-{i}-{i:0width$}", width = 10 + i % 5 * 100).into_bytes()
    }
}

/// What the store said about a key, inside the errors that the client puts around it.
pub fn key_error(error: &Error) -> Option<&ProtoKeyError> {
    match error {
        Error::KeyError(found) => Some(found),
        Error::MultipleKeyErrors(all) | Error::ExtractedErrors(all) => all.iter().find_map(key_error),
        Error::PessimisticLockError { inner, .. } | Error::UndeterminedError(inner) => key_error(inner),
        _ => None,
    }
}
