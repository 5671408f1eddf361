package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func (s *suite) keys(ctx context.Context) {
	client := s.connect()
	defer client.Close()
	first, err := client.Put(ctx, "keys/a", "1")
	if !s.noError(err, "put") {
		return
	}
	second, err := client.Put(ctx, "keys/a", "2", clientv3.WithPrevKV())
	s.check(err == nil && second.PrevKv != nil && string(second.PrevKv.Value) == "1", "put returns the previous value: %v", err)
	s.check(second.Header.Revision > first.Header.Revision, "the revision rises")
	for _, name := range []string{"c", "b"} {
		_, err = client.Put(ctx, "keys/"+name, name)
		s.noError(err, "put")
	}

	got, err := client.Get(ctx, "keys/a")
	if s.check(err == nil && len(got.Kvs) == 1, "get: %v", err) {
		kv := got.Kvs[0]
		s.check(string(kv.Value) == "2" && kv.Version == 2, "value and version: %v", kv)
		s.check(kv.CreateRevision == first.Header.Revision && kv.ModRevision == second.Header.Revision, "revisions: %v", kv)
	}
	old, err := client.Get(ctx, "keys/", clientv3.WithPrefix(), clientv3.WithRev(first.Header.Revision))
	s.check(err == nil && len(old.Kvs) == 1 && string(old.Kvs[0].Value) == "1", "a read of the past: %v", err)
	_, err = client.Get(ctx, "keys/a", clientv3.WithRev(1<<40))
	s.check(errors.Is(err, rpctypes.ErrFutureRev), "a read of the future: %v", err)

	names := func(options ...clientv3.OpOption) string {
		found, err := client.Get(ctx, "keys/", append([]clientv3.OpOption{clientv3.WithPrefix()}, options...)...)
		if !s.noError(err, "get with a prefix") {
			return ""
		}
		var all []string
		for _, kv := range found.Kvs {
			all = append(all, strings.TrimPrefix(string(kv.Key), "keys/"))
		}
		return fmt.Sprintf("%s %v %d", strings.Join(all, ""), found.More, found.Count)
	}
	s.check(names() == "abc false 3", "a prefix, in key order: %s", names())
	s.check(names(clientv3.WithLimit(2)) == "ab true 3", "a limit")
	s.check(names(clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend)) == "bca false 3", "sorted by change")
	s.check(names(clientv3.WithFirstCreate()...) == "a true 3", "the first created")
	s.check(names(append(clientv3.WithLastCreate(), clientv3.WithMaxCreateRev(second.Header.Revision))...) == "a false 3",
		"the last created before a revision")
	s.check(names(clientv3.WithCountOnly()) == " false 3", "only the number")

	txn, err := client.Txn(ctx).
		If(clientv3.Compare(clientv3.CreateRevision("keys/d"), "=", 0), clientv3.Compare(clientv3.Value("keys/b"), "=", "b")).
		Then(clientv3.OpPut("keys/d", "d"), clientv3.OpDelete("keys/b"), clientv3.OpGet("keys/", clientv3.WithPrefix())).
		Else(clientv3.OpGet("keys/b")).Commit()
	if s.check(err == nil && txn.Succeeded && len(txn.Responses) == 3, "txn: %v", err) {
		s.check(txn.Responses[1].GetResponseDeleteRange().Deleted == 1, "a delete in a txn")
		s.check(len(txn.Responses[2].GetResponseRange().Kvs) == 3, "a read in a txn sees the writes before it")
		s.check(txn.Responses[0].GetResponsePut().Header.Revision == txn.Header.Revision, "one revision for a txn")
	}
	_, err = client.Txn(ctx).Then(clientv3.OpPut("keys/x", "1"), clientv3.OpPut("keys/x", "2")).Commit()
	s.check(errors.Is(err, rpctypes.ErrDuplicateKey), "the same key twice in a txn: %v", err)
	_, err = client.Put(ctx, "keys/x", "", clientv3.WithIgnoreValue())
	s.check(errors.Is(err, rpctypes.ErrKeyNotFound), "ignore_value of an unknown key: %v", err)
	deleted, err := client.Delete(ctx, "keys/", clientv3.WithPrefix(), clientv3.WithPrevKV())
	s.check(err == nil && deleted.Deleted == 3 && len(deleted.PrevKvs) == 3, "delete a prefix: %v", err)
	nothing, err := client.Delete(ctx, "keys/a")
	s.check(err == nil && nothing.Deleted == 0 && nothing.Header.MemberId != 0, "delete nothing: %v", err)
	members, err := client.MemberList(ctx)
	s.check(err == nil && len(members.Members) > 0 && members.Members[0].Name != "", "members: %v", err)
}

func (s *suite) leases(ctx context.Context) {
	client := s.connect()
	defer client.Close()
	expiring, err := client.Grant(ctx, 2)
	if !s.noError(err, "grant") {
		return
	}
	kept, err := client.Grant(ctx, 3)
	s.noError(err, "grant")
	events := client.Watch(ctx, "leases/", clientv3.WithPrefix())
	for key, lease := range map[string]clientv3.LeaseID{"a": expiring.ID, "b": expiring.ID, "c": kept.ID} {
		_, err = client.Put(ctx, "leases/"+key, key, clientv3.WithLease(lease))
		s.noError(err, "put with a lease")
	}
	renewed, err := client.KeepAlive(ctx, kept.ID)
	s.noError(err, "keep alive")
	left, err := client.TimeToLive(ctx, expiring.ID, clientv3.WithAttachedKeys())
	s.check(err == nil && left.TTL >= 0 && left.TTL <= 2 && len(left.Keys) == 2, "time to live: %v %v", left, err)

	var deleted []*clientv3.Event
	start := time.Now()
	for len(deleted) < 2 {
		response, ok := <-events
		if !ok || response.Err() != nil {
			s.check(false, "the watch ended: %v", response.Err())
			return
		}
		for _, event := range response.Events {
			if event.Type == mvccpb.DELETE {
				deleted = append(deleted, event)
			}
		}
	}
	took := time.Since(start)
	s.check(took > time.Second && took < 5*time.Second, "a lease of 2 s expired after %v", took)
	s.check(deleted[0].Kv.ModRevision == deleted[1].Kv.ModRevision, "a lease deletes its keys at one revision")
	_, err = client.KeepAliveOnce(ctx, expiring.ID)
	s.check(errors.Is(err, rpctypes.ErrLeaseNotFound), "renew an expired lease: %v", err)
	_, err = client.Put(ctx, "leases/a", "", clientv3.WithLease(expiring.ID))
	s.check(errors.Is(err, rpctypes.ErrLeaseNotFound), "put with an expired lease: %v", err)
	time.Sleep(2 * time.Second)
	answer, open := <-renewed
	s.check(open && answer.TTL == 3, "the other lease is renewed: %v", answer)
	_, err = client.Revoke(ctx, kept.ID)
	s.noError(err, "revoke")
	got, err := client.Get(ctx, "leases/", clientv3.WithPrefix())
	s.check(err == nil && got.Count == 0, "a revoked lease deletes its key: %v", err)
	gone, err := client.TimeToLive(ctx, kept.ID)
	s.check(err == nil && gone.TTL == -1, "time to live of a revoked lease: %v", err)
	_, err = client.Revoke(ctx, kept.ID)
	s.check(errors.Is(err, rpctypes.ErrLeaseNotFound), "revoke twice: %v", err)
}

// Two watches on one stream, while other clients write: both receive every change once, in order.
func (s *suite) watches(ctx context.Context) {
	const writers, writes = 4, 50
	reader := s.connect()
	defer reader.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	before, err := reader.Put(ctx, "watches/before", "")
	if !s.noError(err, "put") {
		return
	}
	live := reader.Watch(ctx, "watches/w", clientv3.WithPrefix(), clientv3.WithPrevKV())
	for writer := range writers {
		client := s.connect()
		go func() {
			defer client.Close()
			for at := range writes {
				_, err := client.Put(ctx, fmt.Sprintf("watches/w%d", writer), fmt.Sprint(at))
				s.noError(err, "put")
			}
		}()
	}
	collect := func(name string, watch clientv3.WatchChan, count int) []string {
		var all []string
		last := int64(0)
		for len(all) < count {
			response, ok := <-watch
			if !ok || response.Err() != nil {
				s.check(false, "%s ended: %v", name, response.Err())
				return all
			}
			for _, event := range response.Events {
				s.check(event.Kv.ModRevision > last, "%s: revision %d after %d", name, event.Kv.ModRevision, last)
				last = event.Kv.ModRevision
				all = append(all, fmt.Sprintf("%s=%s@%d", event.Kv.Key, event.Kv.Value, last))
				s.check(event.IsCreate() || name != "live" || event.PrevKv != nil, "%s: no previous value", name)
			}
		}
		return all
	}
	seen := collect("live", live, writers*writes)
	replayed := collect("replayed",
		reader.Watch(ctx, "watches/", clientv3.WithPrefix(), clientv3.WithRev(before.Header.Revision+1)), writers*writes)
	s.check(fmt.Sprint(seen) == fmt.Sprint(replayed), "the replay differs from the live watch")

	deletes := reader.Watch(ctx, "watches/w0", clientv3.WithFilterPut())
	_, err = reader.Put(ctx, "watches/w0", "")
	s.noError(err, "put")
	_, err = reader.Delete(ctx, "watches/w0")
	s.noError(err, "delete")
	response := <-deletes
	s.check(len(response.Events) == 1 && response.Events[0].Type == mvccpb.DELETE, "a filter: %v", response.Events)
	s.noError(reader.RequestProgress(ctx), "request progress")
	response = <-deletes
	s.check(response.IsProgressNotify() && response.Header.Revision > before.Header.Revision, "progress: %v", response)
}
