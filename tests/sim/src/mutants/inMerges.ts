/** Bugs in the merge of regions. */
import type { MutantsByName } from "./Mutant.ts"

export const inMerges: MutantsByName = {
  "merge-keeps-max-timestamp": {
    what: "the target calculates commit timestamps without knowing the reads that the source has served",
    workload: "scenario/merge/async-commit",
    in: "CommitTimestamps.onChange",
    from: "this.onRole(regionId, { isLeader })"
  },
  "merge-commits-with-a-quorum": {
    what: "CommitMerge is asked for when most replicas are frozen, and not all",
    workload: "scenario/merge/replica-does-not-freeze",
    in: "areAllIn",
    from: "peer.region.peers.every(({ id }) => ids.has(id))",
    to: "ids.size * 2 > peer.region.peers.length"
  },
  "merge-without-probe": {
    what: "PrepareMerge is proposed although a store has not said that it can merge",
    workload: "scenario/merge/store-of-an-older-version",
    in: "startProbe",
    from: "driveMerge(store, peer)",
    to: "proposePrepare(store, peer, peer.mergeRound)"
  },
  "merge-rolls-back-on-a-timer": {
    what: "a source thaws after a timeout, without knowing what the target has decided",
    workload: "scenario/merge/no-rollback-on-a-timer",
    in: "driveMerge",
    from: "if (areAllIn(peer, round.ready))",
    to: 'if (electionTimeouts > freezeElectionTimeouts) proposeMergeStep(store, peer, { type: "rollbackMerge", freezeIndex: round.index })\n else if (areAllIn(peer, round.ready))'
  },
  "merge-commits-at-any-epoch": {
    what: "CommitMerge takes effect although the target has changed since it was proposed",
    workload: "scenario/merge/against-conf-change",
    in: "applyCommitMerge",
    from: "!sameEpoch(header.epoch, epochOf(before))",
    to: "false"
  },
  "merge-abort-keeps-version": {
    what: "AbortMerge leaves the target's epoch, so the source never learns of it",
    workload: "scenario/merge/replica-does-not-freeze",
    in: "applyAbortMerge",
    from: "version: version + 1",
    to: "version"
  },
  "merge-prepare-keeps-version": {
    what: "writes that follow PrepareMerge in the log are applied to the frozen source",
    workload: "scenario/merge/write-behind-prepare",
    in: "applyPrepareMerge",
    from: "version: version + 1",
    to: "version"
  },
  "merge-version-of-the-target": {
    what: "the merged region's version is not above that of the source",
    workload: "scenario/merge/cascade",
    in: "applyCommitMerge",
    from: "Math.max(version, epochOf(source.region).version) + 1",
    to: "version + 1"
  },
  "merge-freeze-not-synced": {
    what: "a replica confirms a freeze that a power loss can undo",
    workload: "scenario/merge/power-loss-after-confirming",
    in: "applyPrepareMerge",
    from: "pass.sync = true"
  },
  "merge-commit-not-synced": {
    what: "the source's log is deleted before its tombstone is durable",
    workload: "scenario/merge/power-loss-after-confirming",
    in: "applyCommitMerge",
    from: "pass.sync = true"
  },
  "merge-restart-thaws": {
    what: "a frozen replica serves again after a restart",
    workload: "scenario/merge/frozen-source",
    in: "load",
    from: "peer.life.setFreeze(yield*",
    to: "void (yield*"
  },
  "merge-frozen-source-serves": {
    what: "a frozen source accepts requests that have its new epoch",
    workload: "scenario/merge/frozen-source",
    in: "checkRequest",
    from: "peer.freeze !== undefined && needs.whileFrozen !== true",
    to: "false"
  },
  "merge-frozen-source-has-a-lease": {
    what: "a frozen source answers reads of the same process by its lease",
    workload: "scenario/merge/frozen-source",
    in: "verdicts",
    from: 'frozen: { local: "refuse", lease: "refuse"',
    to: 'frozen: { local: "refuse", lease: "if leased"'
  },
  "merge-frozen-source-hibernates": {
    what: "a frozen source falls asleep, and does not repeat its request for the commit",
    workload: "scenario/merge/hibernating-regions",
    in: "isQuiet",
    from: "|| peer.mergeRound !== undefined",
    also: [{ in: "isSettled", from: "freeze === undefined &&" }]
  },
  "merge-tombstone-takes-the-source": {
    what: "a source is destroyed by a tombstone's answer, although the local target still needs its data",
    workload: "scenario/merge/lagging-target",
    in: "onMergedElsewhere",
    from: "isRunning(target)",
    to: "false"
  },
  "merge-snapshot-forgets-the-source": {
    what: "a target's snapshot does not name its source, which then blocks it",
    workload: "scenario/merge/snapshot-replaces-source",
    in: "applyCommitMerge",
    from: "putLastSource(pass.batch, region.id, source.regionId)"
  },
  "merge-snapshot-leaves-the-source": {
    what: "a snapshot replaces the source in memory, and leaves its records",
    workload: "scenario/merge/snapshot-replaces-source",
    in: "applySnapshot",
    from: "if (options.source !== undefined) putTombstone(applying, options.source)"
  },
  "merge-snapshot-thaws": {
    what: "a replica that was frozen by a snapshot is not frozen on disk",
    workload: "scenario/merge/frozen-by-snapshot",
    in: "writeRecords",
    from: ", freeze: staged.freeze"
  },
  "merge-takes-half-a-source": {
    what: "a target takes over while a snapshot replaces the data of its source",
    workload: "scenario/merge/commit-during-snapshot-of-source",
    in: "mayApply",
    from: "&& !isSourceBeingReplaced(store, peer)"
  },
  "merge-stale-peer-stays": {
    what: "a peer of a region that the scheduler does not know any more is never destroyed",
    workload: "scenario/merge/stale-peer-of-a-merged-region",
    in: "askSchedulerIfStale",
    from: "askStoresIfMerged(store, peer)",
    to: "return"
  },
  "merge-waits-for-a-lost-target": {
    what: "a source stays frozen when all peers of its target were replaced",
    workload: "scenario/merge/target-replaced-everywhere",
    in: "onMergeAnswer",
    from: "|| areAllIn(peer, round.withoutTarget.add(from.id))"
  },
  "merge-trusts-old-answers": {
    what: "answers of an earlier attempt count for the present one",
    workload: "scenario/merge/repeated-messages",
    in: "onMergeAnswer",
    from: "round?.index !== index",
    to: "round === undefined"
  },
  "merge-hides-damage": {
    what: "a target takes over a damaged source and goes on",
    workload: "scenario/merge/damaged-source",
    in: "applyCommitMerge",
    from: "source.damaged !== undefined",
    to: "false"
  },
  "merge-recovery-thaws-too-early": {
    what: "a frozen source is recovered before its target has applied CommitMerge",
    workload: "scenario/merge/lost-quorum",
    in: "keepAlone",
    from: 'outcome === "open" || outcome === "unknown"',
    to: "false",
    also: [{ in: "planRecovery", from: "keptIds.has(target)", to: "false" }]
  },
  "merge-watch-keeps-its-spans": {
    what: "a watch keeps a registration for each region that it has ever had",
    workload: "scenario/merge/watch",
    in: "ChangeOrder.join",
    from: "first === last",
    to: "true"
  }
}
