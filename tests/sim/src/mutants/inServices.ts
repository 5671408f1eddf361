/** Bugs in raw storage, in the engine below it, and in the scheduler. */
import type { MutantsByName } from "./Mutant.ts"

export const inServices: MutantsByName = {
  "swap-without-latch": {
    what: "a compare-and-swap reads its key while another command of this key is running",
    workload: "swaps",
    in: "AtomicWrites.run",
    from: "keys.map(mapKey)",
    to: "[]"
  },
  "swap-with-deadline": {
    what: "a compare-and-swap releases its latch at its deadline, although its write may still be applied",
    workload: "swaps",
    in: "AtomicWrites.run",
    from: ", deadlineMs: NO_DEADLINE_MS"
  },
  "refused-swap-keeps-latch": {
    what: "an atomic command that is rejected never releases its latches",
    workload: "swaps",
    in: "AtomicWrites.run",
    from: "release()\n        refuse(error)",
    to: "refuse(error)"
  },
  "unread-is-absent": {
    what: "a compare-and-swap treats a key that cannot be read as absent",
    workload: "swaps",
    in: "rawCompareAndSwap",
    from: "const current = liveValue(config.apiVersion, view.get(cf, storedKey), env.nowSeconds())?.value",
    to: "let current\ntry {\ncurrent = liveValue(config.apiVersion, view.get(cf, storedKey), env.nowSeconds())?.value\n} catch {}"
  },
  "batch-latches-one-key": {
    what: "an atomic batch takes the latch of its first key only",
    workload: "raw",
    in: "AtomicWrites.run",
    from: "keys.map(mapKey)",
    to: "keys.slice(0, 1).map(mapKey)"
  },
  "expired-by-highest-clock": {
    what: "keys that expired because the store's clock jumped forward stay expired after the clock is right again",
    workload: "ttl",
    in: "Runner.constructor",
    from: "nowSeconds: clocks.nowSeconds",
    to: "nowSeconds: () => (this.highest = Math.max(this.highest ?? 0, clocks.nowSeconds()))"
  },
  "batch-lives-as-its-first": {
    what: "all pairs of a batch get the TTL of the first one",
    workload: "ttl",
    in: "rawBatchPut",
    from: "ttls[ttls.length === 1 ? 0 : i] ?? 0",
    to: "ttls[0] ?? 0"
  },
  "swap-reads-default": {
    what: "a compare-and-swap in another column family compares with the value in `default`",
    workload: "raw",
    in: "rawCompareAndSwap",
    from: "view.get(cf, storedKey)",
    to: 'view.get("default", storedKey)'
  },
  "damaged-after-one-heartbeat": {
    what: "a replica counts as damaged after one heartbeat of its store",
    workload: "scenario/found/damage-report-of-the-replaced-peer",
    in: "isDamagedPeer",
    from: "report.heartbeats >= 2",
    to: "report.heartbeats >= 1"
  },
  "tombstone-heard": {
    what: "the scheduler accepts heartbeats of a tombstone store",
    workload: "scenario/found/replica-on-a-removed-store",
    in: "makeStoreAdmin",
    from: 'if (isTombstone(store)) {\n return yield* schedulerError("refused", `store ${stats',
    to: 'if (store.meta.id < 0) {\n return yield* schedulerError("refused", `store ${stats'
  },
  "down-too-early": {
    what: "a store counts as down after half of max-store-down-time",
    workload: "lifecycle",
    in: "livenessOf",
    from: "silentMs + store.silentBeforeMs > config.maxStoreDownMs",
    to: "silentMs + store.silentBeforeMs > config.maxStoreDownMs / 2"
  },
  "tso-not-saved": {
    what: "timestamps are allocated before their limit is on disk",
    workload: "mix",
    in: "makeTso",
    from: "yield* log.write([limit], { sync: true })"
  },
  "tso-window-ignores-disk": {
    what: "the window of timestamps is used up before a slow disk has saved it",
    workload: "scenario/txn/slow-disks",
    in: "makeTso",
    from: "savesPerWindow * Math.min(...savesMs)",
    to: "0"
  },
  "tso-follows-clock": {
    what: "timestamps fall when the clock is set back",
    workload: "mix",
    in: "makeTso",
    from: "if (now > physical) {",
    to: "if (now !== physical) {"
  },
  "ids-not-saved": {
    what: "ids are allocated before their window is on disk",
    workload: "mix",
    in: "makeIdAllocator",
    from: 'yield* log.write([{ type: "idWindow", end: newEnd }], { sync: true })',
    // Also disable the guard that would hide the bug: stores report the highest id that they know to the scheduler.
    also: [{ in: "witnessedIds", from: "!ids.isPast(highestId)", to: "highestId < 0" }]
  },
  "stale-heartbeat-accepted": {
    what: "a region heartbeat with an older epoch or term replaces a newer one",
    workload: "membership",
    in: "judgeHeartbeat",
    from: 'if (stale !== undefined) return { _tag: "Stale", reason: stale }'
  },
  "heartbeat-stored-before-check": {
    what: "a region heartbeat is stored before it is checked",
    workload: "membership",
    in: "judgeHeartbeat",
    from: "const stale = checkNotBehind(regions, meta, heartbeat.term)",
    to: "const stale = checkNotBehind(regions, meta, heartbeat.term)\n  regions.put({ ...heartbeat, meta, leader, approximateBytes: heartbeat.approximateSize, approximateKeys: heartbeat.approximateKeys, reported: true })"
  },
  "damage-of-the-predecessor": {
    what: "a report of a damaged replica counts also for the replica that has replaced it",
    workload: "scenario/found/damage-report-of-the-replaced-peer",
    in: "isDamagedPeer",
    from: "&& report.peerId === peerId && report.heartbeats >= 2"
  },
  "lagging-replica-replaced": {
    what: "a replica on a live store is replaced because only its leader reports it as down",
    workload: "scenario/safeguard/unreachable-for-its-leader-only",
    in: "replicaTrouble",
    from: 'liveness !== "alive" &&'
  },
  "removed-before-promoted": {
    what: "a replica is removed while its replacement is still a learner",
    workload: "mix",
    in: "jointSteps",
    from: ", ...add.filter((replica) => replica.voter).map(bare)"
  },
  "promoted-one-at-a-time": {
    what: "a region grows from one voter to three one by one, and stops if a store fails while it has two",
    workload: "scenario/growth/one-store-dies",
    in: "voteSteps",
    from: 'if (only !== undefined && promote.length + demote.length === 1) return [{ type: "promoteLearner", ...only }]',
    to: 'if (demote.length === 0) return promote.map((replica) => ({ type: "promoteLearner" as const, ...replica }))'
  },
  "sent-before-split": {
    what: "a leader sends an oversized region to its learners instead of splitting it first",
    workload: "scenario/growth/large-database",
    in: "waitsForSplit",
    from: "nowMs < wait.untilMs",
    to: "false"
  },
  "vote-without-data": {
    what: "an operator promotes a learner that has not received its snapshot",
    workload: "snapshots",
    in: "isStepDone",
    from: "&& !isPending(region, step.peerId)"
  },
  "pending-learner-promoted": {
    what: "a learner of an earlier operator is promoted before it has received its snapshot",
    workload: "scenario/found/learner-outlives-the-scheduler",
    in: "replace",
    from: "if (learner !== undefined && isPending(region, learner.id)) {",
    to: "if (learner !== undefined && learner.id < 0) {"
  },
  "replaced-not-ended": {
    what: "an operator that a more urgent one replaces is dropped without an end",
    workload: "mix",
    in: "OperatorController.add",
    from: 'if (present !== undefined) this.end(present, "replaced"',
    to: 'if (present !== undefined && present.id < 0) this.end(present, "replaced"'
  },
  "operator-never-expires": {
    what: "an operator without progress never times out, and blocks its region",
    workload: "scenario/operator_expires",
    in: "OperatorController.tick",
    from: "if (nowMs - (operator.progressMs ?? operator.createdMs) >= timeoutMsOf(operator, config)) {",
    to: "if (nowMs < operator.createdMs) {"
  },
  "operator-goes-on": {
    what: "an operator continues after another conf change has changed the region's members",
    workload: "scenario/operator_gives_way",
    in: "OperatorController.advance",
    from: "if (moved > explained) {",
    to: "if (moved < 0) {"
  },
  "older-term-accepted": {
    what: "a region heartbeat of the previous leader replaces that of the new one",
    workload: "elections",
    in: "checkNotBehind",
    from: "if (term !== 0 && term < known.term)",
    to: "if (term < 0)"
  },
  "stale-parent-accepted": {
    what: "a parent's heartbeat from before its split removes the child from the region map",
    workload: "splits",
    in: "checkNotBehind",
    from: "versionOf(meta) < versionOf(other.meta)",
    to: "versionOf(meta) < 0"
  },
  "split-ids-short": {
    what: "two regions of a split get the same id, because one id too few is allocated per region",
    workload: "mix",
    in: "allocSplitIds",
    from: "const each = 1 + peers.length",
    to: "const each = peers.length"
  },
  "tso-overflows": {
    what: "the logical part of a timestamp overflows into its milliseconds",
    workload: "weak/time-and-ids",
    in: "makeTso",
    from: "logical + count >= logicalEnd",
    to: "logical >= logicalEnd"
  },
  "tso-at-the-mark": {
    what: "after a restart timestamps are allocated in the last millisecond that was used before",
    workload: "weak/crash-at-the-time-limit",
    in: "makeTso",
    from: "if (physical >= saved || !isValid",
    to: "if (physical > saved || !isValid"
  },
  "store-state-not-saved": {
    what: "after a restart the scheduler does not know that a store was being removed, or is a tombstone",
    workload: "lifecycle",
    in: "makeStoreAdmin",
    from: 'const meta = inState(store.meta, state)\n yield* log.write([{ type: "store", store: meta }], { sync: true })',
    to: "const meta = inState(store.meta, state)"
  },
  "tombstone-returns": {
    what: "a tombstone store can join again with its old id",
    workload: "lifecycle",
    in: "makeStoreAdmin",
    from: "isTombstone(present)",
    to: "store.id < 0"
  },
  "expired-deleted-at-once": {
    what: "a value is deleted at its expiry by the leader's clock, although other stores may still return it",
    workload: "ttl",
    in: "ExpiredKeys.lap",
    from: "- config.expiryMarginSeconds"
  },
  "expired-deleted-over-a-write": {
    what: "a key that is written again while its expired value is deleted loses the new value",
    workload: "ttl",
    in: "AtomicWrites.areClosed",
    from: "this.closedKeys.size > 0",
    to: "this.closedKeys.size < 0",
    also: [{ in: "askReadIndex", from: "reads.isAfterWrites ? raft.lastIndex : 0", to: "0" }]
  },
  "scan-of-many-moments": {
    what: "a long scan reads newer data in each slice",
    workload: "scenario/scan_sees_one_state",
    in: "SlicedReads.finish",
    from: "walk.step(snapshot.view, entries)",
    to: "walk.step(engine.latest, entries)"
  },
  "snapshot-not-isolated": {
    what: "an engine snapshot shows later writes",
    workload: "scenario/scan_sees_one_state",
    in: "makeMemoryEngine",
    from: "cloneTrees(trees)",
    to: "trees"
  },
  "compactions-undone-in-order": {
    what: "if a crash undoes two compactions, it undoes the older one first",
    workload: "scenario/compactions_undone",
    in: "MemoryDisk.crash",
    from: "this.compactions.reverse()",
    to: "this.compactions"
  },
  "scan-ends-with-its-leaf": {
    what: "a scan ends at the end of the first leaf of the tree",
    workload: "raw",
    in: "Tree.scan",
    from: "while (level >= 0 && indexes[level] === path[level]!.children.length - 1) level--\n      if (level < 0) return",
    to: "while (level >= 0 && indexes[level] === path[level]!.children.length - 1) level--\n      if (level < 10) return"
  },
  "scan-back-skips-a-leaf": {
    what: "a reverse scan skips a leaf of the tree",
    workload: "raw",
    in: "Tree.scanReverse",
    from: "indexes[level]!--",
    to: "indexes[level] = Math.max(0, indexes[level]! - 2)"
  },
  "range-leaves-the-next-leaf": {
    what: "a range deletion over several leaves of the tree does not delete from the last one",
    workload: "raw",
    in: "Tree.deleteRangeBelow",
    from: "const left = i === from || i === to ? this.deleteRangeBelow(child, start, end) : undefined",
    to: "const left = i === from ? this.deleteRangeBelow(child, start, end) : i === to ? child : undefined"
  },
  "range-deletes-beyond-region": {
    what: "a range deletion without an end also deletes data of the next region",
    workload: "scenario/raw_ranges",
    in: "applyCommand",
    from: "const end = compareEnds(command.end, region.endKey) <= 0 ? command.end : region.endKey",
    to: "const end = command.end"
  },
  "scan-beyond-region": {
    what: "a scan returns data of the next region on the same store",
    workload: "scenario/raw_ranges",
    in: "clipToRegion",
    from: "end: compareEnds(end, region.endKey) > 0 ? region.endKey : end",
    to: "end"
  },
  "delete-range-includes-end": {
    what: "a range deletion also deletes its end key",
    workload: "scenario/raw_ranges",
    in: "rawDeleteRange",
    from: '{ type: "deleteRange", cf, ...range }',
    to: '{ type: "deleteRange", cf, start: range.start, end: range.end.length === 0 ? range.end : Uint8Array.of(...range.end, 0) }'
  },
  "next-key-too-far": {
    what: "`nextKey` skips all keys that start with the given key",
    workload: "scenario/raw_ranges",
    in: "nextKey",
    from: "const out = new Uint8Array(key.length + 1)\n  out.set(key)\n  return out",
    to: "const out = key.slice()\n  if (out.length > 0) out[out.length - 1]!++\n  return out"
  }
}
