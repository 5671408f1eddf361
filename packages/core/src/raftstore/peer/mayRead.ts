/**
 * Decides whether a peer may answer a read from its rows. Every read path asks `mayRead`, in the same synchronous step
 * in which it reads. `checkRead` (requestChecks.ts) then checks the request against the peer's region.
 */
import type { kvrpcpb } from "@reefkv/wire"
import type { LifeState } from "../state/Lifecycle.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"

/**
 * What proves that the rows are new enough:
 *
 * - `local`: the caller, for example by a resolved timestamp.
 * - `lease`: the leader's lease. The read is answered at once.
 * - `leaseIndex`: the leader's lease, which makes the commit index a read index.
 * - `index`: a read index, which the peer has applied.
 */
export type ReadKind = "local" | "lease" | "leaseIndex" | "index"

/** `wait`: the read stays in, or joins, the queue for a read index. */
export type ReadVerdict = "serve" | "wait" | "refuse"

/**
 * `resizing` is a running leader with a split or a merge that is committed but not applied. Its rows are intact, but
 * the leaders of other regions may accept writes to its keys already.
 */
// biome-ignore format: a table
const verdicts: Readonly<Record<LifeState | "resizing", Readonly<Record<ReadKind, ReadVerdict | "if leased">>>> = {
  running:       { local: "serve",  lease: "if leased", leaseIndex: "if leased", index: "serve"  },
  resizing:      { local: "serve",  lease: "wait",      leaseIndex: "wait",      index: "serve"  },
  replacing:     { local: "wait",   lease: "wait",      leaseIndex: "wait",      index: "wait"   },
  frozen:        { local: "refuse", lease: "refuse",    leaseIndex: "refuse",    index: "refuse" },
  uninitialised: { local: "refuse", lease: "refuse",    leaseIndex: "refuse",    index: "refuse" },
  damaged:       { local: "refuse", lease: "refuse",    leaseIndex: "refuse",    index: "refuse" },
  leaving:       { local: "refuse", lease: "refuse",    leaseIndex: "refuse",    index: "refuse" },
  destroyed:     { local: "refuse", lease: "refuse",    leaseIndex: "refuse",    index: "refuse" }
}

/** A lease must cover `ts`, the timestamp of a transactional request (LeaseClock.ts), and `reading` (ClientClocks.ts). */
export const mayRead = (
  store: StoreState,
  peer: Peer,
  kind: ReadKind,
  ts?: bigint,
  reading?: kvrpcpb.ClockReading
): ReadVerdict => {
  const { state } = peer.life
  const isResizing = state === "running" && peer.rangeChanges.hasUnapplied(peer.appliedIndex, peer.raft.commit)
  const verdict = verdicts[isResizing ? "resizing" : state][kind]
  if (verdict !== "if leased") return verdict
  return isLeased(store, peer, kind, ts, reading) ? "serve" : "wait"
}

const isLeased = (
  store: StoreState,
  peer: Peer,
  kind: ReadKind,
  ts: bigint | undefined,
  reading: kvrpcpb.ClockReading | undefined
): boolean => {
  const { leaseClock } = store
  const { leaseMs } = store.config
  // A follower can apply an entry before its leader does. A client that has read the new value on the follower must
  // not read the old value here.
  if (kind === "lease" && peer.raft.readsElsewhere && peer.raft.commit > peer.appliedIndex) return false
  // Queued reads arrived before this pass began, so the lease only has to be valid at that time.
  const monotonicMs = kind === "lease" ? store.readClockMs() : store.nowMs
  // No other peer can replace a region's only one, so an embedded store needs no other clock.
  if (peer.region.peers.length === 1) return peer.hasLease(leaseClock.atLeast(monotonicMs), leaseMs)
  const unseenMs = leaseMs === 0 ? 0 : leaseClock.unseenMs(ts, monotonicMs)
  const nowMs = kind === "lease" ? leaseClock.read(monotonicMs) : leaseClock.atLeast(monotonicMs)
  if (reading === undefined) return peer.hasLease(nowMs + unseenMs, leaseMs)
  // Queued reads come from several clients, and most are queued because the lease did not cover their readings.
  if (kind === "leaseIndex" || leaseMs === 0) return false
  const basisMs = peer.raft.leaseBasis() ?? Number.NEGATIVE_INFINITY
  const missedMs = store.clientClocks.unseenMs(reading, basisMs, nowMs, monotonicMs)
  return peer.hasLease(nowMs + Math.max(unseenMs, missedMs), leaseMs)
}
