/**
 * Decides whether two regions can be merged. The scheduler checks this before it orders a merge, and the source
 * region's leader checks it before it begins.
 */
import type { Region } from "./generated/metapb.ts"
import { equalBytes } from "./keys/bytes.ts"
import { type ApiVersion, splitKeyspace } from "./keys/codec.ts"
import { decodeMemcomparable, isMemcomparable } from "./keys/memcomparable.ts"
import { findPeer, formatPeer, formatRange, isInJointState } from "./region.ts"

/** Returns the reason why `source` cannot currently be merged into `target`, or undefined if it can. */
export function whyNotMergeable(source: Region, target: Region, api: ApiVersion): string | undefined {
  return whyRangesCannotMerge(source, target, api) ?? whyPeersCannotMerge(source, target)
}

/** Like `whyNotMergeable`, but checks only the conditions that moving replicas cannot change. */
export function whyRangesCannotMerge(source: Region, target: Region, api: ApiVersion): string | undefined {
  if (source.id === target.id) return `region ${source.id} cannot merge into itself`
  const bound = commonBound(source, target)
  if (bound === undefined) {
    const [one, other] = [source, target].map(({ endKey, id, startKey }) => `${id} ${formatRange(startKey, endKey)}`)
    return `regions ${one} and ${other} are no neighbours`
  }
  return api === "V2" && isKeyspaceBound(bound)
    ? `regions ${source.id} and ${target.id} are in different keyspaces`
    : undefined
}

function whyPeersCannotMerge(source: Region, target: Region): string | undefined {
  const joint = [source, target].find(isInJointState)
  if (joint !== undefined) return `region ${joint.id} is changing its members`
  const isAligned =
    source.peers.length === target.peers.length &&
    source.peers.every(({ role, storeId }) => findPeer(target, storeId)?.role === role)
  if (isAligned) return undefined
  const [one, other] = [source, target].map(({ peers }) => peers.map(formatPeer).join(", "))
  return `regions ${source.id} and ${target.id} have their replicas on different stores, or in different roles: ${one} and ${other}`
}

/** The key at which one region ends and the other begins. */
function commonBound(a: Region, b: Region): Uint8Array | undefined {
  if (a.endKey.length > 0 && equalBytes(a.endKey, b.startKey)) return a.endKey
  return b.endKey.length > 0 && equalBytes(b.endKey, a.startKey) ? b.endKey : undefined
}

/** True unless the bound lies strictly inside a keyspace, with keys of that keyspace on both sides. */
function isKeyspaceBound(bound: Uint8Array): boolean {
  const key = isMemcomparable(bound) ? decodeMemcomparable(bound) : bound
  return (splitKeyspace(key)?.key.length ?? 0) === 0
}
