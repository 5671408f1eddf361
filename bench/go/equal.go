// Drivers that give both systems the same work. Each is go-ycsb's own driver, with the unequal operations replaced.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/magiconair/properties"
	"github.com/pingcap/go-ycsb/pkg/util"
	"github.com/pingcap/go-ycsb/pkg/ycsb"
	"github.com/tikv/client-go/v2/txnkv"
	etcd "go.etcd.io/etcd/client/v3"
)

type record = map[string][]byte

var errConflict = errors.New("the record has changed since it was read")

func withEqualWork(db ycsb.DB, props *properties.Properties) ycsb.DB {
	if props.MustGet("db") == "etcd" {
		endpoints := strings.Split(props.MustGet("etcd.endpoints"), ",")
		return equalEtcd{db, must(etcd.New(etcd.Config{Endpoints: endpoints}))}
	}
	return equalTikv{db, must(txnkv.NewClient(strings.Split(props.MustGet("tikv.pd"), ","))), util.NewRowCodec(props)}
}

type equalEtcd struct {
	ycsb.DB
	client *etcd.Client
}

// go-ycsb's driver replaces the record by the one changed field. This one keeps the other fields, as the driver for TiKV does.
func (db equalEtcd) Update(ctx context.Context, table string, key string, changed record) error {
	rowKey := table + ":" + key
	found, err := db.client.Get(ctx, rowKey)
	if err != nil {
		return err
	}
	if len(found.Kvs) == 0 {
		return fmt.Errorf("%s is absent", rowKey)
	}
	var fields record
	if err := json.Unmarshal(found.Kvs[0].Value, &fields); err != nil {
		return err
	}
	maps.Copy(fields, changed)
	value, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	unchanged := etcd.Compare(etcd.ModRevision(rowKey), "=", found.Kvs[0].ModRevision)
	reply, err := db.client.Txn(ctx).If(unchanged).Then(etcd.OpPut(rowKey, string(value))).Commit()
	if err == nil && !reply.Succeeded {
		return errConflict
	}
	return err
}

// The request is that of go-ycsb's driver, which returns before it has decoded the rows.
func (db equalEtcd) Scan(ctx context.Context, table string, start string, count int, _ []string) ([]record, error) {
	found, err := db.client.Get(ctx, table+":"+start, etcd.WithFromKey(), etcd.WithLimit(int64(count)))
	if err != nil {
		return nil, err
	}
	records := make([]record, len(found.Kvs))
	for i, row := range found.Kvs {
		if err := json.Unmarshal(row.Value, &records[i]); err != nil {
			return nil, err
		}
	}
	return records, nil
}

type equalTikv struct {
	ycsb.DB
	client *txnkv.Client
	codec  *util.RowCodec
}

// go-ycsb's driver fetches 256 rows for every scan. This one fetches as many as it needs, but client-go's minimum is two.
func (db equalTikv) Scan(_ context.Context, table string, start string, count int, fields []string) ([]record, error) {
	txn, err := db.client.Begin()
	if err != nil {
		return nil, err
	}
	defer txn.Rollback()
	txn.GetSnapshot().SetScanBatchSize(max(2, count))
	rows, err := txn.Iter([]byte(table+":"+start), []byte(table+";"))
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	var records []record
	for rows.Valid() {
		decoded, err := db.codec.Decode(rows.Value(), fields)
		if err != nil {
			return nil, err
		}
		if records = append(records, decoded); len(records) == count {
			break
		}
		if err := rows.Next(); err != nil {
			return nil, err
		}
	}
	return records, nil
}
