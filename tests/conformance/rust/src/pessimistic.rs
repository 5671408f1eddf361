//! Pessimistic transactions: keys are locked when they are written or read for an update.

use std::time::Duration;

use tikv_client::{Error, Result, TimestampExt, Transaction};
use tokio::time::{sleep, timeout};

use crate::client::{Transactions, optimistic, pessimistic};
use crate::suite::key_error;

/// Tries again with a newer timestamp after a conflict, as a SQL statement does: a lock that was waited for is refused
/// when its key was written meanwhile.
async fn lock(txn: &mut Transaction, key: Vec<u8>) -> Result<Option<Vec<u8>>> {
    loop {
        match txn.get_for_update(key.clone()).await {
            Err(error) if key_error(&error).is_some_and(|found| found.conflict.is_some()) => {}
            result => return result,
        }
    }
}

/// The transaction that holds the key, or the whole result if it does not name one.
fn holder_in<T: std::fmt::Debug>(result: &Result<T>) -> std::result::Result<u64, String> {
    result.as_ref().err().and_then(holder_of).ok_or_else(|| format!("{result:?}"))
}

fn holder_of(error: &Error) -> Option<u64> {
    match error {
        Error::ResolveLockError(locks) => locks.first().map(|lock| lock.lock_version),
        Error::PessimisticLockError { inner, .. } => holder_of(inner),
        Error::MultipleKeyErrors(all) | Error::ExtractedErrors(all) => all.iter().find_map(holder_of),
        _ => None,
    }
}

pub async fn locks(t: &Transactions) -> Result<()> {
    let s = &t.suite;
    let key = s.key(60);
    let mut holder = t.client.begin_with_options(pessimistic()).await?;
    t.put([(key.clone(), vec![1])]).await?;
    s.equal(holder.get(key.clone()).await?, Some(s.value(60)), "get sees the start of the transaction");
    s.equal(holder.get_for_update(key.clone()).await?, Some(vec![1]), "get for update sees the newest value");
    let ttl = holder.send_heart_beat().await?;
    s.check(ttl >= 20_000, || format!("ttl after a heart beat: {ttl}"));

    let start_ts = Ok(holder.start_timestamp().version());
    let mut other = t.client.begin_with_options(pessimistic().no_resolve_locks()).await?;
    let refused = other.lock_keys([key.clone()]).await;
    s.equal(holder_in(&refused), start_ts.clone(), "holder of a pessimistic lock");
    let mut other = t.client.begin_with_options(optimistic().no_resolve_locks()).await?;
    other.put(key.clone(), vec![3]).await?;
    let refused = other.commit().await;
    s.equal(holder_in(&refused), start_ts, "holder that an optimistic writer meets");
    s.equal(t.now().await?.get(key.clone()).await?, Some(vec![1]), "a pessimistic lock does not stop readers");

    let mut waiter = t.client.begin_with_options(pessimistic()).await?;
    let mut waiting = Box::pin(lock(&mut waiter, key.clone()));
    let early = timeout(Duration::from_millis(300), &mut waiting).await;
    s.check(early.is_err(), || format!("two transactions hold one lock: {early:?}"));
    holder.put(key.clone(), vec![2]).await?;
    let (committed, seen) = futures::join!(holder.commit(), waiting);
    committed?;
    s.equal(seen?, Some(vec![2]), "the waiting transaction reads what the holder wrote");
    waiter.put(key.clone(), vec![3]).await?;
    waiter.commit().await?;
    s.equal(t.now().await?.get(key).await?, Some(vec![3]), "both wrote");

    let keys: Vec<_> = (0..3000).step_by(100).map(|i| s.key(i)).chain([s.named("absent")]).collect();
    let mut txn = t.client.begin_with_options(pessimistic()).await?;
    let expected = t.now().await?.batch_get(keys.clone()).await?.count();
    s.equal(txn.batch_get_for_update(keys.clone()).await?.len(), expected, "keys of a batch get for update");
    s.equal(t.locks().await?.len(), keys.len(), "locks in many regions");
    txn.rollback().await?;
    s.equal(t.locks().await?.len(), 0, "locks after a rollback");

    let mut txn = t.client.begin_with_options(pessimistic()).await?;
    txn.lock_keys(keys.clone()).await?;
    txn.delete(s.key(100)).await?;
    txn.commit().await?;
    s.equal(t.now().await?.get(s.key(100)).await?, None, "deleted under a lock");
    no_locks_remain(t).await
}

/// The client commits all keys but the first after it has answered.
pub async fn no_locks_remain(t: &Transactions) -> Result<()> {
    let mut left = t.locks().await?.len();
    for _ in 0..40 {
        if left == 0 {
            break;
        }
        sleep(Duration::from_millis(50)).await;
        left = t.locks().await?.len();
    }
    t.suite.equal(left, 0, "locks after a commit");
    Ok(())
}

pub async fn deadlock(t: &Transactions) -> Result<()> {
    let s = &t.suite;
    let (a, b) = (s.key(70), s.key(71));
    let mut first = t.client.begin_with_options(pessimistic()).await?;
    let mut second = t.client.begin_with_options(pessimistic()).await?;
    first.lock_keys([a.clone()]).await?;
    second.lock_keys([b.clone()]).await?;
    // The one that is refused gives up its lock, so the other gets what it waits for.
    let cross = |mut txn: Transaction, key: Vec<u8>| async move {
        let result = lock(&mut txn, key).await;
        txn.rollback().await?;
        Ok::<_, Error>(
            result.err().is_some_and(|error| key_error(&error).is_some_and(|found| found.deadlock.is_some())),
        )
    };
    let (first, second) = futures::join!(cross(first, b), cross(second, a));
    s.check(first? != second?, || "not one of two transactions that wait for each other found the deadlock".to_owned());
    Ok(())
}
