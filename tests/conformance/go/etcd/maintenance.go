package main

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// What etcd's tools ask for, and a client with a user name on a server without users.
func (s *suite) maintenance(ctx context.Context) {
	client, err := clientv3.New(clientv3.Config{
		Endpoints:   []string{s.endpoint},
		DialTimeout: dialTimeout,
		Username:    "root",
		Password:    "secret",
		Logger:      zap.NewNop(),
	})
	if !s.noError(err, "connect with a user name") {
		return
	}
	defer client.Close()
	put, err := client.Put(ctx, "maintenance", "1")
	if !s.noError(err, "put with a user name") {
		return
	}
	status, err := client.Status(ctx, s.endpoint)
	if s.noError(err, "status") {
		s.check(status.Leader == put.Header.MemberId && !status.IsLearner, "the only member leads: %v", status)
		s.check(status.DbSize > 0 && status.RaftTerm > 0 && len(status.Errors) == 0, "size, term and errors: %v", status)
		s.check(status.RaftAppliedIndex >= uint64(put.Header.Revision), "the put is applied: %v", status)
	}
	alarms, err := client.AlarmList(ctx)
	s.check(err == nil && len(alarms.Alarms) == 0, "alarms: %v %v", alarms, err)
	auth, err := client.AuthStatus(ctx)
	s.check(err == nil && !auth.Enabled, "authentication: %v %v", auth, err)
	lease, err := client.Grant(ctx, 60)
	s.noError(err, "grant")
	leases, err := client.Leases(ctx)
	if s.noError(err, "leases") {
		found := false
		for _, one := range leases.Leases {
			found = found || one.ID == lease.ID
		}
		s.check(found, "the new lease is listed: %v", leases.Leases)
	}
}
