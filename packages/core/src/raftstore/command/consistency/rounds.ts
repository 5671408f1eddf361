/**
 * What the leader does in a consistency check (protocol.ts): it collects the hashes, and proposes the majority's.
 *
 * A round ends when every replica that can answer has answered and the verdict, if one is needed, is applied. It also ends when the
 * region's epoch changes, or after a timeout. Ending a round never halts a replica, so safety does not depend on any timeout.
 */
import { epochOf, hex, type metapb, type PeerId } from "@reefkv/wire"
import { wake } from "../../peer/hibernate.ts"
import { reportUndecided } from "../../peer/undecided.ts"
import { HashRound } from "../../state/HashRound.ts"
import type { Peer } from "../../state/Peer.ts"
import type { StoreState } from "../../state/StoreState.ts"
import { type HashResult, hashMethod, periodicHashMsMax } from "../../workers/hashRegion.ts"
import { proposeAdmin } from "../propose.ts"
import { isEpochUnchanged, ownsItsData, reportsHashes, sendRequest, verdictCommand } from "./protocol.ts"

/** The share of a store's time that the periodic checks of all leaders together may use for hashing. */
export const hashTimeShare = 0.02
const periodicRoundMsMax = periodicHashMsMax + 5_000
/** The timeout of a check that an operator started. `ctl consistency-check` waits equally long. */
const manualRoundMsMax = 120_000
/**
 * The leader repeats its hash request after one election timeout, but at most after this many ticks. The limit matters
 * for a store that has just started, which drops its first report.
 */
const repeatTicksMax = 10

/**
 * Returns a fingerprint that changes whenever the region's data may have changed: after a write, a split, a merge, a
 * membership change, or a restart of another store of the region. Entries without writes, such as the entries of the
 * check itself, do not change the fingerprint.
 */
export const stateOf = ({ neighbours }: StoreState, { lastWriteIndex, region }: Peer): string => {
  const { confVer, version } = epochOf(region)
  return [lastWriteIndex, version, confVer, ...region.peers.map(({ storeId }) => neighbours.runOf(storeId)?.id)].join()
}

export const openRound = (store: StoreState, peer: Peer, index: number, isPeriodic: boolean): HashRound => {
  const { led, rounds } = store.checks
  const round = new HashRound(peer.region, index, isPeriodic, store.tick)
  rounds.set(peer.regionId, round)
  if (peer.isLeader) {
    const state = stateOf(store, peer)
    const last = led.get(peer.regionId)
    led.set(peer.regionId, { state, attempts: last?.state === state ? last.attempts + 1 : 1, isComplete: false })
  }
  return round
}

/** Records the hash result of the replica `from`, which may be `peer` itself. */
export const onReport = (store: StoreState, peer: Peer, from: PeerId, index: number, result: HashResult): void => {
  if (peer.isLeader) pauseChecks(store, result.busyMs)
  const round = store.checks.rounds.get(peer.regionId)
  if (round?.index !== index) return
  round.add(from, result.hash)
  advance(store, peer, round)
}

/**
 * Delays the next periodic check in proportion to the hashing time `busyMs`. A store also hashes for the checks that
 * its neighbours lead, so `hashTimeShare` is divided among this store and its neighbours.
 */
const pauseChecks = ({ checks, neighbours, nowMs }: StoreState, busyMs: number): void => {
  const pauseMs = (Math.min(busyMs, periodicHashMsMax) * (neighbours.count + 1)) / hashTimeShare
  checks.nextMs = Math.max(checks.nextMs ?? 0, nowMs + pauseMs)
}

export const requestHashes = (store: StoreState, peer: Peer, round: HashRound): void => {
  for (const to of round.unanswered) if (to.id !== peer.id) sendRequest(store, peer, to, round.index)
}

/** Called at each tick. */
export const driveRounds = (store: StoreState): void => {
  for (const [regionId, round] of store.checks.rounds) {
    const peer = store.peers.get(regionId)
    if (peer === undefined) {
      store.checks.rounds.delete(regionId)
      continue
    }
    const isRepeatDue = (store.tick - round.sinceTick) % Math.min(store.config.electionTicks, repeatTicksMax) === 0
    if (peer.isLeader && peer.damaged === undefined && isRepeatDue) requestHashes(store, peer, round)
    advance(store, peer, round)
  }
}

const advance = (store: StoreState, peer: Peer, round: HashRound): void => {
  const { checks, config } = store
  const ageTicks = store.tick - round.sinceTick
  const isLate = ageTicks * config.raftTickMs >= (round.isPeriodic ? periodicRoundMsMax : manualRoundMsMax)
  const isVoid = !isEpochUnchanged(peer, round.region) || !ownsItsData(peer)
  if (isVoid || !peer.isLeader) {
    if (isVoid || isLate || round.isPeriodic) checks.rounds.delete(peer.regionId)
    return
  }
  const { majority, unanswered } = round
  // A silent store reports no hash, so it needs the verdict even if all reports are equal.
  const isVerdictNeeded =
    majority !== undefined && (round.differs || unanswered.some(({ storeId }) => !reportsHashes(store, storeId)))
  if (isVerdictNeeded && round.verdict !== "applied" && !isLate) {
    if (round.verdict === "none") proposeVerdict(store, peer, round, majority)
    return
  }
  // A store that has just started may not have announced itself yet.
  const isYoung = ageTicks <= config.electionTicks
  // A manual check is not retried. So until a majority agrees on a hash, the check also waits for a store that is
  // paused or has not connected yet. It gives up before the timeout only on a store that has announced an older
  // release.
  const waitsForSilent = !round.isPeriodic && majority === undefined
  const mayAnswer = ({ storeId }: metapb.Peer): boolean =>
    isYoung ||
    reportsHashes(store, storeId) ||
    (waitsForSilent && (store.neighbours.runOf(storeId)?.hashMethod ?? hashMethod) === hashMethod)
  if (!isLate && unanswered.some(mayAnswer)) return
  endRound(store, peer, round)
}

const proposeVerdict = (store: StoreState, peer: Peer, round: HashRound, majority: Uint8Array): void => {
  round.verdict = "proposed"
  wake(store, peer)
  const deadlineMs = store.nowMs + store.config.requestTimeoutMs
  proposeAdmin(store, peer, verdictCommand(round.index, majority), deadlineMs, () => {
    // If the verdict is not applied by now, the entry was rejected or lost. The next tick proposes it again.
    if (round.verdict === "proposed") round.verdict = "none"
  })
}

const endRound = (store: StoreState, peer: Peer, round: HashRound): void => {
  const { checks, counters } = store
  const { differs, majority, reports } = round
  checks.rounds.delete(peer.regionId)
  const isVerdictMissing = differs && majority !== undefined && round.verdict !== "applied"
  const isComplete = reports.length === round.region.peers.length && !isVerdictMissing
  if (isComplete) counters.consistencyChecks++
  else counters.consistencyChecksIncomplete++
  const led = checks.led.get(peer.regionId)
  if (led !== undefined) led.isComplete = isComplete
  if (differs && majority === undefined) {
    const hashes = reports.map((one) => `store ${one.peer.storeId} has hash ${hex(one.hash)}`)
    reportUndecided(store, peer, round.index, hashes.join(", "))
  } else if (isComplete) checks.undecided.delete(peer.regionId)
}
