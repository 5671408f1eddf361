/** Decides from a node's list of peers whether the node is permanent or extra (docs/internals/decisions/0044-extra-nodes.md). */
import { metapb } from "@reefkv/wire"

/**
 * The number of nodes that a cluster needs to survive the loss of one. If a node's list of peers is shorter, the cluster
 * needs this node too, so the node is permanent even if the list does not name it.
 */
const peersMin = 3

/**
 * Returns the node's tenure. An extra node inside an application is a spare that takes no share of the data, because an
 * application is scaled for its own load.
 */
export const tenureOf = (address: string, peers: ReadonlyArray<string>, isInApplication: boolean): metapb.Tenure => {
  if (peers.includes(address) || peers.length < peersMin) return metapb.Tenure.Permanent
  return isInApplication ? metapb.Tenure.Spare : metapb.Tenure.Sharing
}
