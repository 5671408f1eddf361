// Runs go-ycsb's own client, core workload and tikv driver against a running cluster: the load phase, then workloads a
// (half reads, half updates), b (one update in twenty) and c (only reads), raw or with transactions. go-ycsb's command
// links every database it knows; this links only tikv. The last line is `N passed, N failed`, which are operations.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/magiconair/properties"
	"github.com/pingcap/go-ycsb/pkg/client"
	"github.com/pingcap/go-ycsb/pkg/measurement"
	"github.com/pingcap/go-ycsb/pkg/prop"
	_ "github.com/pingcap/go-ycsb/pkg/workload"
	"github.com/pingcap/go-ycsb/pkg/ycsb"

	_ "github.com/pingcap/go-ycsb/db/tikv"
)

type phase struct {
	name       string
	operations int
	// The share of operations that update a record. The others read one; those of the load phase insert.
	updates float64
}

func main() {
	pd := flag.String("pd", "127.0.0.1:2379", "address of the scheduler")
	mode := flag.String("type", "raw", "raw or txn")
	records := flag.Int("records", 5000, "records to load")
	operations := flag.Int("operations", 5000, "operations of each workload")
	threads := flag.Int("threads", 32, "client threads")
	flag.Parse()

	var passed, failed int64
	for _, phase := range []phase{{"load", *records, 0}, {"a", *operations, 0.5}, {"b", *operations, 0.05}, {"c", *operations, 0}} {
		done, err := run(phase, *pd, *mode, *records, *threads)
		if err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		passed += done.passed.Load()
		failed += done.failures(phase, *records, *threads)
	}
	fmt.Printf("%d passed, %d failed\n", passed, failed)
	if failed > 0 {
		os.Exit(1)
	}
}

func run(phase phase, pd, mode string, records, threads int) (*counts, error) {
	props := properties.NewProperties()
	set := func(key string, value any) { props.MustSet(key, fmt.Sprint(value)) }
	set("tikv.pd", pd)
	set("tikv.type", mode)
	set("tikv.conncount", 4)
	set("recordcount", records)
	set("operationcount", phase.operations)
	set("readallfields", true)
	set("readproportion", 1-phase.updates)
	set("updateproportion", phase.updates)
	set("scanproportion", 0)
	set("insertproportion", 0)
	set("requestdistribution", "uniform")
	// Values follow from their keys, and reads check them.
	set(prop.DataIntegrity, true)
	set(prop.FieldLengthDistribution, "constant")
	set(prop.ThreadCount, threads)
	set(prop.DoTransactions, phase.name != "load")
	set(prop.Command, "run")
	set(prop.LogInterval, 3600)

	measurement.InitMeasure(props)
	workload, err := ycsb.GetWorkloadCreator("core").Create(props)
	if err != nil {
		return nil, fmt.Errorf("workload: %w", err)
	}
	db, err := ycsb.GetDBCreator("tikv").Create(props)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", pd, err)
	}
	counts := &counts{}
	wrapped := client.DbWrapper{DB: countingDB{db, counts}}
	started := time.Now()
	client.NewClient(props, workload, wrapped).Run(context.Background())
	took := time.Since(started)
	fmt.Printf("workload %-4s %7d operations in %8s, %6.0f/s, %d write conflicts\n", phase.name, phase.operations,
		took.Round(time.Millisecond), float64(phase.operations)/took.Seconds(), counts.conflicts.Load())
	return counts, wrapped.Close()
}
