// Transactions through client-go's txnkv client: optimistic and pessimistic, with conflicts, waits and deadlocks, and money
// that moves between accounts while regions split and merge and leaders move.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"
	"github.com/tikv/client-go/v2/txnkv/txnsnapshot"
)

type txnSuite struct {
	*suite
	txns *txnkv.Client
}

const (
	accounts       = 40
	startBalance   = 100
	transferFor    = 8 * time.Second
	mergesMin      = 100
	transferrers   = 12
	batchSize      = 100
	lockWaitMillis = 3000
)

func (s *txnSuite) groups() []group {
	return []group{
		{"transactions: write, read, scan", s.writeAndRead},
		{"transactions: read at a timestamp", s.readOld},
		{"transactions: write conflicts", s.conflicts},
		{"transactions: pessimistic locks", s.pessimistic},
		{"transactions: deadlock", s.deadlock},
		{"transactions: rollback", s.rollback},
		{"transactions: failed async commit", s.failedAsyncCommit},
		{"transactions: resource groups", s.resourceGroups},
		{"transactions: bank", s.bank},
		{"raw keys and transactions at once", s.together},
		{"unsafe destroy range", s.destroyRange},
	}
}

func (s *txnSuite) begin() *transaction.KVTxn {
	txn, err := s.txns.Begin()
	if err != nil {
		panic(err)
	}
	return txn
}

// Some values are longer than 255 bytes: the store keeps those apart from the record of the commit.
func (s *txnSuite) txnValue(i int) []byte {
	return []byte(fmt.Sprintf("value-%d-%0*d", i, 10+i%5*100, i))
}

func (s *txnSuite) writeAndRead(ctx context.Context) {
	for from := 0; from < s.keys; from += batchSize {
		txn := s.begin()
		for i := from; i < from+batchSize; i++ {
			s.noError(txn.Set(s.key(i), s.txnValue(i)), "set")
		}
		s.noError(txn.Commit(ctx), "commit")
	}
	txn := s.begin()
	var keys [][]byte
	for i := 0; i < s.keys; i += 7 {
		got, err := valueOf(txn, ctx, s.key(i))
		s.check(err == nil && bytes.Equal(got, s.txnValue(i)), "get %d: %v", i, err)
		keys = append(keys, s.key(i))
	}
	_, err := valueOf(txn, ctx, []byte(s.prefix+"absent"))
	s.check(tikverr.IsErrNotFound(err), "get of an absent key: %v", err)
	found, err := valuesOf(txn, ctx, append(keys, []byte(s.prefix+"absent")))
	s.check(err == nil && len(found) == len(keys), "batch get found %d of %d: %v", len(found), len(keys), err)
	forward, err := txn.Iter([]byte(s.prefix), s.end())
	s.noError(err, "scan")
	seen := 0
	for ; err == nil && forward.Valid(); err = forward.Next() {
		s.check(bytes.Equal(forward.Key(), s.key(seen)) && bytes.Equal(forward.Value(), s.txnValue(seen)), "scan at %d gave %q", seen, forward.Key())
		seen++
	}
	s.check(err == nil && seen == s.keys, "scan saw %d of %d keys: %v", seen, s.keys, err)
	backward, err := reverse(txn, s.end(), []byte(s.prefix))
	s.noError(err, "reverse scan")
	for ; err == nil && backward.Valid() && bytes.HasPrefix(backward.Key(), []byte(s.prefix)); err = backward.Next() {
		seen--
		s.check(bytes.Equal(backward.Key(), s.key(seen)), "reverse scan at %d gave %q", seen, backward.Key())
	}
	s.check(err == nil && seen == 0, "reverse scan left out %d keys: %v", seen, err)
}

// A transaction reads what was committed before it began.
func (s *txnSuite) readOld(ctx context.Context) {
	old := s.begin()
	writer := s.begin()
	s.noError(writer.Set(s.key(0), []byte("new")), "set")
	s.noError(writer.Delete(s.key(1)), "delete")
	s.noError(writer.Commit(ctx), "commit")
	for i := 0; i < 2; i++ {
		got, err := valueOf(old, ctx, s.key(i))
		s.check(err == nil && bytes.Equal(got, s.txnValue(i)), "an old transaction read %q: %v", got, err)
	}
	now := s.begin()
	got, err := valueOf(now, ctx, s.key(0))
	s.check(err == nil && string(got) == "new", "a new transaction read %q: %v", got, err)
	_, err = valueOf(now, ctx, s.key(1))
	s.check(tikverr.IsErrNotFound(err), "a deleted key: %v", err)
}

func (s *txnSuite) conflicts(ctx context.Context) {
	for i := 10; i < 30; i++ {
		first, second := s.begin(), s.begin()
		s.noError(first.Set(s.key(i), []byte("first")), "set")
		s.noError(second.Set(s.key(i), []byte("second")), "set")
		s.noError(first.Commit(ctx), "commit")
		err := second.Commit(ctx)
		s.check(tikverr.IsErrWriteConflict(err), "the second of two concurrent writers got %v", err)
		got, err := valueOf(s.begin(), ctx, s.key(i))
		s.check(err == nil && string(got) == "first", "after a conflict: %q, %v", got, err)
	}
}

func (s *txnSuite) beginPessimistic() *transaction.KVTxn {
	txn := s.begin()
	txn.SetPessimistic(true)
	return txn
}

// Locks keys and returns a view of what they hold. After a write conflict it tries again with a newer timestamp, as a SQL
// statement does: the transaction itself reads what was there when it began, and that may be older than the lock.
func (s *txnSuite) lock(ctx context.Context, txn *transaction.KVTxn, waitMillis int64, keys ...[]byte) (*txnsnapshot.KVSnapshot, error) {
	for {
		now, err := s.txns.CurrentTimestamp("global")
		if err != nil {
			return nil, err
		}
		err = txn.LockKeys(ctx, kv.NewLockCtx(now, waitMillis, time.Now()), keys...)
		if !tikverr.IsErrWriteConflict(err) {
			return s.txns.GetSnapshot(now), err
		}
	}
}

func (s *txnSuite) mustLock(ctx context.Context, txn *transaction.KVTxn, key []byte) {
	_, err := s.lock(ctx, txn, lockWaitMillis, key)
	s.noError(err, "lock")
}

func (s *txnSuite) pessimistic(ctx context.Context) {
	key := s.key(40)
	holder, waiter := s.beginPessimistic(), s.beginPessimistic()
	s.mustLock(ctx, holder, key)
	_, err := s.lock(ctx, s.beginPessimistic(), kv.LockNoWait, key)
	s.check(errors.Is(err, tikverr.ErrLockAcquireFailAndNoWaitSet), "a lock without waiting: %v", err)
	var seen *txnsnapshot.KVSnapshot
	locked := make(chan error)
	go func() {
		view, err := s.lock(ctx, waiter, lockWaitMillis, key)
		seen = view
		locked <- err
	}()
	select {
	case err := <-locked:
		s.check(false, "two transactions hold one lock: %v", err)
	case <-time.After(300 * time.Millisecond):
	}
	s.noError(holder.Set(key, []byte("holder")), "set")
	s.noError(holder.Commit(ctx), "commit")
	s.noError(<-locked, "the waiting lock")
	got, err := valueOf(seen, ctx, key)
	s.check(err == nil && string(got) == "holder", "read under lock: %q, %v", got, err)
	s.noError(waiter.Set(key, append(got, '+')), "set")
	s.noError(waiter.Commit(ctx), "commit of the waiter")
}

func (s *txnSuite) deadlock(ctx context.Context) {
	a, b := s.key(50), s.key(51)
	first, second := s.beginPessimistic(), s.beginPessimistic()
	s.mustLock(ctx, first, a)
	s.mustLock(ctx, second, b)
	ends := make(chan error, 2)
	cross := func(txn *transaction.KVTxn, key []byte) {
		_, err := s.lock(ctx, txn, lockWaitMillis, key)
		ends <- err
	}
	go cross(first, b)
	go cross(second, a)
	var found *tikverr.ErrDeadlock
	err := <-ends
	s.check(errors.As(err, &found), "two transactions that wait for each other: %v", err)
	s.noError(first.Rollback(), "rollback")
	s.noError(second.Rollback(), "rollback")
	<-ends
}

func (s *txnSuite) rollback(ctx context.Context) {
	txn := s.beginPessimistic()
	s.mustLock(ctx, txn, s.key(60))
	s.noError(txn.Set(s.key(60), []byte("never")), "set")
	s.noError(txn.Rollback(), "rollback")
	next := s.begin()
	got, err := valueOf(next, ctx, s.key(60))
	s.check(err == nil && bytes.Equal(got, s.txnValue(60)), "after a rollback: %q, %v", got, err)
	s.noError(next.Set(s.key(60), []byte("next")), "set")
	s.noError(next.Commit(ctx), "commit")
}

// A key that is inserted and deleted again is only checked, and gets no lock. If it is in another request than the other keys, they
// all get their locks although the commit fails.
func (s *txnSuite) failedAsyncCommit(ctx context.Context) {
	// With this limit, each key has a request of its own.
	defer kv.TxnCommitBatchSize.Store(kv.TxnCommitBatchSize.Swap(1))
	for i := 70; i < 110; i += 2 {
		taken := s.key(s.keys - 1)
		txn := s.begin()
		txn.SetEnableAsyncCommit(true)
		s.noError(txn.Set(s.key(i), []byte("never")), "set")
		s.noError(txn.Set(s.key(i+1), []byte("never")), "set")
		s.noError(txn.GetMemBuffer().SetWithFlags(taken, []byte("never"), kv.SetPresumeKeyNotExists), "insert")
		s.noError(txn.Delete(taken), "delete")
		err := txn.Commit(ctx)
		s.check(err != nil && !tikverr.IsErrorUndetermined(err), "a commit that inserts an existing key: %v", err)
		for _, at := range []int{i, i + 1} {
			got, err := valueOf(s.begin(), ctx, s.key(at))
			s.check(err == nil && bytes.Equal(got, s.txnValue(at)), "after a failed commit: %q, %v", got, err)
		}
	}
}

// Each transfer keeps the sum. Every snapshot must show it, and so must the end.
func (s *txnSuite) bank(ctx context.Context) {
	account := func(i int) []byte { return []byte(fmt.Sprintf("%sbank/%04d", s.prefix, i)) }
	opening := s.begin()
	for i := 0; i < accounts; i++ {
		s.noError(opening.Set(account(i), []byte(strconv.Itoa(startBalance))), "set")
	}
	s.noError(opening.Commit(ctx), "commit")

	balance := func(view reader, i int) (int, error) {
		got, err := valueOf(view, ctx, account(i))
		if err != nil {
			return 0, err
		}
		return strconv.Atoi(string(got))
	}
	transfer := func(rng *rand.Rand) error {
		from, to := rng.Intn(accounts), rng.Intn(accounts-1)
		if to >= from {
			to++
		}
		txn := s.begin()
		var view reader = txn
		if rng.Intn(2) == 0 {
			txn.SetPessimistic(true)
			locked, err := s.lock(ctx, txn, lockWaitMillis, account(from), account(to))
			if err != nil {
				_ = txn.Rollback()
				return err
			}
			view = locked
		}
		source, err := balance(view, from)
		if err != nil {
			return err
		}
		target, err := balance(view, to)
		if err != nil {
			return err
		}
		amount := rng.Intn(10)
		_ = txn.Set(account(from), []byte(strconv.Itoa(source-amount)))
		_ = txn.Set(account(to), []byte(strconv.Itoa(target+amount)))
		return txn.Commit(ctx)
	}
	var done, refused, merged atomic.Int64
	var wait sync.WaitGroup
	started := time.Now()
	// A slow machine gets more time for the same number of transfers.
	isRunning := func() bool {
		took := time.Since(started)
		return took < transferFor || ((done.Load() <= 100 || merged.Load() < mergesMin) && took < 10*transferFor)
	}
	for w := 0; w < transferrers; w++ {
		wait.Add(1)
		go func() {
			defer wait.Done()
			rng := rand.New(rand.NewSource(int64(w)))
			for isRunning() {
				if transfer(rng) == nil {
					done.Add(1)
				} else {
					refused.Add(1)
				}
			}
		}()
	}
	var bounds [][]byte
	for i := 4; i < accounts; i += 4 {
		bounds = append(bounds, account(i))
	}
	wait.Add(1)
	go func() {
		defer wait.Done()
		s.splitAndMerge(ctx, bounds, &merged, isRunning)
	}()
	total := func() {
		txn := s.begin()
		sum := 0
		for i := 0; i < accounts; i++ {
			one, err := balance(txn, i)
			if !s.noError(err, "balance") {
				return
			}
			sum += one
		}
		s.check(sum == accounts*startBalance, "the accounts hold %d instead of %d", sum, accounts*startBalance)
	}
	for isRunning() {
		total()
		time.Sleep(20 * time.Millisecond)
	}
	wait.Wait()
	total()
	s.check(done.Load() > 100, "only %d transfers", done.Load())
	s.check(merged.Load() >= mergesMin, "only %d merges", merged.Load())
	fmt.Printf("transfers: %d committed, %d refused, through %d merges\n", done.Load(), refused.Load(), merged.Load())
}
