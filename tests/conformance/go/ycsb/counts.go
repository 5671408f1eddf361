// How the operations of a workload ended. go-ycsb itself counts errors without their kind, and a lost record as a read.
package main

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/pingcap/go-ycsb/pkg/ycsb"
	tikverr "github.com/tikv/client-go/v2/error"
)

type counts struct {
	passed, conflicts, failed atomic.Int64
}

const printedFailures = 20

type countingDB struct {
	ycsb.DB
	*counts
}

func (c *counts) add(err error) error {
	if err == nil {
		c.passed.Add(1)
	} else if tikverr.IsErrWriteConflict(err) {
		c.conflicts.Add(1)
	} else if c.failed.Add(1) <= printedFailures {
		fmt.Println("FAIL", err)
	}
	return err
}

func (db countingDB) Read(ctx context.Context, table, key string, fields []string) (map[string][]byte, error) {
	row, err := db.DB.Read(ctx, table, key, fields)
	if err == nil && len(row) == 0 {
		err = fmt.Errorf("record %s is lost", key)
	}
	return row, db.add(err)
}

func (db countingDB) Insert(ctx context.Context, table, key string, values map[string][]byte) error {
	return db.add(db.DB.Insert(ctx, table, key, values))
}

func (db countingDB) Update(ctx context.Context, table, key string, values map[string][]byte) error {
	return db.add(db.DB.Update(ctx, table, key, values))
}

// An update fails with a write conflict if another thread updates the same record at that time, and go-ycsb does not repeat
// it. That is right, as long as it is as rare as chance has it: threads choose their records at random. Every other error is
// a failure, and so is an operation that did not end.
func (c *counts) failures(phase phase, records, threads int) int64 {
	failed, conflicts := c.failed.Load(), c.conflicts.Load()
	expected := float64(phase.operations) * phase.updates * phase.updates * float64(threads-1) / float64(records)
	if phase.updates == 0 && conflicts > 0 || float64(conflicts) > 10+4*expected {
		fmt.Printf("FAIL %d write conflicts, expected about %.0f\n", conflicts, expected)
		failed += conflicts
	}
	if ended := c.passed.Load() + conflicts + c.failed.Load(); ended < int64(phase.operations) {
		fmt.Printf("FAIL %d of %d operations ended\n", ended, phase.operations)
		failed++
	}
	return failed
}
