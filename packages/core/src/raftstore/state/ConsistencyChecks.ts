import { equalBytes, type metapb, type RegionId } from "@reefkv/wire"
import type { HashRound } from "./HashRound.ts"

export type Verdict =
  | { readonly _tag: "Match"; readonly index: number }
  /** `leader` is the hash that the leader has put into the log. */
  | { readonly _tag: "Mismatch"; readonly index: number; readonly own: Uint8Array; readonly leader: Uint8Array }

/** This replica's part in the last check of its region. */
export interface RegionCheck {
  readonly index: number
  /** The region as of `index`. Undefined until the hash is started. */
  region: metapb.Region | undefined
  /** Undefined until the worker has computed it. */
  hash: Uint8Array | undefined
  /** How long hashing has occupied the thread. Set when the worker ends, even without a hash. */
  busyMs: number | undefined
  /** The hash from a `verifyHash` entry that was applied before this replica's own hash was ready. */
  expected: Uint8Array | undefined
  /** True if the hash in the `verifyHash` entry is marked as that of a majority. */
  hasMajority: boolean
}

/** The last check that this store has led for a region. */
export interface LedCheck {
  /** The region's fingerprint at the start of the check; see `stateOf` in command/consistency/rounds.ts. */
  readonly state: string
  /** The number of checks that were started with this fingerprint. */
  readonly attempts: number
  isComplete: boolean
}

/** The consistency checks of a store (command/consistency). A region's records last until its peer is destroyed or receives a snapshot. */
export class ConsistencyChecks {
  /** The comparisons that are in progress. */
  readonly rounds: Map<RegionId, HashRound> = new Map()
  readonly led: Map<RegionId, LedCheck> = new Map()
  /** Regions whose replicas differ without a majority, each with the replicas that were compared. */
  readonly undecided: Map<RegionId, ReadonlyArray<metapb.Peer>> = new Map()
  /** The next periodic check starts no earlier than this. Undefined until the first tick. */
  nextMs: number | undefined
  /** The region of the last periodic check. The next check takes a region with a higher id. */
  lastRegionId: RegionId = 0
  /** True while the `computeHash` entry of a periodic check waits to be applied. */
  isProposing = false
  private readonly checks = new Map<RegionId, RegionCheck>()

  /** Starts a check at `index`. If the hash of an earlier check is still being computed, its result will be ignored. */
  onComputeHash(regionId: RegionId, index: number): RegionCheck {
    const check: RegionCheck = {
      index,
      region: undefined,
      hash: undefined,
      busyMs: undefined,
      expected: undefined,
      hasMajority: false
    }
    this.checks.set(regionId, check)
    return check
  }

  /**
   * Returns the check at `index`. Returns undefined if the replica has restarted or received a snapshot since, or if a
   * newer check has begun.
   */
  at(regionId: RegionId, index: number): RegionCheck | undefined {
    const check = this.checks.get(regionId)
    return check?.index === index ? check : undefined
  }

  /** This replica's hash is ready. Returns a verdict if the `verifyHash` entry was applied already. */
  onHashed(regionId: RegionId, index: number, hash: Uint8Array): Verdict | undefined {
    const check = this.at(regionId, index)
    if (check === undefined) return undefined
    check.hash = hash
    return verdictOf(check)
  }

  /**
   * Compares this replica's hash with that of an applied `verifyHash` entry. Returns undefined if the replica has no
   * hash for `index`. If the hash is still being computed, `onHashed` returns the verdict later.
   */
  onVerifyHash(regionId: RegionId, index: number, hash: Uint8Array, isMajority = false): Verdict | undefined {
    const check = this.at(regionId, index)
    if (check === undefined || (check.hasMajority && !isMajority)) return undefined
    check.expected = hash
    check.hasMajority = isMajority
    return verdictOf(check)
  }

  /** The last hash of this replica, and the index at which it was computed. */
  last(regionId: RegionId): { readonly index: number; readonly hash: Uint8Array } | undefined {
    const check = this.checks.get(regionId)
    return check?.hash === undefined ? undefined : { index: check.index, hash: check.hash }
  }

  /** Drops the region's records. Called when its peer is destroyed, or a snapshot replaces its data. */
  forget(regionId: RegionId): void {
    for (const records of [this.checks, this.rounds, this.led, this.undecided]) records.delete(regionId)
  }
}

const verdictOf = (check: RegionCheck): Verdict | undefined => {
  const { expected, hash, index } = check
  if (hash === undefined || expected === undefined) return undefined
  check.expected = undefined
  return equalBytes(hash, expected)
    ? { _tag: "Match", index }
    : { _tag: "Mismatch", index, own: hash, leader: expected }
}
