//! Clients that stop in the middle of a commit. Their locks remain, and other clients decide how the transaction ends: it
//! is committed if its first key is, and else rolled back, at the latest when its time to live is over.

use tikv_client::transaction::{HeartbeatOption, ResolveLocksOptions};
use tikv_client::{Error, Result, TimestampExt, TransactionOptions};

use crate::client::{PATIENT, Transactions, optimistic, patient, pessimistic};

const KEYS: usize = 100;
/// Writes keys that lie in several regions, with a client that stops at `place`. Returns the start of the transaction.
async fn write_and_stop(t: &Transactions, options: TransactionOptions, place: &str, value: u8) -> Result<(u64, bool)> {
    let s = &t.suite;
    let mut txn = t.client.begin_with_options(options.heartbeat_option(HeartbeatOption::NoHeartbeat)).await?;
    for i in 0..KEYS {
        txn.put(s.key(i * 30), vec![value]).await?;
    }
    let action = if place == "after-prewrite" { "return" } else { "return(0)" };
    s.no_error(fail::cfg(place, action), "stop the client");
    let committed = txn.commit().await;
    tokio::task::yield_now().await;
    Ok((txn.start_timestamp().version(), committed.is_ok()))
}

async fn values(t: &Transactions) -> Result<Vec<Vec<u8>>> {
    let now = t.client.current_timestamp().await?;
    let mut view = t.client.snapshot(now, patient(optimistic()));
    Ok(view.batch_get((0..KEYS).map(|i| t.suite.key(i * 30))).await?.map(|pair| pair.1).collect())
}

pub async fn run(t: &Transactions) -> Result<()> {
    let s = &t.suite;
    t.put((0..KEYS).map(|i| (s.key(i * 30), vec![0]))).await?;

    // Before the first key is committed: a reader waits for the end of the locks' time, then rolls back.
    let (start_ts, is_committed) = write_and_stop(t, optimistic(), "after-prewrite", 1).await?;
    fail::remove("after-prewrite");
    s.check(!is_committed, || "the client did not stop before the commit".to_owned());
    let locks = t.locks().await?;
    s.equal(locks.len(), KEYS, "locks of a stopped client");
    s.check(locks.iter().all(|lock| lock.lock_version == start_ts && lock.primary_lock == s.key(0)), || {
        format!("locks: {locks:?}")
    });
    let mut impatient = t.client.begin_with_options(optimistic().no_resolve_locks()).await?;
    let refused = impatient.get(s.key(30)).await;
    s.check(matches!(refused, Err(Error::ResolveLockError(_))), || format!("get of a locked key: {refused:?}"));
    s.equal(values(t).await?, vec![vec![0]; KEYS], "values after the rollback of a stopped client");

    // The same through `cleanup_locks`, which does not wait.
    write_and_stop(t, optimistic(), "after-prewrite", 2).await?;
    fail::remove("after-prewrite");
    let now = t.client.current_timestamp().await?;
    let all = s.named("")..s.named("~");
    t.client.cleanup_locks(all.clone(), &now, ResolveLocksOptions::default()).await?;
    s.equal(t.locks().await?.len(), 0, "locks after the clean-up");
    s.equal(values(t).await?, vec![vec![0]; KEYS], "values after the clean-up");

    // Behind the commit of the first key: the transaction is committed.
    let (_, is_committed) = write_and_stop(t, optimistic(), "before-commit-secondary", 3).await?;
    s.check(is_committed, || "the client stopped before the commit".to_owned());
    s.equal(t.locks().await?.len(), KEYS - 1, "locks behind a commit");
    fail::remove("before-commit-secondary");
    s.equal(values(t).await?, vec![vec![3]; KEYS], "values after the commit of a stopped client");
    let left = t.client.resolve_locks(t.locks().await?, t.client.current_timestamp().await?, PATIENT).await?;
    s.equal(left.len(), 0, "locks that stay after `resolve_locks`");

    // With async commit a transaction is committed as soon as all its keys are locked. `cleanup_locks` finishes it
    // before its locks expire.
    write_and_stop(t, optimistic().use_async_commit(), "after-prewrite", 4).await?;
    fail::remove("after-prewrite");
    let now = t.client.current_timestamp().await?;
    let only_async = ResolveLocksOptions { async_commit_only: true, ..ResolveLocksOptions::default() };
    t.client.cleanup_locks(all.clone(), &now, only_async).await?;
    s.equal(t.locks().await?.len(), 0, "locks of an async commit after the clean-up");
    s.equal(values(t).await?, vec![vec![4]; KEYS], "values after an async commit of a stopped client");

    // With pessimistic locks only: their time to live is 20 seconds.
    let mut txn = t.client.begin_with_options(pessimistic()).await?;
    txn.lock_keys((0..KEYS).map(|i| s.key(i * 30))).await?;
    drop(txn);
    let now = t.client.current_timestamp().await?;
    s.equal(t.locks().await?.len(), KEYS, "pessimistic locks of a stopped client");
    t.client.cleanup_locks(all, &now, ResolveLocksOptions::default()).await?;
    s.equal(t.locks().await?.len(), 0, "pessimistic locks after the clean-up");
    Ok(())
}
