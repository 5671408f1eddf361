//! The client as all groups of transactions use it: its options, and short ways to begin, read and write.

use std::sync::Arc;

use tikv_client::{
    Backoff, CheckLevel, ProtoLockInfo, Result, RetryOptions, Snapshot, TimestampExt, Transaction, TransactionClient,
    TransactionOptions,
};

use crate::suite::Suite;

pub struct Transactions {
    pub suite: Arc<Suite>,
    pub client: TransactionClient,
}

/// Options for transactions that may be dropped without an end. The client panics otherwise.
pub fn optimistic() -> TransactionOptions {
    TransactionOptions::new_optimistic().drop_check(CheckLevel::None)
}

/// A request that waits for a lock starts again at the new leader when the region's leader moves. The client's own limit of
/// ten such errors is reached within seconds if leaders move all the time.
const REGION_ERRORS: Backoff = Backoff::no_jitter_backoff(2, 200, 1_000);

pub fn pessimistic() -> TransactionOptions {
    let retry_options = RetryOptions { region_backoff: REGION_ERRORS, ..RetryOptions::default_pessimistic() };
    TransactionOptions::new_pessimistic().retry_options(retry_options).drop_check(CheckLevel::None)
}

/// Longer than the three seconds that the locks of a stopped client live.
pub const PATIENT: Backoff = Backoff::no_jitter_backoff(50, 500, 20);

pub fn patient(options: TransactionOptions) -> TransactionOptions {
    options.retry_options(RetryOptions { region_backoff: PATIENT, lock_backoff: PATIENT })
}

impl Transactions {
    pub fn new(suite: Arc<Suite>, client: TransactionClient) -> Transactions {
        Transactions { suite, client }
    }

    pub async fn begin(&self) -> Result<Transaction> {
        self.client.begin_with_options(optimistic()).await
    }

    pub async fn now(&self) -> Result<Snapshot> {
        Ok(self.client.snapshot(self.client.current_timestamp().await?, optimistic()))
    }

    pub async fn put(&self, pairs: impl IntoIterator<Item = (Vec<u8>, Vec<u8>)>) -> Result<u64> {
        let mut txn = self.begin().await?;
        for (key, value) in pairs {
            txn.put(key, value).await?;
        }
        Ok(txn.commit().await?.map_or(0, |ts| ts.version()))
    }

    /// The locks of this run; other programs may have left some. The client returns a lock twice if the request for its
    /// region was repeated.
    pub async fn locks(&self) -> Result<Vec<ProtoLockInfo>> {
        let now = self.client.current_timestamp().await?;
        let mut locks = self.client.scan_locks(&now, self.suite.named("")..self.suite.named("~"), 10_000).await?;
        locks.sort_by(|a, b| a.key.cmp(&b.key));
        locks.dedup_by(|a, b| a.key == b.key);
        Ok(locks)
    }
}
