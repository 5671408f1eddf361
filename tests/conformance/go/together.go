// rawkv and txnkv on the same keys of one cluster. The keys have a long common prefix, so regions are split at raw keys
// that txnkv could not decode.
package main

import (
	"bytes"
	"context"
	"encoding/hex"
	"fmt"
	"sync"
	"time"

	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/util/codec"
)

func (s *txnSuite) writeBoth(ctx context.Context, prefix string, count int) {
	var both sync.WaitGroup
	for _, isRaw := range []bool{true, false} {
		both.Add(1)
		go func() {
			defer both.Done()
			for from := 0; from < count; from += batchSize {
				var keys, values [][]byte
				var ttls []uint64
				for i := from; i < from+batchSize; i++ {
					keys = append(keys, []byte(fmt.Sprintf("%s%06d", prefix, i)))
					values, ttls = append(values, s.value(i)), append(ttls, 600)
				}
				if isRaw {
					s.noError(s.client.BatchPutWithTTL(ctx, keys, values, ttls), "batch put")
					continue
				}
				txn := s.begin()
				for at, key := range keys {
					s.noError(txn.Set(key, s.txnValue(from+at)), "set")
				}
				s.noError(txn.Commit(ctx), "commit")
			}
		}()
	}
	both.Wait()
}

// The number of raw keys with the prefix, each of which must have the next value. The scan begins at `from`.
func (s *txnSuite) countRaw(ctx context.Context, client *rawkv.Client, from []byte, prefix string) (seen int) {
	keys, values, err := client.Scan(ctx, from, []byte(prefix+"~"), rawkv.MaxRawKVScanLimit)
	s.noError(err, "raw scan")
	for at, key := range keys {
		if bytes.HasPrefix(key, []byte(prefix)) {
			s.check(bytes.Equal(values[at], s.value(seen)), "raw scan at %d gave %q", seen, key)
			seen++
		}
	}
	return seen
}

// The same for the keys of transactions, forward and back.
func (s *txnSuite) countTxn(prefix string) (seen int) {
	txn := s.begin()
	forward, err := txn.Iter([]byte(prefix), []byte(prefix+"~"))
	for ; err == nil && forward.Valid(); err = forward.Next() {
		s.check(bytes.Equal(forward.Value(), s.txnValue(seen)), "scan at %d gave %q", seen, forward.Key())
		seen++
	}
	s.noError(err, "scan")
	left := seen
	backward, err := reverse(txn, []byte(prefix+"~"), []byte(prefix))
	for ; err == nil && backward.Valid() && bytes.HasPrefix(backward.Key(), []byte(prefix)); err = backward.Next() {
		left--
	}
	s.check(err == nil && left == 0, "reverse scan left out %d keys: %v", left, err)
	return seen
}

func (s *txnSuite) awaitRawBound(ctx context.Context, prefix []byte) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		list, _ := s.regions()
		for _, region := range list.Regions {
			if bound, _ := hex.DecodeString(region.EndKey); bytes.HasPrefix(bound, prefix) {
				return true
			}
		}
	}
	return false
}

func (s *txnSuite) together(ctx context.Context) {
	const count = 2000
	prefix := s.prefix + "~together/"
	start, end := []byte(prefix), []byte(prefix+"~")
	expect := func(when string, raw, txn int) {
		foundRaw, foundTxn := s.countRaw(ctx, s.client, start, prefix), s.countTxn(prefix)
		s.check(foundRaw == raw && foundTxn == txn, "%s: %d raw keys and %d of transactions", when, foundRaw, foundTxn)
	}
	s.writeBoth(ctx, prefix, count)
	s.check(s.awaitRawBound(ctx, start), "no region ends at a raw key")
	expect("after the writes", count, count)

	// By its first key the scheduler takes this client for a transactional one.
	if fresh, err := rawkv.NewClient(ctx, []string{s.pd}, s.security); s.noError(err, "another raw client") {
		found := s.countRaw(ctx, fresh, codec.EncodeBytes(nil, start[:7]), prefix)
		s.check(found == count, "a raw scan from a memcomparable key found %d keys", found)
		fresh.Close()
	}

	s.noError(s.client.DeleteRange(ctx, []byte(fmt.Sprintf("%s%06d", prefix, count/2)), end), "raw delete range")
	expect("after a raw range delete", count/2, count)
	_, err := s.txns.DeleteRange(ctx, []byte(s.prefix+"~"), end, 2)
	s.noError(err, "delete range")
	expect("after a range delete of transactions", count/2, 0)
	s.noError(s.client.DeleteRange(ctx, start, end), "clean up")
}

// With bounds of less than eight bytes, the stored range has the raw keys in it too.
func (s *txnSuite) destroyRange(ctx context.Context) {
	const count = 500
	s.writeBoth(ctx, "udr/", count)
	s.writeBoth(ctx, "udr1", batchSize)
	s.noError(s.txns.UnsafeDestroyRange(ctx, []byte("udr/"), []byte("udr0")), "unsafe destroy range")
	s.check(s.countTxn("udr/") == 0, "keys are left")
	s.check(s.countTxn("udr1") == batchSize, "keys behind the range are gone")
	s.check(s.countRaw(ctx, s.client, []byte("udr/"), "udr/") == count, "raw keys are gone")
}
