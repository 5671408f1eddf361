/**
 * The entries and messages of the consistency check, which compares the data of a region's replicas at one log index.
 *
 * 1. Each replica takes an engine snapshot at that index, and a worker hashes it (replica.ts). A busy region uses the
 *    index of a `computeHash` entry. An idle region needs no entry: the leader requests the hashes at its applied index
 *    (periodic.ts).
 * 2. The replicas report their hashes to the leader, which repeats its request for missing hashes (rounds.ts).
 * 3. If the hashes differ but a majority of the voters agrees, the leader proposes the majority's hash in a
 *    `verifyHash` entry. This entry is the verdict. Its context marks the hash as the majority's.
 * 4. A replica whose hash differs from the verdict halts, even if it is the leader. The scheduler replaces it.
 *
 * A log can still hold a `verifyHash` entry of release 0.6, which has its leader's hash and no majority mark. See
 * docs/internals/decisions/0045-majority-of-hashes.md.
 */
import { EMPTY, epochOf, equalBytes, type metapb, raft_serverpb, type StoreId } from "@reefkv/wire"
import type { AdminCommand } from "../../codec/commandCodec.ts"
import type { RegionCheck } from "../../state/ConsistencyChecks.ts"
import type { Peer } from "../../state/Peer.ts"
import type { StoreState } from "../../state/StoreState.ts"
import { hashMethod } from "../../workers/hashRegion.ts"

const { MsgHashReport, MsgHashRequest } = raft_serverpb.ExtraMessageType

const ascii = new TextEncoder()
const periodicMark = ascii.encode("periodic")
const majorityMark = ascii.encode(`majority of method ${hashMethod}`)

export const computeHashCommand: AdminCommand = { type: "computeHash", context: EMPTY }
export const periodicHashCommand: AdminCommand = { type: "computeHash", context: periodicMark }
export const isPeriodicContext = (context: Uint8Array): boolean => equalBytes(context, periodicMark)

export const verdictCommand = (index: number, hash: Uint8Array): AdminCommand => ({
  type: "verifyHash",
  index,
  hash,
  context: majorityMark
})
export const isMajorityContext = (context: Uint8Array): boolean => equalBytes(context, majorityMark)

/**
 * A store's announced hash method expires after this many election timeouts, because the store may restart with an
 * older release.
 */
const announcedElectionTimeouts = 2

/**
 * True if the given store has recently announced that it reports hashes, and uses the same hash method as this store.
 */
export const reportsHashes = ({ config, neighbours, nowMs, storeId: own }: StoreState, storeId: StoreId): boolean => {
  if (storeId === own) return true
  const run = neighbours.runOf(storeId)
  const sinceMs = nowMs - announcedElectionTimeouts * config.electionTicks * config.raftTickMs
  return run?.hashMethod === hashMethod && run.heardMs >= sinceMs
}

/** True if the region has not split, merged or changed its members since the earlier state `then`. */
export const isEpochUnchanged = ({ region }: Peer, then: metapb.Region): boolean =>
  epochOf(region).version === epochOf(then).version && epochOf(region).confVer === epochOf(then).confVer

/**
 * True if only the peer's own log can change its data. False if the peer is uninitialized, damaged, about to be
 * destroyed, frozen for a merge, or if a snapshot is replacing its data.
 */
export const ownsItsData = (peer: Peer): boolean =>
  peer.isInitialized &&
  peer.damaged === undefined &&
  peer.destroyOrder === undefined &&
  peer.freeze === undefined &&
  !peer.isReplacing

export const isHashMessage = ({ extraMsg }: raft_serverpb.RaftMessage): boolean =>
  extraMsg?.type === MsgHashRequest || extraMsg?.type === MsgHashReport

export const sendRequest = (store: StoreState, peer: Peer, to: metapb.Peer, index: number): void =>
  send(store, peer, to, raft_serverpb.ExtraMessage.create({ type: MsgHashRequest, index }))

/**
 * Sends this replica's hash to `to`. A report without a hash says that this replica cannot compute one for the index.
 */
export const sendReport = (
  store: StoreState,
  peer: Peer,
  to: metapb.Peer,
  index: number,
  check: RegionCheck | undefined
): void => {
  const hashReport = { method: hashMethod, hash: check?.hash ?? EMPTY, busyMs: Math.ceil(check?.busyMs ?? 0) }
  send(store, peer, to, raft_serverpb.ExtraMessage.create({ type: MsgHashReport, index, hashReport }))
}

const send = (store: StoreState, peer: Peer, to: metapb.Peer, extraMsg: raft_serverpb.ExtraMessage): void => {
  if (!reportsHashes(store, to.storeId)) return
  const { meta: fromPeer, region, regionId } = peer
  store.send(
    to.storeId,
    raft_serverpb.RaftMessage.create({ regionId, fromPeer, toPeer: to, regionEpoch: epochOf(region), extraMsg })
  )
}
