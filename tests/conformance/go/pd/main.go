// Drives the scheduler with PD's own Go client at a current commit, which is newer than the one that client-go's releases
// contain. While it connects, it looks for router services in MetaStorage, and retries that call for 5 s if it fails.
// Prints one line per group of checks and, last, `N passed, N failed`.
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	pd "github.com/tikv/pd/client"
	"github.com/tikv/pd/client/pkg/caller"
)

const (
	// It takes some 20 ms.
	firstAnswerLimit = 1 * time.Second
	timeout          = 30 * time.Second
	timestamps       = 1000
)

var passed, failed int

func check(ok bool, format string, args ...any) {
	if ok {
		passed++
		return
	}
	failed++
	fmt.Printf("FAIL "+format+"\n", args...)
}

func main() {
	address := flag.String("pd", "127.0.0.1:2379", "address of the scheduler")
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()

	started := time.Now()
	client, err := pd.NewClientWithContext(ctx, caller.TestComponent, []string{*address}, pd.SecurityOption{})
	if err != nil {
		fmt.Println("connect:", err)
		os.Exit(1)
	}
	defer client.Close()
	physical, logical, err := client.GetTS(ctx)
	waited := time.Since(started)
	check(err == nil, "the first timestamp: %v", err)
	fmt.Printf("cluster %d, first answer after %s\n", client.GetClusterID(ctx), waited.Round(time.Millisecond))
	check(waited < firstAnswerLimit, "the first answer took %s: the client waited for a call that is not served", waited)

	for i := 0; i < timestamps; i++ {
		nextPhysical, nextLogical, err := client.GetTS(ctx)
		rises := nextPhysical > physical || (nextPhysical == physical && nextLogical > logical)
		check(err == nil && rises, "timestamp %d.%d after %d.%d: %v", nextPhysical, nextLogical, physical, logical, err)
		physical, logical = nextPhysical, nextLogical
	}
	fmt.Printf("%d timestamps\n", timestamps)

	stores, err := client.GetAllStores(ctx)
	check(err == nil && len(stores) == 3, "%d stores: %v", len(stores), err)
	regions := 0
	for key := []byte{}; regions == 0 || len(key) > 0; regions++ {
		region, err := client.GetRegion(ctx, key)
		if err != nil || region == nil || region.Meta == nil {
			check(false, "the region of %q: %v, %v", key, region, err)
			break
		}
		check(bytes.Equal(region.Meta.StartKey, key) && region.Leader != nil, "the region of %q: %v", key, region)
		key = region.Meta.EndKey
	}
	fmt.Printf("%d stores, %d regions\n", len(stores), regions)

	fmt.Printf("%d passed, %d failed\n", passed, failed)
	if failed > 0 {
		os.Exit(1)
	}
}
