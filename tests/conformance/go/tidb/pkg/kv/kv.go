package kv

import (
	"context"

	"github.com/tikv/client-go/v2/kv"
)

type Key []byte

type Transaction interface {
	BatchGet(ctx context.Context, keys []Key) (map[string]kv.ValueEntry, error)
}
