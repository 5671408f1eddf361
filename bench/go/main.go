// Runs one of go-ycsb's workload files with its own client and drivers, for `bench ycsb`: `ycsb FILE name=value...`.
// go-ycsb's command links every database that it knows; this links only tikv and etcd. The last line is JSON.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/magiconair/properties"
	"github.com/pingcap/go-ycsb/pkg/client"
	"github.com/pingcap/go-ycsb/pkg/measurement"
	_ "github.com/pingcap/go-ycsb/pkg/workload"
	"github.com/pingcap/go-ycsb/pkg/ycsb"
	tikverr "github.com/tikv/client-go/v2/error"

	_ "github.com/pingcap/go-ycsb/db/etcd"
	_ "github.com/pingcap/go-ycsb/db/tikv"
)

// go-ycsb's own report has neither the kinds of errors nor the whole time.
type countingWorkload struct {
	ycsb.Workload
	done, conflicts, failed atomic.Int64
	mutex                   sync.Mutex
	latencies               []time.Duration
}

func (w *countingWorkload) count(ctx context.Context, db ycsb.DB, call func(context.Context, ycsb.DB) error) error {
	started := time.Now()
	// Cancelling a call at the end of a round would hide its failure, and leave its locks to the next round.
	err := call(context.WithoutCancel(ctx), db)
	latency := time.Since(started)
	w.mutex.Lock()
	w.latencies = append(w.latencies, latency)
	w.mutex.Unlock()
	switch {
	// The driver of etcd compares the limit of a scan with the number of all keys behind its start, and calls that an error.
	case err == nil, strings.HasPrefix(err.Error(), "unexpected number of result"):
		w.done.Add(1)
	case tikverr.IsErrWriteConflict(err), errors.Is(err, errConflict):
		w.conflicts.Add(1)
	default:
		if w.failed.Add(1) == 1 {
			fmt.Fprintln(os.Stderr, err)
		}
	}
	return nil
}

func (w *countingWorkload) DoTransaction(ctx context.Context, db ycsb.DB) error {
	return w.count(ctx, db, w.Workload.DoTransaction)
}

func (w *countingWorkload) DoInsert(ctx context.Context, db ycsb.DB) error {
	return w.count(ctx, db, w.Workload.DoInsert)
}

// The raw driver reports an update as successful if its read fails. This makes the same calls, and returns that error.
type checkedRawDB struct{ ycsb.DB }

func (db checkedRawDB) Update(ctx context.Context, table, key string, values map[string][]byte) error {
	row, err := db.Read(ctx, table, key, nil)
	if err != nil {
		return err
	}
	if row == nil {
		return db.Insert(ctx, table, key, values)
	}
	maps.Copy(row, values)
	return db.Insert(ctx, table, key, row)
}

func must[A any](value A, err error) A {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return value
}

func main() {
	props := must(properties.LoadFile(os.Args[1], properties.UTF8))
	for _, setting := range os.Args[2:] {
		name, value, _ := strings.Cut(setting, "=")
		props.MustSet(name, value)
	}
	measurement.InitMeasure(props)
	workload := &countingWorkload{Workload: must(ycsb.GetWorkloadCreator("core").Create(props))}
	db := must(ycsb.GetDBCreator(props.MustGet("db")).Create(props))
	if props.GetString("tikv.type", "") == "raw" {
		db = checkedRawDB{db}
	}
	if props.GetBool("equalwork", false) {
		db = withEqualWork(db, props)
	}
	ctx, cancel := context.WithTimeout(context.Background(), props.GetParsedDuration("duration", 24*time.Hour))
	defer cancel()
	started := time.Now()
	client.NewClient(props, workload, client.DbWrapper{DB: db}).Run(ctx)
	seconds := time.Since(started).Seconds()
	slices.Sort(workload.latencies)
	fmt.Printf("\n%s\n", must(json.Marshal(map[string]any{
		"seconds":   seconds,
		"p99Ms":     1000 * workload.latencies[len(workload.latencies)*99/100].Seconds(),
		"done":      workload.done.Load(),
		"conflicts": workload.conflicts.Load(),
		"failed":    workload.failed.Load(),
	})))
}
