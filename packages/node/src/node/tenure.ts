/** Decides from a node's list of peers whether the node is permanent or extra (docs/internals/decisions/0044-extra-nodes.md). */
import { metapb } from "@reefkv/wire"

/**
 * A node that joins fewer peers than this is permanent. Such peers cannot survive a failure by themselves, so they need
 * the new node.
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
