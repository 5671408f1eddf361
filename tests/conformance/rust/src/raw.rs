//! The raw client: every method over thousands of keys in many regions.
//!
//! Its scans have two limits, which the checks here respect. A scan that finds fewer pairs than its limit and ends in the
//! last region starts again at the first key, so each scan asks for as many pairs as there are. And a reverse scan is
//! sent to the region of its lower bound, so it must not cross the border of a region.

use std::time::Duration;

use futures::stream::{self, StreamExt, TryStreamExt};
use rand::RngExt;
use rand::seq::SliceRandom;
use tikv_client::{ColumnFamily, Error, KvPair, RawClient, Result};
use tokio::time::sleep;

use crate::suite::Suite;

const KEYS: usize = 3000;
const BATCH: usize = 500;
const WORKERS: usize = 16;
const WINDOWS: usize = 30;

pub async fn run(s: &Suite, client: &RawClient) {
    s.group("put and get", put_and_get(s, client)).await;
    s.group("batch put, batch get", batch(s, client)).await;
    s.group("scan, batch scan", scan(s, client)).await;
    s.group("reverse scan", scan_reverse(s, client)).await;
    s.group("empty, large and binary values", edges(s, client)).await;
    s.group("time to live", time_to_live(s, client)).await;
    s.group("compare and swap", compare_and_swap(s, client)).await;
    s.group("concurrent counters by compare and swap", counters(s, client)).await;
    s.group("column families", column_families(s, client)).await;
    s.group("refusals", refusals(s, client)).await;
    s.group("delete, batch delete, delete range", remove(s, client)).await;
}

async fn put_and_get(s: &Suite, client: &RawClient) -> Result<()> {
    let writes = (0..KEYS / 2).map(|i| async move {
        client.put(s.key(i), s.value(i)).await?;
        s.equal(client.get(s.key(i)).await?, Some(s.value(i)), format!("get after put {i}"));
        Ok::<_, Error>(())
    });
    stream::iter(writes).buffer_unordered(WORKERS).try_collect::<()>().await?;
    s.equal(client.get(s.named("absent")).await?, None, "get of an absent key");
    Ok(())
}

async fn batch(s: &Suite, client: &RawClient) -> Result<()> {
    for from in (KEYS / 2..KEYS).step_by(BATCH) {
        client.batch_put((from..from + BATCH).map(|i| (s.key(i), s.value(i)))).await?;
    }
    let mut order: Vec<_> = (0..KEYS).collect();
    order.shuffle(&mut s.random(1));
    for part in order.chunks(700) {
        let asked = part.iter().map(|i| s.key(*i)).chain([s.named("absent")]);
        let mut found = client.batch_get(asked).await?;
        found.sort_by(|a, b| a.key().cmp(b.key()));
        let mut expected = part.to_vec();
        expected.sort_unstable();
        check_pairs(s, &found, expected.into_iter(), "batch get");
    }
    Ok(())
}

fn check_pairs(s: &Suite, found: &[KvPair], expected: impl ExactSizeIterator<Item = usize>, what: &str) {
    s.equal(found.len(), expected.len(), format!("pairs of a {what}"));
    for (pair, i) in found.iter().zip(expected) {
        s.equal(pair, &KvPair::from((s.key(i), s.value(i))), what);
    }
}

async fn scan(s: &Suite, client: &RawClient) -> Result<()> {
    let all = client.scan(s.key(0)..s.named("~"), KEYS as u32).await?;
    check_pairs(s, &all, 0..KEYS, "scan");
    let keys = client.scan_keys(s.key(0)..=s.key(KEYS - 1), KEYS as u32).await?;
    s.equal(keys.len(), KEYS, "keys of a scan");
    let mut random = s.random(2);
    for _ in 0..WINDOWS {
        let from = random.random_range(0..KEYS);
        let limit = random.random_range(1..=KEYS - from);
        let found = client.scan(s.key(from)..s.named("~"), limit as u32).await?;
        check_pairs(s, &found, from..from + limit, "scan with a limit");
    }
    let ranges = [s.key(0)..s.key(5), s.key(KEYS / 2)..s.key(KEYS / 2 + 7), s.key(KEYS - 3)..s.key(KEYS)];
    let found = client.batch_scan(ranges.clone(), 100).await?;
    check_pairs(
        s,
        &found,
        (0..5).chain(KEYS / 2..KEYS / 2 + 7).chain(KEYS - 3..KEYS).collect::<Vec<_>>().into_iter(),
        "batch scan",
    );
    s.equal(client.batch_scan_keys(ranges, 100).await?.len(), 15, "keys of a batch scan");
    Ok(())
}

async fn scan_reverse(s: &Suite, client: &RawClient) -> Result<()> {
    let mut random = s.random(3);
    for _ in 0..WINDOWS {
        let from = random.random_range(0..KEYS - 20);
        let to = from + random.random_range(1..20);
        let limit = random.random_range(1..=to - from);
        if s.cluster.has_border(&s.key(from), &s.key(to))? {
            continue;
        }
        let found = client.scan_reverse(s.key(from)..s.key(to), limit as u32).await?;
        check_pairs(s, &found, (to - limit..to).rev().collect::<Vec<_>>().into_iter(), "reverse scan");
        let keys = client.scan_keys_reverse(s.key(from)..s.key(to), limit as u32).await?;
        s.equal(keys.first(), Some(&s.key(to - 1).into()), "first key of a reverse scan");
    }
    Ok(())
}

async fn edges(s: &Suite, client: &RawClient) -> Result<()> {
    let key = s.named("edge");
    for i in 0..50 {
        client.put(key.clone(), s.value(i)).await?;
    }
    s.equal(client.get(key.clone()).await?, Some(s.value(49)), "the last write wins");
    client.put(key.clone(), vec![]).await?;
    s.equal(client.get(key.clone()).await?, Some(vec![]), "an empty value");
    let large = vec![7; 2 << 20];
    client.put(key.clone(), large.clone()).await?;
    s.check(client.get(key.clone()).await? == Some(large), || "a value of 2 MiB".to_owned());
    let binary = [s.named(""), vec![0, 255, 0, 254, 1]].concat();
    client.put(binary.clone(), vec![0, 255]).await?;
    s.equal(client.get(binary.clone()).await?, Some(vec![0, 255]), "a binary key");
    client.batch_delete([key, binary]).await
}

async fn time_to_live(s: &Suite, client: &RawClient) -> Result<()> {
    let (key, other) = (s.named("ttl"), s.named("ttl2"));
    let is_near = |left: Option<u64>, ttl: u64| left.is_some_and(|left| left > ttl - 60 && left <= ttl);
    client.put_with_ttl(key.clone(), vec![1], 3600).await?;
    let left = client.get_key_ttl_secs(key.clone()).await?;
    s.check(is_near(left, 3600), || format!("ttl left: {left:?}"));
    client.put(key.clone(), vec![1]).await?;
    s.equal(client.get_key_ttl_secs(key.clone()).await?, Some(0), "ttl of a value that stays");
    s.equal(client.get_key_ttl_secs(s.named("absent")).await?, None, "ttl of an absent key");
    client.batch_put_with_ttl([(key.clone(), vec![1]), (other.clone(), vec![2])], [1, 500]).await?;
    let left = client.get_key_ttl_secs(other.clone()).await?;
    s.check(is_near(left, 500), || format!("ttl of the second: {left:?}"));
    let mut waits = 0;
    while client.get(key.clone()).await?.is_some() && waits < 40 {
        sleep(Duration::from_millis(100)).await;
        waits += 1;
    }
    s.check(waits < 40, || "the key outlived its ttl".to_owned());
    client.delete(other).await
}

async fn compare_and_swap(s: &Suite, client: &RawClient) -> Result<()> {
    let client = client.with_atomic_for_cas();
    let key = s.named("cas");
    let (one, two) = (b"1".to_vec(), b"2".to_vec());
    let swap = |previous: Option<&Vec<u8>>, next: &Vec<u8>| {
        client.compare_and_swap(key.clone(), previous.cloned(), next.clone())
    };
    s.equal(swap(None, &one).await?, (None, true), "swap of an absent key");
    s.equal(swap(Some(&two), &two).await?, (Some(one.clone()), false), "swap against another value");
    s.equal(swap(Some(&one), &two).await?, (Some(one.clone()), true), "swap");
    s.equal(swap(None, &one).await?, (Some(two.clone()), false), "swap as if absent");
    client.batch_put([(key.clone(), one.clone())]).await?;
    s.equal(client.get(key.clone()).await?, Some(one), "atomic batch put");
    client.delete(key).await
}

/// Every increment is counted once: lost updates and double applies both show.
async fn counters(s: &Suite, client: &RawClient) -> Result<()> {
    const INCREMENTS: usize = 20;
    let client = &client.with_atomic_for_cas();
    let key = s.named("counter");
    let number = |bytes: Option<Vec<u8>>| String::from_utf8(bytes.unwrap_or_default()).ok()?.parse::<usize>().ok();
    client.put(key.clone(), "0").await?;
    let workers = (0..WORKERS / 2).map(|_| {
        let key = key.clone();
        async move {
            let mut done = 0;
            while done < INCREMENTS {
                let now = client.get(key.clone()).await?;
                let next = number(now.clone()).unwrap_or(0) + 1;
                done += usize::from(client.compare_and_swap(key.clone(), now, next.to_string()).await?.1);
            }
            Ok::<_, Error>(())
        }
    });
    futures::future::try_join_all(workers).await?;
    s.equal(number(client.get(key.clone()).await?), Some(WORKERS / 2 * INCREMENTS), "the counter");
    client.delete(key).await
}

async fn column_families(s: &Suite, client: &RawClient) -> Result<()> {
    let key = s.named("family");
    let families = [ColumnFamily::Default, ColumnFamily::Lock, ColumnFamily::Write];
    for family in &families {
        client.with_cf(family.clone()).put(key.clone(), family.to_string()).await?;
    }
    for family in &families {
        let client = client.with_cf(family.clone());
        s.equal(client.get(key.clone()).await?, Some(family.to_string().into_bytes()), format!("get from {family}"));
        s.equal(client.scan(key.clone()..s.named("family~"), 1).await?.len(), 1, format!("scan of {family}"));
        client.delete(key.clone()).await?;
    }
    Ok(())
}

async fn refusals(s: &Suite, client: &RawClient) -> Result<()> {
    let refused = client.put(vec![b'k'; 9000], vec![1]).await;
    s.check(matches!(refused, Err(Error::MultipleKeyErrors(_) | Error::KvError { .. })), || {
        format!("a key of 9,000 bytes: {refused:?}")
    });
    let refused = client.scan(s.key(0)..s.key(1), 10_241).await;
    s.check(matches!(refused, Err(Error::MaxScanLimitExceeded { .. })), || {
        format!("scan of 10,241 pairs: {refused:?}")
    });
    let refused = client.compare_and_swap(s.key(0), None, vec![1]).await;
    s.check(matches!(refused, Err(Error::UnsupportedMode)), || {
        format!("swap by a client without atomic writes: {refused:?}")
    });
    s.equal(client.get(s.key(0)).await?, Some(s.value(0)), "the store serves on after refusals");
    Ok(())
}

async fn remove(s: &Suite, client: &RawClient) -> Result<()> {
    let third = KEYS / 3;
    for i in 0..100 {
        client.delete(s.key(i)).await?;
    }
    client.delete(s.named("absent")).await?;
    client.batch_delete((100..third).map(|i| s.key(i))).await?;
    client.delete_range(s.key(third)..s.key(2 * third)).await?;
    let left = client.batch_get((0..KEYS).map(|i| s.key(i))).await?;
    check_pairs(s, &left, 2 * third..KEYS, "batch get after deletes");
    client.delete_range(s.key(0)..s.named("~")).await?;
    s.equal(client.batch_get((0..KEYS).map(|i| s.key(i))).await?.len(), 0, "keys left");
    Ok(())
}
