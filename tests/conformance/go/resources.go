//go:build !legacy

// Resource groups as TiDB uses them: the controller in PD's client asks the scheduler for tokens, and delays requests when
// there are none.
package main

import (
	"context"
	"time"

	"github.com/pingcap/kvproto/pkg/resource_manager"
	"github.com/tikv/client-go/v2/tikv"
	pd "github.com/tikv/pd/client"
	"github.com/tikv/pd/client/resource_group/controller"
)

func ruGroup(name string, rate uint64, burst int64) *resource_manager.ResourceGroup {
	settings := &resource_manager.TokenLimitSettings{FillRate: rate, BurstLimit: burst}
	return &resource_manager.ResourceGroup{
		Name:       name,
		Mode:       resource_manager.GroupMode_RUMode,
		Priority:   8,
		RUSettings: &resource_manager.GroupRequestUnitSettings{RU: &resource_manager.TokenBucket{Settings: settings}},
	}
}

func (s *txnSuite) resourceGroups(ctx context.Context) {
	// A transaction takes about ten units. Without tokens, the group has to wait for most of them.
	const slow, rate, transactions, shortest = "slow", 40, 30, 3 * time.Second
	client, err := pd.NewClientWithContext(ctx, []string{s.pd}, pd.SecurityOption{})
	if !s.noError(err, "connect to the scheduler") {
		return
	}
	defer client.Close()
	_, err = client.AddResourceGroup(ctx, ruGroup(slow, rate, rate))
	s.noError(err, "add a resource group")
	groups, err := client.ListResourceGroups(ctx)
	s.check(err == nil && len(groups) == 2 && groups[0].Name == "default" && groups[1].Name == slow, "groups: %v %v", groups, err)

	limits, err := controller.NewResourceGroupController(ctx, 1, client, nil)
	if !s.noError(err, "resource controller") {
		return
	}
	limits.Start(ctx)
	tikv.SetResourceControlInterceptor(limits)
	tikv.EnableResourceControl()
	defer tikv.DisableResourceControl()
	for _, group := range []string{"default", slow} {
		started := time.Now()
		for i := range transactions {
			txn := s.begin()
			txn.SetResourceGroupName(group)
			s.noError(txn.Set(s.key(i), s.txnValue(i)), "set")
			s.noError(txn.Commit(ctx), "commit in resource group "+group)
		}
		if group == slow {
			s.check(time.Since(started) > shortest, "%d transactions took only %s", transactions, time.Since(started))
		}
	}
	s.noError(limits.Stop(), "stop the resource controller")
	_, err = client.DeleteResourceGroup(ctx, slow)
	s.noError(err, "delete the resource group")
	_, err = client.GetResourceGroup(ctx, slow)
	s.check(err != nil, "the deleted resource group is still there")
}
