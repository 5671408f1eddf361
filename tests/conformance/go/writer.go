// Appends values to lists, as ordered by tests/conformance/serializable.ts, with client-go's ordinary transactions. It reads one order
// from each line of its standard input, and runs the orders concurrently. Each answer is a line that begins with "answer ".
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"

	tikverr "github.com/tikv/client-go/v2/error"
)

type order struct {
	ID int `json:"id"`
	// "one phase", "async commit", "two phases" or "pessimistic". With "split" the regions are split at the keys instead.
	How    string   `json:"how"`
	Keys   []string `json:"keys"`
	Values []string `json:"values"`
}

type answer struct {
	ID int `json:"id"`
	// "committed", "failed" or "unknown".
	Outcome string `json:"outcome"`
	// What was read of each key before the append.
	Lists [][]string `json:"lists"`
}

func (s *txnSuite) followOrders(ctx context.Context) {
	var running sync.WaitGroup
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var one order
		if !s.noError(json.Unmarshal(lines.Bytes(), &one), "an order") {
			break
		}
		running.Add(1)
		go func() {
			defer running.Done()
			lists, err := s.follow(ctx, one)
			outcome := "committed"
			if tikverr.IsErrorUndetermined(err) {
				outcome = "unknown"
			} else if err != nil {
				outcome = "failed"
			}
			text, _ := json.Marshal(answer{one.ID, outcome, lists})
			fmt.Printf("answer %s\n", text)
		}()
	}
	running.Wait()
}

func (s *txnSuite) follow(ctx context.Context, one order) ([][]string, error) {
	lists := [][]string{}
	var keys [][]byte
	for _, key := range one.Keys {
		keys = append(keys, []byte(key))
	}
	if one.How == "split" {
		_, err := s.txns.SplitRegions(ctx, keys, false, nil)
		return lists, err
	}
	txn := s.begin()
	// This does nothing after a commit.
	defer txn.Rollback()
	txn.SetEnable1PC(one.How == "one phase")
	txn.SetEnableAsyncCommit(one.How == "one phase" || one.How == "async commit")
	snapshot := txn.GetSnapshot()
	if one.How == "pessimistic" {
		txn.SetPessimistic(true)
		var err error
		if snapshot, err = s.lock(ctx, txn, lockWaitMillis, keys...); err != nil {
			return lists, err
		}
	}
	for i, key := range keys {
		found, err := valueOf(snapshot, ctx, key)
		if err != nil && !tikverr.IsErrNotFound(err) {
			return lists, err
		}
		lists = append(lists, strings.Fields(string(found)))
		if err := txn.Set(key, []byte(strings.TrimSpace(string(found)+" "+one.Values[i]))); err != nil {
			return lists, err
		}
	}
	return lists, txn.Commit(ctx)
}
