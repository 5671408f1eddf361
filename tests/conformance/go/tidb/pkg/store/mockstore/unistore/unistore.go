package unistore

import (
	"errors"

	"github.com/tikv/client-go/v2/testutils"
	"github.com/tikv/client-go/v2/tikv"
	pd "github.com/tikv/pd/client"
)

type RPCClient struct{ tikv.Client }

// New fails: tests use it only without a real cluster.
func New(path string, pdAddrs []string, keyspace uint32, meta any) (*RPCClient, pd.Client, testutils.Cluster, error) {
	return nil, nil, nil, errors.New("this build has no unistore: run the tests with -with-tikv")
}

func BootstrapWithSingleStore(testutils.Cluster) (storeID, peerID, regionID uint64) { return }
