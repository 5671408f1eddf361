/**
 * The consistency check of a region: its replicas must have the same data at the same log index.
 *
 * 1. The leader proposes `computeHash`.
 * 2. Each replica applies it, takes an engine snapshot, and a worker hashes the region's data (workers/hashRegion.ts).
 * 3. The leader proposes `verifyHash` with its own hash.
 * 4. Each replica compares the hashes (state/ConsistencyChecks.ts). A replica with another hash is damaged and halts.
 *
 * The entries after `computeHash` wait for the next pass, because the engine snapshot must not contain them.
 */

import { copyBytes, hex } from "@reefkv/wire"
import { Cause } from "effect"
import type { Entry } from "../../raft/index.ts"
import type { AdminCommand } from "../codec/commandCodec.ts"
import { containReadDamage, markDamaged } from "../peer/damage.ts"
import type { AdminOutcome, AfterApply, PeerApply } from "../state/ApplyPass.ts"
import type { Verdict } from "../state/ConsistencyChecks.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import type { HashTask } from "../workers/storeWorkers.ts"
import { proposeAdmin } from "./propose.ts"

const noContext = new Uint8Array(0)
export const computeHashCommand: AdminCommand = { type: "computeHash", context: noContext }

/**
 * Starts the check of the next region that this store leads, in the order of region ids: only one region per interval, to limit
 * the load. If the proposal is rejected, the region is checked in the next round.
 */
export const startConsistencyCheck = (store: StoreState): void => {
  let next: Peer | undefined
  let first: Peer | undefined
  for (const peer of store.peers.values()) {
    if (!peer.isLeader || peer.damaged !== undefined) continue
    if (first === undefined || peer.regionId < first.regionId) first = peer
    if (peer.regionId > store.lastCheckedRegionId && (next === undefined || peer.regionId < next.regionId)) next = peer
  }
  const peer = next ?? first
  if (peer === undefined) return
  store.lastCheckedRegionId = peer.regionId
  proposeAdmin(store, peer, computeHashCommand, store.nowMs + store.config.requestTimeoutMs, () => {})
}

export const applyComputeHash = (
  apply: PeerApply,
  entry: Entry,
  { context }: Extract<AdminCommand, { type: "computeHash" }>
): AdminOutcome => {
  apply.after.push({ type: "computeHash", index: entry.index, context })
  return { result: { _tag: "AdminDone", regions: [apply.region] }, stop: true }
}

export const publishComputeHash = (
  store: StoreState,
  peer: Peer,
  { index }: Extract<AfterApply, { type: "computeHash" }>
): void => {
  store.checks.onComputeHash(peer.regionId, index)
  store.hashesDue.push({ region: peer.region, index })
}

/** Called in the loop with an engine snapshot of the state right after the `computeHash` entry. */
export const startHash = (store: StoreState, task: HashTask): void => {
  store.offLoop(store.services.workers.hash, task, (answer) => {
    if (answer._tag === "Done") onHashed(store, task, answer.value)
    else if (answer._tag === "Failed") {
      const error = Cause.squash(answer.cause)
      if (!containReadDamage(store, error, task.region.id)) throw error
    } else store.viewsToClose.push(task.scope)
  })
}

const onHashed = (store: StoreState, { region, index }: HashTask, hash: Uint8Array): void => {
  const peer = store.peers.get(region.id)
  if (peer === undefined || peer.damaged !== undefined) return
  store.emit({ type: "ConsistencyChecked", storeId: store.storeId, regionId: region.id, index, hash: hex(hash) })
  onVerdict(store, peer, store.checks.onHashed(region.id, index, hash))
  if (!peer.isLeader) return
  const deadlineMs = store.nowMs + store.config.requestTimeoutMs
  // A rejected proposal needs no retry: the next check of the region compares the replicas.
  proposeAdmin(store, peer, { type: "verifyHash", index, hash, context: noContext }, deadlineMs, () => {})
}

export const applyVerifyHash = (
  store: StoreState,
  apply: PeerApply,
  { index, hash }: Extract<AdminCommand, { type: "verifyHash" }>
): AdminOutcome => {
  const verdict = store.checks.onVerifyHash(apply.peer.regionId, index, copyBytes(hash))
  if (verdict?._tag === "Mismatch") apply.after.push({ type: "damaged", message: describe(verdict) })
  return { result: { _tag: "AdminDone", regions: [apply.region] } }
}

const onVerdict = (store: StoreState, peer: Peer, verdict: Verdict | undefined): void => {
  if (verdict?._tag === "Mismatch") markDamaged(store, peer, describe(verdict))
}

const describe = (verdict: Extract<Verdict, { _tag: "Mismatch" }>): string =>
  `at index ${verdict.index} the data of this replica has hash ${hex(verdict.own)}, that of the leader ${hex(verdict.leader)}`
