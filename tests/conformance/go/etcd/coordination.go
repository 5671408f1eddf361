package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

func (s *suite) session(client *clientv3.Client, ttl int) *concurrency.Session {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(ttl))
	if err != nil {
		panic(err)
	}
	return session
}

// A session lives as long as its client renews it, and its keys die with it.
func (s *suite) sessions(ctx context.Context) {
	client := s.connect()
	defer client.Close()
	alive, orphaned := s.session(client, 2), s.session(client, 2)
	for _, one := range []*concurrency.Session{alive, orphaned} {
		_, err := client.Put(ctx, fmt.Sprintf("sessions/%x", one.Lease()), "", clientv3.WithLease(one.Lease()))
		s.noError(err, "put")
	}
	orphaned.Orphan()
	time.Sleep(4 * time.Second)
	got, err := client.Get(ctx, "sessions/", clientv3.WithPrefix())
	s.check(err == nil && len(got.Kvs) == 1 && got.Kvs[0].Lease == int64(alive.Lease()), "only the live session's key is left: %v", got)
	_, err = client.Revoke(ctx, alive.Lease())
	s.noError(err, "revoke")
	select {
	case <-alive.Done():
		s.check(true, "")
	case <-time.After(5 * time.Second):
		s.check(false, "the session did not notice that its lease is gone")
	}
}

// Every candidate wins once, one at a time. One winner dies without a word, and the next waits until its lease ends.
func (s *suite) elections(ctx context.Context) {
	const candidates, dying = 5, 2
	observer := s.connect()
	defer observer.Close()
	observed := concurrency.NewElection(s.session(observer, 60), "elections").Observe(ctx)
	var leading, wins atomic.Int32
	var running sync.WaitGroup
	for at := range candidates {
		running.Add(1)
		go func() {
			defer running.Done()
			client := s.connect()
			defer client.Close()
			election := concurrency.NewElection(s.session(client, 2), "elections")
			name := fmt.Sprint("candidate ", at)
			if !s.noError(election.Campaign(ctx, name), "campaign") {
				return
			}
			s.check(leading.Add(1) == 1, "two leaders")
			got, err := election.Leader(ctx)
			s.check(err == nil && string(got.Kvs[0].Value) == name, "the leader is %s: %v %v", name, got, err)
			time.Sleep(20 * time.Millisecond)
			leading.Add(-1)
			if wins.Add(1) != dying {
				s.noError(election.Resign(ctx), "resign")
			}
		}()
	}
	running.Wait()
	s.check(wins.Load() == candidates, "%d of %d candidates won", wins.Load(), candidates)
	response := <-observed
	s.check(len(response.Kvs) == 1, "an observer sees a leader")
}

// A counter that is read and written in two steps, which only the mutex protects.
func (s *suite) mutexes(ctx context.Context) {
	const workers, rounds = 6, 8
	var running sync.WaitGroup
	for range workers {
		running.Add(1)
		go func() {
			defer running.Done()
			client := s.connect()
			defer client.Close()
			session := s.session(client, 10)
			defer session.Close()
			mutex := concurrency.NewMutex(session, "mutexes/lock")
			for range rounds {
				if !s.noError(mutex.Lock(ctx), "lock") {
					return
				}
				got, err := client.Get(ctx, "mutexes/counter")
				value := 0
				if s.noError(err, "get") && len(got.Kvs) > 0 {
					value, _ = strconv.Atoi(string(got.Kvs[0].Value))
				}
				_, err = client.Put(ctx, "mutexes/counter", strconv.Itoa(value+1))
				s.noError(err, "put")
				s.noError(mutex.Unlock(ctx), "unlock")
			}
		}()
	}
	running.Wait()
	client := s.connect()
	defer client.Close()
	got, err := client.Get(ctx, "mutexes/counter")
	s.check(err == nil && string(got.Kvs[0].Value) == strconv.Itoa(workers*rounds), "the counter: %v %v", got, err)
	holder, other := s.session(client, 10), s.session(client, 10)
	held := concurrency.NewMutex(holder, "mutexes/try")
	s.noError(held.TryLock(ctx), "try a free lock")
	err = concurrency.NewMutex(other, "mutexes/try").TryLock(ctx)
	s.check(errors.Is(err, concurrency.ErrLocked), "try a held lock: %v", err)
	s.noError(holder.Close(), "close the session")
	s.noError(concurrency.NewMutex(other, "mutexes/try").TryLock(ctx), "a closed session holds no lock")
}

// Money moves between accounts in software transactional memory, at every isolation that keeps its sum.
func (s *suite) transfers(ctx context.Context) {
	const accounts, workers, rounds, start = 6, 4, 20, 100
	client := s.connect()
	defer client.Close()
	account := func(at int) string { return fmt.Sprintf("transfers/%d", at%accounts) }
	for at := range accounts {
		_, err := client.Put(ctx, account(at), strconv.Itoa(start))
		s.noError(err, "put")
	}
	isolations := []concurrency.Isolation{concurrency.SerializableSnapshot, concurrency.Serializable, concurrency.RepeatableReads}
	var running sync.WaitGroup
	for worker := range workers {
		running.Add(1)
		go func() {
			defer running.Done()
			for round := range rounds {
				from, to := account(worker+round), account(worker+round*3+1)
				if from == to {
					continue
				}
				_, err := concurrency.NewSTM(client, func(stm concurrency.STM) error {
					source, _ := strconv.Atoi(stm.Get(from))
					target, _ := strconv.Atoi(stm.Get(to))
					stm.Put(from, strconv.Itoa(source-round))
					stm.Put(to, strconv.Itoa(target+round))
					return nil
				}, concurrency.WithIsolation(isolations[round%len(isolations)]), concurrency.WithAbortContext(ctx))
				s.noError(err, "transfer")
			}
		}()
	}
	running.Wait()
	got, err := client.Get(ctx, "transfers/", clientv3.WithPrefix())
	s.noError(err, "get")
	sum := 0
	for _, kv := range got.Kvs {
		balance, _ := strconv.Atoi(string(kv.Value))
		sum += balance
	}
	s.check(sum == accounts*start, "the sum is %d, not %d", sum, accounts*start)
	// Without reads, the client compares with the largest revision.
	_, err = concurrency.NewSTM(client, func(stm concurrency.STM) error {
		stm.Put("transfers/blind", "1")
		return nil
	})
	s.noError(err, "a transaction without reads")
}
