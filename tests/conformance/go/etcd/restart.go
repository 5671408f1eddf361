package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// The server is killed and started again. Everything that it answered before is there; watches, sessions and elections
// continue without a new client.
func (s *suite) restart(ctx context.Context, own *server) {
	const writes = 20
	client := s.connect()
	defer client.Close()
	session := s.session(client, 10)
	election := concurrency.NewElection(session, "restart/election")
	s.noError(election.Campaign(ctx, "leader"), "campaign")
	watch := client.Watch(ctx, "restart/key", clientv3.WithPrefix())
	write := func(from int) (last int64) {
		for at := from; at < from+writes; at++ {
			response, err := client.Put(ctx, fmt.Sprintf("restart/key%d", at%3), fmt.Sprint(at))
			if s.noError(err, "put") {
				s.check(last == 0 || response.Header.Revision == last+1, "revision %d after %d", response.Header.Revision, last)
				last = response.Header.Revision
			}
		}
		return last
	}
	last := write(0)
	before, err := client.Get(ctx, "restart/", clientv3.WithPrefix())
	s.noError(err, "get")

	own.kill()
	s.noError(own.start(), "start again")
	after, err := client.Get(ctx, "restart/", clientv3.WithPrefix())
	if s.noError(err, "get after the restart") {
		s.check(fmt.Sprint(before.Kvs) == fmt.Sprint(after.Kvs), "other keys after the restart: %v, before %v", after.Kvs, before.Kvs)
		s.check(after.Header.Revision == last, "revision %d after the restart, %d before", after.Header.Revision, last)
	}
	write(writes)

	received := 0
	for received < 2*writes {
		response, ok := <-watch
		if !ok || response.Err() != nil {
			s.check(false, "the watch ended: %v", response.Err())
			return
		}
		for _, event := range response.Events {
			s.check(string(event.Kv.Value) == fmt.Sprint(received), "event %d is %s", received, event.Kv.Value)
			received++
		}
	}
	old := <-client.Watch(ctx, "restart/key0", clientv3.WithRev(before.Kvs[0].CreateRevision))
	s.check(len(old.Events) > 0 && string(old.Events[0].Kv.Value) == "0", "replay from before the restart: %v", old.Events)

	left, err := client.TimeToLive(ctx, session.Lease())
	s.check(err == nil && left.TTL > 0 && left.GrantedTTL == 10, "the session's lease: %v %v", left, err)
	leader, err := election.Leader(ctx)
	s.check(err == nil && string(leader.Kvs[0].Value) == "leader", "the leader: %v %v", leader, err)
	s.noError(election.Proclaim(ctx, "still leader"), "proclaim")
	select {
	case <-session.Done():
		s.check(false, "the session ended with the restart")
	case <-time.After(100 * time.Millisecond):
		s.check(true, "")
	}

	_, err = client.Compact(ctx, last)
	s.noError(err, "compact")
	_, err = client.Get(ctx, "restart/key0", clientv3.WithRev(last-1))
	s.check(errors.Is(err, rpctypes.ErrCompacted), "a read of a compacted revision: %v", err)
	compacted := <-client.Watch(ctx, "restart/key0", clientv3.WithRev(last-1))
	s.check(compacted.CompactRevision == last && errors.Is(compacted.Err(), rpctypes.ErrCompacted),
		"a watch from a compacted revision: %v", compacted)
}

// The server is killed while it writes. Each answered put is in the history at the revision of its answer, and a watch that
// began before receives the whole history, once and in order.
func (s *suite) kills(ctx context.Context, own *server) {
	const writers, kills, putsBeforeKill, pause = 4, 2, 60, 5 * time.Millisecond
	client := s.connect()
	defer client.Close()
	first, err := client.Put(ctx, "kills/first", "")
	if !s.noError(err, "put") {
		return
	}
	watchFrom := func(revision int64) clientv3.WatchChan {
		return client.Watch(ctx, "kills/", clientv3.WithPrefix(), clientv3.WithRev(revision))
	}
	live := watchFrom(first.Header.Revision)
	var answered sync.Map
	var answers atomic.Int64
	var stopped atomic.Bool
	var running sync.WaitGroup
	for writer := range writers {
		running.Add(1)
		go func() {
			defer running.Done()
			for at := 0; !stopped.Load(); at++ {
				key, value := fmt.Sprint("kills/", writer), fmt.Sprint(at)
				// Without an answer, the put may have happened or not.
				if response, err := client.Put(ctx, key, value); err == nil {
					answered.Store(response.Header.Revision, key+"="+value)
					answers.Add(1)
				}
				time.Sleep(pause)
			}
		}()
	}
	for range kills {
		for enough := answers.Load() + putsBeforeKill; answers.Load() < enough && ctx.Err() == nil; {
			time.Sleep(pause)
		}
		own.kill()
		s.noError(own.start(), "start again")
		_, err := client.Get(ctx, "kills/first")
		s.noError(err, "get after the restart")
	}
	stopped.Store(true)
	running.Wait()
	_, err = client.Put(ctx, "kills/last", "")
	s.noError(err, "put")

	history := func(watch clientv3.WatchChan) map[int64]string {
		events, last := map[int64]string{}, int64(0)
		for {
			response, ok := <-watch
			if !ok || response.Err() != nil {
				s.check(false, "the watch ended: %v", response.Err())
				return events
			}
			for _, event := range response.Events {
				if event.Kv.ModRevision <= last {
					s.check(false, "revision %d after %d", event.Kv.ModRevision, last)
				}
				last = event.Kv.ModRevision
				events[last] = fmt.Sprintf("%s=%s", event.Kv.Key, event.Kv.Value)
				if string(event.Kv.Key) == "kills/last" {
					return events
				}
			}
		}
	}
	seen, replayed := history(live), history(watchFrom(first.Header.Revision))
	s.check(fmt.Sprint(seen) == fmt.Sprint(replayed), "the watch received %d events, the history has %d", len(seen), len(replayed))
	count := 0
	answered.Range(func(revision, put any) bool {
		count++
		if replayed[revision.(int64)] != put {
			s.check(false, "revision %d is %q, but %q was answered", revision, replayed[revision.(int64)], put)
		}
		return true
	})
	s.check(count > 100, "only %d puts were answered", count)
}
