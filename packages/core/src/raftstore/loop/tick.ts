/** Timers: the tick of every peer, and the periodic work of peers and store. All run inside the store's loop. */
import { Idleness } from "@reefkv/engine"
import { Cause, Effect } from "effect"
import { proposeCompactLog } from "../command/compactLog.ts"
import { startCheckIfDue } from "../command/consistency/periodic.ts"
import { driveRounds } from "../command/consistency/rounds.ts"
import { announceStop } from "../command/gracefulStop.ts"
import { campaignDelayTicks, handOverIfDamaged, handOverIfSlow } from "../command/handOver.ts"
import { onHeldTime } from "../command/heldRequests.ts"
import { measureIfWorth, measureOneQuiet, slowMeasureMs } from "../command/measure.ts"
import { driveMerge } from "../command/merge/rounds.ts"
import { reaskTicks } from "../command/readFlow.ts"
import { startSplitCheck } from "../command/split.ts"
import { giveUpOutrun, replayIndexes, watchCatchUps } from "../peer/catchUp.ts"
import { noticeLogDamage } from "../peer/damage.ts"
import { heartbeatNow } from "../peer/heartbeats.ts"
import { exchangeKeepAlives, hibernateIfIdle, runSlowCheck, wakeOthers } from "../peer/hibernate.ts"
import { pollMismatches } from "../peer/mismatch.ts"
import { measureHealth } from "../peer/probes.ts"
import { startRecheck } from "../peer/recheck.ts"
import { startPageRecheck } from "../peer/recheckPages.ts"
import { scrubNext } from "../peer/scrubNext.ts"
import { askSchedulerIfStale } from "../peer/stalePeer.ts"
import { heartbeatWhileStuck, onStoreHeartbeatDue } from "../peer/storeHeartbeats.ts"
import { resendTombstones } from "../peer/tombstoneResend.ts"
import { endTrafficWindow, trafficWindowMs } from "../peer/traffic.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { awaitsMeasurement } from "../state/splitFirst.ts"
import { chooseCompactIndex, isOverQuietSize, type LogGcTask, quietLogBytes } from "../workers/logGc.ts"

/** Puts a tick into the mailbox every `raftTickMs`, unless the previous tick still waits there. */
export const driveTicks = (store: StoreState): Effect.Effect<never> =>
  Effect.forever(
    Effect.andThen(
      Effect.withFiber((fiber) => fiber.getRef(Idleness).pause(store.config.raftTickMs)),
      Effect.sync(() => {
        const isLoopStuck = !store.mailbox.putOnce("tick", { type: "tick" }) && store.mailbox.isOpen
        store.health.onTimer(store.readClockMs(), isLoopStuck)
        if (!isLoopStuck) return
        store.counters.ticksCoalesced++
        heartbeatWhileStuck(store)
      })
    )
  )

/** The interval, in ticks, at which idle peers release memory and tombstone messages are sent again. */
const slowTicks = 16

export const onTick = (store: StoreState): void => {
  const { config, nowMs } = store
  store.tick++
  store.counters.ticks++
  const splitChecks = isDue(store.nextSplitCheckMs, nowMs)
  const logGc = isDue(store.nextLogGcMs, nowMs)
  if (splitChecks) store.nextSplitCheckMs = nowMs + config.splitCheckIntervalMs
  if (logGc) store.nextLogGcMs = nowMs + config.logGcIntervalMs

  watchCatchUps(store)
  tickPeers(store, splitChecks, logGc)
  tickSlowMeasure(store)
  tickHealth(store)
  announceStop(store)
  if (logGc && store.logGcDue.size > 0) submitLogGc(store)
  if (isDue(store.nextStoreHeartbeatMs, nowMs)) {
    store.nextStoreHeartbeatMs = nowMs + config.storeHeartbeatIntervalMs
    onStoreHeartbeatDue(store)
  }
  tickConsistencyAndScrub(store)
}

const tickPeers = (store: StoreState, splitChecks: boolean, logGc: boolean): void => {
  const slow = store.tick % slowTicks === 0
  const endsWindow = store.tick % Math.ceil(trafficWindowMs / store.config.raftTickMs) === 0
  for (const peer of store.peers.values()) {
    if (peer.destroyOrder !== undefined) continue
    if (slow) resendTombstones(store, peer)
    if (peer.isHalted) {
      // Ask the scheduler whether the peer was replaced. A halted peer does not campaign, so it cannot learn that from
      // the answers to its vote requests.
      askSchedulerIfStale(store, peer)
      if (slow) wakeOthers(store, peer)
      continue
    }
    if (peer.hibernating) tickHibernating(store, peer, slow)
    else tickAwake(store, peer, slow)
    if (endsWindow) endTrafficWindow(store, peer)
    if (peer.isLeader && peer.damaged === undefined) tickLeader(store, peer, splitChecks, logGc)
  }
}

const tickHibernating = (store: StoreState, peer: Peer, slow: boolean): void => {
  // A hibernating group sends no messages, so do not run the timer of the stale-peer check.
  peer.leaderHeardMs = store.nowMs
  runSlowCheck(store, peer)
  if (slow && peer.hibernating) peer.rest()
}

const tickAwake = (store: StoreState, peer: Peer, slow: boolean): void => {
  if (!hibernateIfIdle(store, peer)) {
    peer.raft.setNow(store.leaseNowMs)
    if (peer.raft.tick(campaignDelayTicks(store)) || peer.raft.hasReady()) store.touch(peer)
    noticeLogDamage(store, peer)
  }
  tickRequests(store, peer)
  const isMerging = peer.freeze !== undefined || peer.mergeRound !== undefined
  if (isMerging && store.tick % store.config.heartbeatTicks === 0) driveMerge(store, peer)
  askSchedulerIfStale(store, peer)
  if (slow) peer.storage.releaseIdleCache()
}

/** Times out waiting requests, and repeats unanswered read index requests. */
const tickRequests = (store: StoreState, peer: Peer): void => {
  const { answers, nowMs } = store
  if (!peer.proposals.isEmpty) peer.proposals.onTime(nowMs, answers)
  if (peer.reads.size > 0) {
    peer.reads.onTime(nowMs, answers)
    if (peer.reads.reaskOlderThan(store.tick - reaskTicks(store))) store.touch(peer)
  }
  if (peer.held !== undefined) onHeldTime(store, peer)
  if (peer.pendingSplit !== undefined) expireSplitCaller(store, peer)
}

const tickLeader = (store: StoreState, peer: Peer, splitChecks: boolean, logGc: boolean): void => {
  const { config, nowMs } = store
  if (nowMs >= peer.report.nextMs) {
    heartbeatNow(store, peer)
    measureIfWorth(store, peer)
  }
  if (splitChecks) peer.size.onCheckInterval()
  if (splitChecks && (peer.size.needsSplitCheck(config, nowMs) || awaitsMeasurement(peer))) {
    startSplitCheck(store, peer, "size")
  }
  if (logGc && !peer.hibernating) compactIfWorth(store, peer)
}

const tickSlowMeasure = (store: StoreState): void => {
  // This interval is not counted in ticks, because an idle embedded store has few of them.
  store.nextSlowMeasureMs ??= store.nowMs + slowMeasureMs - store.config.raftTickMs
  if (!isDue(store.nextSlowMeasureMs, store.nowMs)) return
  store.nextSlowMeasureMs = store.nowMs + slowMeasureMs
  measureOneQuiet(store)
}

const tickHealth = (store: StoreState): void => {
  handOverIfSlow(store)
  pollMismatches(store)
  startRecheck(store)
  startPageRecheck(store)
  handOverIfDamaged(store)
  exchangeKeepAlives(store)
  measureHealth(store)
}

const tickConsistencyAndScrub = (store: StoreState): void => {
  const { config, nowMs } = store
  driveRounds(store)
  startCheckIfDue(store)
  if (config.scrubIntervalMs > 0 && isDue(store.nextScrubMs, nowMs)) {
    store.nextScrubMs = nowMs + config.scrubIntervalMs
    scrubNext(store)
  }
}

const isDue = (atMs: number, nowMs: number): boolean => nowMs >= atMs

/**
 * Fails a split with DeadlineExceeded if the scheduler has sent no ids by the deadline. Nothing has been proposed at
 * that point, and ids that arrive later are discarded.
 */
const expireSplitCaller = (store: StoreState, peer: Peer): void => {
  const { caller } = peer.pendingSplit!
  if (caller === undefined || caller.deadlineMs > store.nowMs) return
  peer.pendingSplit = undefined
  store.answers.add(caller.answer, { _tag: "DeadlineExceeded" })
}

// ---- log GC

/**
 * The log of a region with ongoing writes is truncated once it reaches this size, even if it has only a few entries.
 */
const busyLogBytes = 1024 * 1024

/**
 * True if the applied entries of a quiet region are large enough to truncate. This reads the log, because `logBytes` is
 * a poor estimate for a few entries of different sizes, and is 0 after a restart.
 */
const hasLargeEntries = (peer: Peer): boolean => {
  const { appliedIndex, truncatedIndex } = peer.storage.applyState
  if (peer.smallLogIndex === appliedIndex) return false
  const entries = peer.storage.entries(truncatedIndex + 1, appliedIndex + 1, quietLogBytes)
  if (typeof entries !== "string" && isOverQuietSize(entries, appliedIndex - truncatedIndex)) return true
  peer.smallLogIndex = appliedIndex
  return false
}

const compactIfWorth = (store: StoreState, peer: Peer): void => {
  const { config } = store
  const { appliedIndex, truncatedIndex } = peer.storage.applyState
  const isQuiet = peer.logGcIndex === appliedIndex
  peer.logGcIndex = appliedIndex
  const logGcBytesLimit = Math.min(config.logGcBytesLimit, store.disk.logBytesMax)
  const isShort = appliedIndex - truncatedIndex <= config.logGcThreshold && peer.logBytes < logGcBytesLimit
  const isForSize = isShort && (isQuiet ? hasLargeEntries(peer) : peer.logBytes > busyLogBytes)
  if (isShort && !isForSize) return
  const matchIndexes: Array<number> = []
  const pendingSnapshotIndexes = replayIndexes(store, peer)
  for (const [id, progress] of peer.raft.status().progress) {
    if (id === peer.id) continue
    matchIndexes.push(progress.match)
    if (progress.pendingSnapshot > 0) pendingSnapshotIndexes.push(progress.pendingSnapshot)
  }
  const index = chooseCompactIndex(
    { firstIndex: truncatedIndex + 1, appliedIndex, matchIndexes, pendingSnapshotIndexes, logBytes: peer.logBytes },
    { logGcBytesLimit, logGcCountLimit: config.logGcCountLimit, logGcThreshold: isForSize ? 1 : config.logGcThreshold }
  )
  if (index === undefined) return
  giveUpOutrun(store, peer, index)
  // If the proposal is rejected or lost, the next round proposes a compaction again.
  proposeCompactLog(store, peer, index, store.nowMs + config.requestTimeoutMs, () => {})
}

/**
 * Submits one truncation task for all regions that have applied a compaction since the last task. They are batched
 * because the worker syncs the engine once per task.
 */
const submitLogGc = (store: StoreState): void => {
  const tasks = [...store.logGcDue].map(([regionId, mark]): LogGcTask => ({ regionId, mark }))
  store.logGcDue.clear()
  store.offLoop(store.services.workers.logGc, tasks, (answer) => {
    // The engine or the log failed, which ends the store.
    if (answer._tag === "Failed") throw Cause.squash(answer.cause)
  })
}
