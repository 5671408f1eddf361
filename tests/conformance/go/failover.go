// Writes while the node of the leader is killed; see ../failover.ts.
package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"
)

const (
	writesAround = 20
	pauseLimit   = time.Minute
)

func (s *txnSuite) putOne(ctx context.Context, i int) error {
	txn, err := s.txns.Begin()
	if err != nil {
		return err
	}
	if err := txn.Set(s.key(i), s.value(i)); err != nil {
		return err
	}
	return txn.Commit(ctx)
}

func (s *txnSuite) failover(ctx context.Context) {
	var killed atomic.Bool
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		killed.Store(true)
	}()
	written, failures, longest, last := 0, 0, time.Duration(0), time.Now()
	for after := 0; after < writesAround && time.Since(last) < pauseLimit; time.Sleep(10 * time.Millisecond) {
		isAfter := killed.Load()
		if s.putOne(ctx, written) != nil {
			failures++
			continue
		}
		if written++; written == writesAround {
			fmt.Println("ready")
		} else if written > writesAround {
			longest = max(longest, time.Since(last))
		}
		last = time.Now()
		if isAfter {
			after++
		}
	}
	s.check(time.Since(last) < pauseLimit, "no write for %s", pauseLimit)
	fmt.Printf("pause %d ms, failed transactions: %d\n", longest.Milliseconds(), failures)
	keys := make([][]byte, written)
	for i := range keys {
		keys[i] = s.key(i)
	}
	found, err := valuesOf(s.begin(), ctx, keys)
	s.noError(err, "batch get")
	for i, key := range keys {
		s.check(bytes.Equal(found[string(key)], s.value(i)), "write %d is lost", i)
	}
}
