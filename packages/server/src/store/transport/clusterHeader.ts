/**
 * A stream of Raft messages names its cluster in a request header, so that a store can reject messages from another
 * cluster. The ids in the messages are not enough: every cluster counts its ids from 1, so a store at a reused address
 * may have the same store, region and peer ids. A stream without the header is accepted, because TiKV and earlier
 * releases send none.
 */
import type { Call } from "@reefkv/rpc"
import type { ClusterId } from "@reefkv/wire"

const clusterHeader = "reefkv-cluster-id"

export const clusterHeaders = (clusterId: ClusterId | undefined): { readonly [name: string]: string } =>
  clusterId === undefined ? {} : { [clusterHeader]: String(clusterId) }

/** The reason to reject the stream, or undefined. */
export const wrongCluster = (call: Call, own: ClusterId): string | undefined => {
  const named = call.metadata(clusterHeader)
  return named === undefined || named === String(own) ? undefined : `cluster not match: this store is of cluster ${own}`
}
