//go:build !legacy

package main

import (
	"context"

	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv/transaction"
)

// A transaction or a snapshot.
type reader interface {
	Get(ctx context.Context, key []byte, options ...kv.GetOption) (kv.ValueEntry, error)
}

type iterator interface {
	Valid() bool
	Key() []byte
	Value() []byte
	Next() error
	Close()
}

func valueOf(view reader, ctx context.Context, key []byte) ([]byte, error) {
	entry, err := view.Get(ctx, key)
	return entry.Value, err
}

func valuesOf(txn *transaction.KVTxn, ctx context.Context, keys [][]byte) (map[string][]byte, error) {
	entries, err := txn.BatchGet(ctx, keys)
	values := make(map[string][]byte, len(entries))
	for key, entry := range entries {
		values[key] = entry.Value
	}
	return values, err
}

func reverse(txn *transaction.KVTxn, upper, lower []byte) (iterator, error) {
	return txn.IterReverse(upper, lower)
}
