// Drives the etcd API of a scheduler with etcd's own client: keys, leases and watches, and the sessions, elections, mutexes
// and transactional memory of its package `concurrency`, which TiDB uses. Prints one line per group of checks and, last,
// `N passed, N failed`.
//
//	etcd [-endpoint ADDRESS] COMMAND...
//
// COMMAND starts a server of its own, which is killed and started again: in its arguments, DIR is replaced by a directory
// and ADDR by an address. Without an endpoint all checks use that server. The checks hold for a real etcd too:
//
//	etcd /path/to/etcd --data-dir DIR --listen-client-urls http://ADDR --advertise-client-urls http://ADDR
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	dialTimeout  = 5 * time.Second
	groupTimeout = 30 * time.Second
)

type suite struct {
	endpoint string
	passed   atomic.Int64
	failed   atomic.Int64
}

func (s *suite) check(ok bool, format string, args ...any) bool {
	if ok {
		s.passed.Add(1)
	} else if s.failed.Add(1) <= 20 {
		fmt.Printf("FAIL "+format+"\n", args...)
	}
	return ok
}

func (s *suite) noError(err error, what string) bool {
	return s.check(err == nil, "%s: %v", what, err)
}

// connect returns a client with a connection of its own, as another process would have.
func (s *suite) connect() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   []string{s.endpoint},
		DialTimeout: dialTimeout,
		Logger:      zap.NewNop(),
	})
	if err != nil {
		panic(err)
	}
	return client
}

type group struct {
	name string
	run  func(context.Context)
}

// run runs all groups at the same time: each has its own keys.
func (s *suite) run(groups []group) {
	var running sync.WaitGroup
	for _, one := range groups {
		running.Add(1)
		go func() {
			defer running.Done()
			ctx, cancel := context.WithTimeout(context.Background(), groupTimeout)
			defer cancel()
			start := time.Now()
			one.run(ctx)
			s.check(ctx.Err() == nil, "%s: not finished in time", one.name)
			fmt.Printf("%s: %v\n", one.name, time.Since(start).Round(time.Millisecond))
		}()
	}
	running.Wait()
}

func main() {
	endpoint := flag.String("endpoint", "", "address of a running server")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "give the command that starts a server")
		os.Exit(2)
	}
	server, err := startServer(flag.Args())
	if err != nil {
		fmt.Println("FAIL", err)
		fmt.Println("0 passed, 1 failed")
		os.Exit(1)
	}
	killed := &suite{endpoint: server.address}
	killServer := func() {
		killed.run([]group{{"restart", func(ctx context.Context) { killed.restart(ctx, server) }}})
		killed.run([]group{{"kills", func(ctx context.Context) { killed.kills(ctx, server) }}})
	}
	suites := []*suite{killed}
	var running sync.WaitGroup
	if *endpoint != "" {
		suites = append(suites, &suite{endpoint: *endpoint})
		running.Go(killServer)
	}
	s := suites[len(suites)-1]
	s.run([]group{
		{"keys", s.keys},
		{"maintenance", s.maintenance},
		{"leases", s.leases},
		{"watches", s.watches},
		{"sessions", s.sessions},
		{"elections", s.elections},
		{"mutexes", s.mutexes},
		{"transactional memory", s.transfers},
	})
	if *endpoint == "" {
		killServer()
	}
	running.Wait()
	server.remove()

	passed, failed := int64(0), int64(0)
	for _, one := range suites {
		passed += one.passed.Load()
		failed += one.failed.Load()
	}
	fmt.Printf("%d passed, %d failed\n", passed, failed)
	if failed > 0 {
		os.Exit(1)
	}
}
