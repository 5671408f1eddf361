// The Go client's part in ../deaths.ts. It commits with async commit, and leaves all locks.
package main

import (
	"context"
	"fmt"

	"github.com/pingcap/failpoint"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/util"
)

func dieOrRead(ctx context.Context, pd string, action string, names []string) error {
	util.EnableFailpoints()
	if err := failpoint.Enable("tikvclient/asyncCommitDoNothing", "return"); err != nil {
		return err
	}
	client, err := txnkv.NewClient([]string{pd})
	if err != nil {
		return err
	}
	for _, name := range names {
		txn, err := client.Begin()
		if err != nil {
			return err
		}
		txn.SetEnableAsyncCommit(true)
		for _, key := range []string{"z/" + name, "a/" + name} {
			if action == "die" {
				err = txn.Set([]byte(key), []byte(name))
			} else {
				var value []byte
				value, err = valueOf(txn, ctx, []byte(key))
				fmt.Printf("%s=%s\n", key, value)
			}
			if err != nil {
				return err
			}
		}
		if err := txn.Commit(ctx); err != nil {
			return err
		}
	}
	fmt.Println("committed")
	return nil
}
