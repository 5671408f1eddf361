//go:build legacy

// The same functions for client-go v2.0.7, which returns plain values.
package main

import (
	"context"

	"github.com/tikv/client-go/v2/txnkv/transaction"
)

// A transaction or a snapshot.
type reader interface {
	Get(ctx context.Context, key []byte) ([]byte, error)
}

type iterator interface {
	Valid() bool
	Key() []byte
	Value() []byte
	Next() error
	Close()
}

func valueOf(view reader, ctx context.Context, key []byte) ([]byte, error) {
	return view.Get(ctx, key)
}

func valuesOf(txn *transaction.KVTxn, ctx context.Context, keys [][]byte) (map[string][]byte, error) {
	return txn.BatchGet(ctx, keys)
}

func reverse(txn *transaction.KVTxn, upper, _ []byte) (iterator, error) {
	return txn.IterReverse(upper)
}

// Resource groups are tested with the current client alone.
func (s *txnSuite) resourceGroups(context.Context) {}
