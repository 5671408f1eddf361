package txn

import (
	"context"

	"github.com/pingcap/tidb/pkg/kv"
	tikv "github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv/transaction"
)

type tikvTxn struct{ *transaction.KVTxn }

func (txn tikvTxn) BatchGet(ctx context.Context, keys []kv.Key) (map[string]tikv.ValueEntry, error) {
	plain := make([][]byte, len(keys))
	for i, key := range keys {
		plain[i] = key
	}
	return txn.KVTxn.BatchGet(ctx, plain)
}

func NewTiKVTxn(txn *transaction.KVTxn) kv.Transaction { return tikvTxn{txn} }
