//! Money that moves between accounts in concurrent transactions, some of which are abandoned half-way. Every snapshot must
//! show the same sum.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use futures::future::join_all;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::index::sample;
use tikv_client::transaction::ResolveLocksOptions;
use tikv_client::{Error, KvPair, Result, Transaction};
use tokio::time::{sleep, timeout};

use crate::client::{Transactions, optimistic, patient, pessimistic};

const ACCOUNTS: usize = 60;
const START_BALANCE: i64 = 100;
const WORKERS: u64 = 12;
const TRANSFER_FOR: Duration = Duration::from_secs(5);
/// Far below what a busy machine does.
const TRANSFERS_MIN: u64 = 20;
/// One of so many optimistic transfers stops somewhere.
const ABANDONED: u32 = 20;
const READS_MAX: usize = 100;

#[derive(Default)]
struct Counts {
    committed: AtomicU64,
    refused: AtomicU64,
    abandoned: AtomicU64,
}

fn account(t: &Transactions, i: usize) -> Vec<u8> {
    t.suite.named(&format!("bank/{i:04}"))
}

fn balance(value: Option<Vec<u8>>) -> Result<i64> {
    let text = String::from_utf8(value.unwrap_or_default()).unwrap_or_default();
    text.parse().map_err(|_| Error::StringError(format!("an account holds {text:?}")))
}

async fn transfer(
    t: &Transactions,
    txn: &mut Transaction,
    is_pessimistic: bool,
    from: usize,
    to: usize,
    amount: i64,
) -> Result<()> {
    let (from, to) = (account(t, from), account(t, to));
    let (source, target) = if is_pessimistic {
        (txn.get_for_update(from.clone()).await?, txn.get_for_update(to.clone()).await?)
    } else {
        (txn.get(from.clone()).await?, txn.get(to.clone()).await?)
    };
    txn.put(from, (balance(source)? - amount).to_string()).await?;
    txn.put(to, (balance(target)? + amount).to_string()).await?;
    txn.commit().await.map(|_| ())
}

async fn work(t: &Transactions, mut random: StdRng, end: Instant, counts: &Counts) -> Result<()> {
    while Instant::now() < end {
        let chosen = sample(&mut random, ACCOUNTS, 2);
        let (from, to, amount) = (chosen.index(0), chosen.index(1), random.random_range(0..10));
        let (is_pessimistic, is_async): (bool, bool) = random.random();
        let mut options = if is_pessimistic { pessimistic() } else { optimistic() };
        if is_async {
            options = options.use_async_commit();
        }
        let mut txn = t.client.begin_with_options(options).await?;
        // Readers of this client do not finish abandoned async commits.
        if !is_pessimistic && !is_async && random.random_ratio(1, ABANDONED) {
            let stop = Duration::from_millis(random.random_range(1..30));
            let _ = timeout(stop, transfer(t, &mut txn, is_pessimistic, from, to, amount)).await;
            counts.abandoned.fetch_add(1, Relaxed);
        } else if transfer(t, &mut txn, is_pessimistic, from, to, amount).await.is_ok() {
            counts.committed.fetch_add(1, Relaxed);
        } else {
            counts.refused.fetch_add(1, Relaxed);
            txn.rollback().await?;
        }
    }
    Ok(())
}

fn is_txn_not_found(error: &Error) -> bool {
    match error {
        Error::MultipleKeyErrors(errors) => errors.iter().any(is_txn_not_found),
        Error::KeyError(key_error) => key_error.txn_not_found.is_some(),
        _ => false,
    }
}

/// Reads all accounts. A reader can meet a transfer that has locked its second key and not its first, which is for ever so
/// if its client has stopped. This client means to wait for the end of the lock's time then, but it does not recognise the
/// store's answer "transaction not found", so the read fails, on TiKV too. The lock is removed here, and the read repeated.
async fn accounts(t: &Transactions) -> Result<Vec<KvPair>> {
    let mut reads = 0;
    loop {
        let now = t.client.current_timestamp().await?;
        let mut view = t.client.snapshot(now.clone(), patient(optimistic()));
        match view.batch_get((0..ACCOUNTS).map(|i| account(t, i))).await {
            Ok(pairs) => return Ok(pairs.collect()),
            Err(error) if is_txn_not_found(&error) && reads < READS_MAX => reads += 1,
            Err(error) => return Err(error),
        }
        let all = account(t, 0)..account(t, ACCOUNTS);
        t.client.cleanup_locks(all, &now, ResolveLocksOptions::default()).await?;
    }
}

async fn check_sum(t: &Transactions) -> Result<()> {
    let sum = accounts(t).await?.into_iter().map(|pair| balance(Some(pair.1))).sum::<Result<i64>>()?;
    t.suite.equal(sum, ACCOUNTS as i64 * START_BALANCE, "the sum of all accounts");
    Ok(())
}

pub async fn run(t: &Transactions) -> Result<()> {
    t.put((0..ACCOUNTS).map(|i| (account(t, i), START_BALANCE.to_string().into_bytes()))).await?;
    let counts = Counts::default();
    let end = Instant::now() + TRANSFER_FOR;
    let workers = join_all((0..WORKERS).map(|worker| work(t, t.suite.random(100 + worker), end, &counts)));
    let audit = async {
        while Instant::now() < end {
            check_sum(t).await?;
            sleep(Duration::from_millis(20)).await;
        }
        Ok::<_, Error>(())
    };
    let (worked, audited) = futures::join!(workers, audit);
    for result in worked.into_iter().chain([audited]) {
        t.suite.no_error(result, "bank");
    }
    check_sum(t).await?;
    let [committed, refused, abandoned] =
        [&counts.committed, &counts.refused, &counts.abandoned].map(|count| count.load(Relaxed));
    println!("transfers: {committed} committed, {refused} refused, {abandoned} abandoned");
    t.suite.check(committed >= TRANSFERS_MIN, || format!("only {committed} transfers"));
    Ok(())
}
