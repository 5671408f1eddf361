// The Go client's writer for the ledger. ../LedgerWriter.ts describes the orders and the answers.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"
)

// How long a pessimistic transaction waits for the lock of another.
const ledgerLockWait = time.Second

func writeLedger(ctx context.Context, pd string) error {
	client, err := txnkv.NewClient([]string{pd})
	if err != nil {
		return err
	}
	s := &txnSuite{txns: client}
	fmt.Println("ledger ready")
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		words := strings.Fields(lines.Text())
		go func() {
			protocol, err := s.commitOrder(ctx, words[1], words[2], words[3], words[4:])
			// The client marks each error after which the transaction may be committed.
			if tikverr.IsErrorUndetermined(err) {
				fmt.Printf("ledger %s undetermined %q\n", words[0], err.Error())
			} else if err != nil {
				fmt.Printf("ledger %s failed %q\n", words[0], err.Error())
			} else {
				fmt.Printf("ledger %s acknowledged %s\n", words[0], protocol)
			}
		}()
	}
	return lines.Err()
}

// Returns the protocol that the client has used in the end: "2pc", "async_commit" or "1pc".
func (s *txnSuite) commitOrder(ctx context.Context, commit, locking, value string, names []string) (string, error) {
	txn, err := s.txns.Begin()
	if err != nil {
		return "", err
	}
	// This does nothing after a call of Commit.
	defer txn.Rollback()
	txn.SetEnableAsyncCommit(strings.Contains(commit, "async"))
	txn.SetEnable1PC(strings.Contains(commit, "1pc"))
	txn.SetPessimistic(locking == "pessimistic")
	var report string
	txn.SetCommitCallback(func(text string, _ error) { report = text })
	for _, name := range names {
		if txn.IsPessimistic() {
			if _, err := s.lock(ctx, txn, ledgerLockWait.Milliseconds(), []byte(name)); err != nil {
				return "", err
			}
		}
		if err := txn.Set([]byte(name), []byte(value)); err != nil {
			return "", err
		}
	}
	if err := txn.Commit(ctx); err != nil {
		return "", err
	}
	var info transaction.TxnInfo
	if err := json.Unmarshal([]byte(report), &info); err != nil {
		panic(err)
	}
	return info.TxnCommitMode, nil
}
