package keyspace

import (
	"fmt"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/tikv"
)

// MakeKeyspaceEtcdNamespace returns the prefix of a keyspace's etcd keys.
func MakeKeyspaceEtcdNamespace(codec tikv.Codec) string {
	if codec.GetAPIVersion() == kvrpcpb.APIVersion_V1 {
		return ""
	}
	return fmt.Sprintf("/keyspaces/tidb/%d", codec.GetKeyspaceID())
}
