/** Reconstructs all committed changes, in commit order, from the MVCC versions in the stores' data. */

import type { SimStore } from "@reefkv/sim"
import { decodeWrite } from "@reefkv/storage/testing"
import { appendTimestamp, compareBytes, decodeMemcomparable, keyOfVersioned, timestampOf } from "@reefkv/wire"

export interface Commit {
  readonly key: Uint8Array
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined
  readonly startTs: bigint
  readonly commitTs: bigint
}

/**
 * Collects the commits by reading each region on its leader. Garbage collection must be off, and no transaction may be
 * in progress.
 */
export const commitsOf = (stores: ReadonlyArray<SimStore>): ReadonlyArray<Commit> => {
  const commits: Array<Commit> = []
  for (const { running } of stores) {
    for (const { region, role } of running?.router.regions() ?? []) {
      if (running === undefined || role !== "leader") continue
      const view = running.engine.latest
      const range = { start: region.startKey, end: region.endKey, limit: Number.MAX_SAFE_INTEGER }
      view.scan("write", range, (versioned, bytes) => {
        const { shortValue, startTs, type } = decodeWrite(bytes)
        if (type !== "put" && type !== "delete") return
        const stored = keyOfVersioned(versioned)
        const value =
          type === "delete" ? undefined : (shortValue ?? view.get("default", appendTimestamp(stored, startTs)))
        commits.push({ key: decodeMemcomparable(stored), value, startTs, commitTs: timestampOf(versioned) })
      })
    }
  }
  return commits.sort(byCommit)
}

const byCommit = (a: Commit, b: Commit): number => {
  if (a.commitTs !== b.commitTs) return a.commitTs < b.commitTs ? -1 : 1
  if (a.startTs !== b.startTs) return a.startTs < b.startTs ? -1 : 1
  return compareBytes(a.key, b.key)
}
