//! Optimistic transactions and snapshots: what they read, what they refuse, and how they end.

use std::collections::HashSet;

use futures::future::try_join_all;
use futures::stream::{self, StreamExt, TryStreamExt};
use rand::RngExt;
use tikv_client::transaction::Mutation;
use tikv_client::{Error, KvPair, Result, TimestampExt};

use crate::client::{Transactions, optimistic, pessimistic};
use crate::suite::key_error;
use crate::{bank, pessimistic, stopped};

const KEYS: usize = 3000;
const BATCH: usize = 100;
const WRITERS: usize = 4;
const WINDOWS: usize = 15;
const TIMESTAMPS: usize = 256;

impl Transactions {
    pub async fn run(&self) {
        let s = &self.suite;
        s.group("timestamps", self.timestamps()).await;
        s.no_error(self.write_keys().await, "write the keys");
        s.group("get, batch get, scan", self.read()).await;
        s.group("a transaction sees its own writes", self.own_writes()).await;
        s.group("read at a timestamp", self.read_old()).await;
        s.group("insert", self.insert()).await;
        s.group("write conflicts", self.conflicts()).await;
        s.group("async commit, commit in one phase", self.quick_commits()).await;
        s.group("rollback, use after the end", self.ends()).await;
        s.group("pessimistic locks", pessimistic::locks(self)).await;
        s.group("deadlock", pessimistic::deadlock(self)).await;
        s.group("clients that stop during a commit", stopped::run(self)).await;
        s.group("bank", bank::run(self)).await;
        s.group("unsafe destroy range", self.destroy_range()).await;
        s.group("gc", self.gc()).await;
    }

    async fn timestamps(&self) -> Result<()> {
        let all = try_join_all((0..TIMESTAMPS).map(|_| self.client.current_timestamp())).await?;
        let different: HashSet<_> = all.iter().map(|ts| ts.version()).collect();
        self.suite.equal(different.len(), TIMESTAMPS, "different timestamps");
        Ok(())
    }

    /// What the groups read and change.
    async fn write_keys(&self) -> Result<Vec<u64>> {
        let s = &self.suite;
        let writes =
            (0..KEYS).step_by(BATCH).map(|from| self.put((from..from + BATCH).map(|i| (s.key(i), s.value(i)))));
        stream::iter(writes).buffer_unordered(WRITERS).try_collect().await
    }

    async fn read(&self) -> Result<()> {
        let s = &self.suite;
        let mut view = self.now().await?;
        for i in (0..KEYS).step_by(15) {
            s.equal(view.get(s.key(i)).await?, Some(s.value(i)), format!("get {i}"));
        }
        s.equal(view.get(s.named("absent")).await?, None, "get of an absent key");
        s.check(!view.key_exists(s.named("absent")).await?, || "an absent key exists".to_owned());
        let mut view = self.now().await?;
        let found = view.batch_get((0..KEYS).map(|i| s.key(i)).chain([s.named("absent")])).await?;
        self.check_pairs(found, 0..KEYS, "batch get");
        let mut view = self.now().await?;
        self.check_pairs(view.scan(s.key(0)..s.named("~"), 10_000).await?, 0..KEYS, "scan");
        self.check_pairs(view.scan_reverse(s.key(0)..s.named("~"), 10_000).await?, (0..KEYS).rev(), "reverse scan");

        let mut random = s.random(11);
        for _ in 0..WINDOWS {
            let from = random.random_range(0..KEYS);
            let to = random.random_range(from + 1..=KEYS);
            let limit = random.random_range(1..=to - from);
            let range = s.key(from)..s.key(to);
            self.check_pairs(view.scan(range.clone(), limit as u32).await?, from..from + limit, "scan with a limit");
            let found = view.scan_reverse(range.clone(), limit as u32).await?;
            self.check_pairs(found, (to - limit..to).rev(), "reverse scan with a limit");
            let keys = view.scan_keys(range.clone(), 10_000).await?.count();
            let reverse = view.scan_keys_reverse(range, 10_000).await?.count();
            s.equal((keys, reverse), (to - from, to - from), "keys of scans");
        }
        Ok(())
    }

    fn check_pairs(&self, found: impl Iterator<Item = KvPair>, expected: impl Iterator<Item = usize>, what: &str) {
        let s = &self.suite;
        let (found, expected): (Vec<_>, Vec<_>) = (found.collect(), expected.collect());
        s.equal(found.len(), expected.len(), format!("pairs of a {what}"));
        for (pair, i) in found.iter().zip(expected) {
            s.equal(pair, &KvPair::from((s.key(i), s.value(i))), what);
        }
    }

    async fn own_writes(&self) -> Result<()> {
        let s = &self.suite;
        let key = |i: usize| s.named(&format!("own/{i}"));
        self.put((0..4).map(|i| (key(i), vec![0]))).await?;
        let mut txn = self.begin().await?;
        txn.put(key(1), vec![1]).await?;
        txn.delete(key(2)).await?;
        txn.batch_mutate([Mutation::Put(key(5).into(), vec![1]), Mutation::Delete(key(3).into())]).await?;
        s.equal(txn.get(key(1)).await?, Some(vec![1]), "own put");
        s.equal(txn.get(key(2)).await?, None, "own delete");
        let expected =
            vec![KvPair::from((key(0), vec![0])), KvPair::from((key(1), vec![1])), KvPair::from((key(5), vec![1]))];
        let range = key(0)..s.named("own/~");
        s.equal(txn.scan(range.clone(), 3).await?.collect::<Vec<_>>(), expected.clone(), "scan with own writes");
        txn.commit().await?;
        let mut view = self.now().await?;
        s.equal(view.scan(range, 10).await?.collect::<Vec<_>>(), expected, "scan after the commit");
        Ok(())
    }

    /// A snapshot reads what was committed before its timestamp.
    async fn read_old(&self) -> Result<()> {
        let s = &self.suite;
        let mut old = self.now().await?;
        let mut txn = self.begin().await?;
        txn.put(s.key(0), vec![1]).await?;
        txn.delete(s.key(1)).await?;
        txn.commit().await?;
        self.check_pairs(old.scan(s.key(0)..s.key(2), 10).await?, 0..2, "scan at a timestamp");
        self.check_pairs(old.batch_get([s.key(0), s.key(1)]).await?, 0..2, "batch get at a timestamp");
        let mut new = self.now().await?;
        s.equal(new.get(s.key(0)).await?, Some(vec![1]), "a newer timestamp");
        s.equal(new.get(s.key(1)).await?, None, "a deleted key");
        Ok(())
    }

    async fn insert(&self) -> Result<()> {
        let s = &self.suite;
        let (present, absent) = (s.key(2), s.named("insert"));
        let exists = |result: &Result<()>| {
            let found = result.as_ref().err().and_then(key_error);
            found.is_some_and(|error| error.already_exist.is_some())
        };
        let mut txn = self.begin().await?;
        txn.insert(present.clone(), vec![1]).await?;
        let refused = txn.commit().await.map(|_| ());
        s.check(exists(&refused), || format!("insert of a present key: {refused:?}"));

        let mut txn = self.begin().await?;
        txn.insert(present.clone(), vec![1]).await?;
        txn.delete(present.clone()).await?;
        let refused = txn.commit().await.map(|_| ());
        s.check(exists(&refused), || format!("insert and delete of a present key: {refused:?}"));

        let mut txn = self.client.begin_with_options(pessimistic()).await?;
        let refused = txn.insert(present.clone(), vec![1]).await;
        s.check(exists(&refused), || format!("pessimistic insert of a present key: {refused:?}"));
        txn.insert(absent.clone(), vec![1]).await?;
        let refused = txn.insert(absent.clone(), vec![2]).await;
        s.check(matches!(refused, Err(Error::DuplicateKeyInsertion)), || format!("second insert: {refused:?}"));
        txn.commit().await?;
        s.equal(self.now().await?.get(absent).await?, Some(vec![1]), "inserted value");
        s.equal(self.now().await?.get(present).await?, Some(s.value(2)), "value after refused inserts");
        Ok(())
    }

    async fn conflicts(&self) -> Result<()> {
        let s = &self.suite;
        for i in 10..30 {
            let (mut first, mut second) = (self.begin().await?, self.begin().await?);
            first.put(s.key(i), vec![1]).await?;
            // A key that is only locked takes part in conflicts too.
            if i % 2 == 0 {
                second.put(s.key(i), vec![2]).await?;
            } else {
                second.get_for_update(s.key(i)).await?;
            }
            let committed = first.commit().await?.map_or(0, |ts| ts.version());
            let refused = second.commit().await;
            let conflict = refused.as_ref().err().and_then(key_error).and_then(|error| error.conflict.as_ref());
            let told = conflict.map(|conflict| (conflict.start_ts, conflict.conflict_commit_ts));
            s.equal(told, Some((second.start_timestamp().version(), committed)), "the conflict of a second writer");
            second.rollback().await?;
            s.equal(self.now().await?.get(s.key(i)).await?, Some(vec![1]), "after a conflict");
        }
        Ok(())
    }

    /// The stores choose the commit timestamp. It must be behind every earlier read of the keys.
    async fn quick_commits(&self) -> Result<()> {
        let s = &self.suite;
        for i in 0..20 {
            let is_async = i % 2 == 0;
            let options = if is_async { optimistic().use_async_commit() } else { optimistic().try_one_pc() };
            let keys = if is_async { vec![s.key(80), s.key(1500), s.key(2900)] } else { vec![s.key(80)] };
            let mut txn = self.client.begin_with_options(options).await?;
            for key in &keys {
                txn.put(key.clone(), vec![i]).await?;
            }
            let read_at = self.client.current_timestamp().await?;
            let before = self.client.snapshot(read_at.clone(), optimistic()).get(s.key(80)).await?;
            let committed = txn.commit().await?.map_or(0, |ts| ts.version());
            s.check(committed > read_at.version(), || format!("commit at {committed}, read at {}", read_at.version()));
            let again = self.client.snapshot(read_at, optimistic()).get(s.key(80)).await?;
            s.equal(again, before, "a second read at the same timestamp");
            let found: Vec<_> = self.now().await?.batch_get(keys.clone()).await?.map(|pair| pair.1).collect();
            s.equal(found, vec![vec![i]; keys.len()], "values after a quick commit");
        }
        Ok(())
    }

    async fn ends(&self) -> Result<()> {
        let s = &self.suite;
        let mut txn = self.begin().await?;
        txn.put(s.key(40), vec![1]).await?;
        txn.rollback().await?;
        s.equal(self.now().await?.get(s.key(40)).await?, Some(s.value(40)), "after a rollback");
        let refused = txn.get(s.key(40)).await;
        s.check(matches!(refused, Err(Error::OperationAfterCommitError)), || {
            format!("get after a rollback: {refused:?}")
        });
        let mut txn = self.begin().await?;
        txn.put(s.key(40), vec![1]).await?;
        txn.commit().await?;
        let refused = txn.rollback().await;
        s.check(matches!(refused, Err(Error::OperationAfterCommitError)), || {
            format!("rollback after a commit: {refused:?}")
        });
        s.equal(self.begin().await?.commit().await?.is_none(), true, "commit of nothing");
        Ok(())
    }

    async fn destroy_range(&self) -> Result<()> {
        let s = &self.suite;
        let key = |i: usize| s.named(&format!("udr/{i:04}"));
        self.put((0..500).map(|i| (key(i), s.value(i))).chain([(s.named("udr0"), vec![1])])).await?;
        // A lock behind the range would point to a first key that no longer exists.
        pessimistic::no_locks_remain(self).await?;
        self.client.unsafe_destroy_range(key(0)..s.named("udr/~")).await?;
        let mut view = self.now().await?;
        s.equal(view.scan(key(0)..s.named("udr/~"), 10).await?.count(), 0, "keys left");
        s.equal(view.get(s.named("udr0")).await?, Some(vec![1]), "the key behind the range");
        Ok(())
    }

    /// Ends every older transaction of the cluster, so it is the last group.
    async fn gc(&self) -> Result<()> {
        let s = &self.suite;
        let mut txn = self.client.begin_with_options(pessimistic()).await?;
        txn.lock_keys([s.key(50)]).await?;
        let safe_point = self.client.current_timestamp().await?;
        s.equal(self.client.gc(safe_point).await?, true, "the safe point is accepted");
        s.equal(self.locks().await?.len(), 0, "locks left");
        s.equal(self.now().await?.get(s.key(50)).await?, Some(s.value(50)), "a value from before the safe point");
        Ok(())
    }
}
