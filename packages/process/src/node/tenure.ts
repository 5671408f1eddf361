/** Whether a node stays, by its list of peers (docs/decisions/0044-extra-nodes.md). */
import { metapb } from "@reefkv/wire"

/** Fewer peers cannot survive a failure by themselves, so a node that joins them is needed. */
const peersMin = 3

/** An application is scaled for its own load, so its extra instances take no share of the data. */
export const tenureOf = (address: string, peers: ReadonlyArray<string>, isInApplication: boolean): metapb.Tenure => {
  if (peers.includes(address) || peers.length < peersMin) return metapb.Tenure.Permanent
  return isInApplication ? metapb.Tenure.Spare : metapb.Tenure.Sharing
}
