/** Bugs in the repair after corrupt data and failed stores: in the store, and in the scheduler. */
import type { MutantsByName } from "./Mutant.ts"

export const inRepair: MutantsByName = {
  "damaged-in-silence": {
    what: "a damaged leader does not wake its hibernating group, which then has no working leader",
    workload: "scenario/found/damaged-leader-of-a-hibernating-group",
    in: "tickPeers",
    from: "if (slow) wakeOthers(store, peer)"
  },
  "ready-of-the-damaged": {
    what: "a peer that was damaged during a Ready is processed in every pass for ever",
    workload: "scenario/found/damaged-with-a-ready-outstanding",
    in: "endPass",
    from: "|| peer.isHalted"
  },
  "busy-behind-snapshot": {
    what: "entries that wait for a snapshot keep the store's loop busy",
    workload: "scenario/found/entries-that-wait-for-a-snapshot",
    in: "endPass",
    from: "mayApply(store, peer)",
    to: "peer.applyBacklog.length > 0"
  },
  "unreadable-votes-untold": {
    what: "an uninitialised peer with unreadable votes is halted, but the scheduler is not notified",
    workload: "scenario/found/empty-peer-with-unreadable-votes",
    in: "createOrHalt",
    from: "haltDamaged(store, peer, error.message)",
    to: 'peer.life.setDamage({ message: error.message, kind: "halt" })'
  },
  "unreadable-votes-end-the-store": {
    what: "a store does not start because the votes in the log of a removed peer are unreadable",
    workload: "scenario/found/leftover-log-with-unreadable-votes",
    in: "isLeftOver",
    from: "return raftLog.term(regionId, 0) === undefined",
    to: "throw error"
  },
  "unreadable-log-stays": {
    what: "a removed peer's log with unreadable votes is never destroyed",
    workload: "scenario/found/leftover-log-with-unreadable-votes",
    in: "isLeftOver",
    from: "return raftLog.term(regionId, 0) === undefined",
    to: "return false"
  },
  "snapshot-unverified": {
    what: "a snapshot is sent without a check of its rows",
    workload: "scenario/lost-write/snapshot",
    in: "ChunkScan.next",
    from: "this.verify !== undefined",
    to: "false"
  },
  "snapshot-of-cleared-rows": {
    what: "a snapshot passes its check because its rows were deleted meanwhile",
    workload: "scenario/lost-write/snapshot-of-a-destroyed-peer",
    in: "writeTombstone",
    from: "store.outgoing.onClearing(region)"
  },
  "staged-snapshot-unverified": {
    what: "a snapshot is applied without a check of its staged chunks",
    workload: "scenario/lost-write/staged-snapshot",
    in: "applySnapshot",
    from: "mismatch !== undefined",
    to: "false"
  },
  "no-boundaries": {
    what: "the engine does not get the boundaries of regions, so one lost write halts all replicas of a store",
    workload: "scenario/lost-write/two-stores",
    in: "load",
    from: "engine.digests?.setBoundaries?.(() => store.boundaries())"
  },
  "needed-voter-halts": {
    what: "one of two voters halts for a lost write, and its region has no quorum until that voter votes again",
    workload: "scenario/lost-write/two-voters",
    in: "isNeededVoter",
    from: "voters.length <= 2",
    to: "false"
  },
  "outdated-log-votes": {
    what: "a peer whose log has lost a write votes and acknowledges entries",
    workload: "scenario/lost-write/log",
    in: "logMismatchOf",
    from: "groupId === regionId",
    to: "false"
  },
  "failed-read-is-damage": {
    what: "the first check that cannot read a page halts its replica",
    workload: "scenario/failed-read/leader",
    in: "onFailed",
    from: "recheck.failures < failedChecksMax ||"
  },
  "resumed-unchecked": {
    what: "a replica resumes although its page is still unreadable",
    workload: "scenario/failed-read/replaced",
    in: "checkAtStart",
    from: "onFailure: () => undefined",
    to: "onFailure: () => []"
  },
  "snapshot-before-recheck": {
    what: "a replica makes snapshots while its check after a failed read has not passed",
    workload: "scenario/failed-read/only-voter",
    in: "StoreState.withholdsSnapshot",
    from: "return isUnchecked ||",
    to: "return"
  },
  "lost-vote-votes-again": {
    what: "a replica whose log has lost a write votes again when its region has no leader",
    workload: "scenario/two-damaged/one-has-lost-its-vote",
    in: "voteIfLeaderless",
    from: 'damage?.kind !== "halt unless needed"',
    to: "damage === undefined"
  },
  "damaged-leader-stays": {
    what: "a damaged replica that was elected keeps the leadership",
    workload: "scenario/two-damaged/intact-replica-is-behind",
    in: "handOverIfDamaged",
    from: "store.peers.get(id)?.voting",
    to: "undefined"
  },
  "child-of-damaged-is-intact": {
    what: "the child of a damaged replica that votes counts as intact",
    workload: "scenario/two-damaged/split",
    in: "publishSplit",
    from: "parent.damaged !== undefined",
    to: "false"
  },
  "damaged-taken-for-lagging": {
    what: "a damaged replica on a live store is not replaced, because it only seems to lag",
    workload: "scenario/found/damaged-on-a-live-store-of-3",
    in: "replicaTrouble",
    from: 'if (isDamagedPeer(store, region.meta.id, peer.id)) return "damaged"'
  },
  "child-reports-no-pending-peers": {
    what: "the child of a split reports no pending peers before it has a leader",
    workload: "scenario/found/child-with-a-learner-without-data",
    in: "pendingPeersOf",
    from: "if (!peer.isLeader) return peer.region.peers.filter(({ id }) => id !== peer.id)",
    to: "if (!peer.isLeader) return []"
  },
  "tombstone-message-sent-once": {
    what: "a removed peer is notified only once: if it hibernates and misses the message, it stays",
    workload: "scenario/found/removed-while-hibernating",
    in: "tickPeers",
    from: "if (slow) resendTombstones(store, peer)"
  },
  "stale-by-version-only": {
    what: "an epoch with a lower conf_ver does not count as older",
    workload: "scenario/found/removed-while-hibernating",
    in: "isEpochStale",
    from: "|| epoch.confVer < than.confVer"
  },
  "leader-hash-as-verdict": {
    what: "the leader proposes its own hash as that of the majority",
    workload: "scenario/majority/idle-leader-differs",
    in: "proposeVerdict",
    from: "verdictCommand(round.index, majority)",
    to: "verdictCommand(round.index, store.checks.last(peer.regionId)?.hash ?? majority)"
  },
  "check-wakes-idle-region": {
    what: "the periodic check puts an entry into the log of a hibernating region",
    workload: "scenario/majority/idle-region-is-checked-once",
    in: "startCheckIfDue",
    from: "if (isIdle(store, peer))",
    to: "if (false)"
  },
  "check-beside-older-store": {
    what: "the periodic check takes a region although one of its stores does not announce the protocol",
    workload: "scenario/majority/older-store",
    in: "canAllAnswer",
    from: "!reportsHashes(store, storeId) ||"
  },
  "check-waits-for-older-store": {
    what: "a manual check without a majority waits for the hash of a store that has announced an older release",
    workload: "scenario/majority/none-beside-older-store",
    in: "advance",
    from: "(store.neighbours.runOf(storeId)?.hashMethod ?? hashMethod) === hashMethod",
    to: "true"
  },
  "verdict-after-split": {
    what: "hashes from before a split halt a replica",
    workload: "scenario/majority/reports-from-before-a-split",
    in: "isEpochUnchanged",
    from: "epochOf(region).version === epochOf(then).version &&"
  },
  "moved-without-a-vote": {
    what: "a replica that is moved by request arrives as a learner, so the region has one voter less for some time",
    workload: "rot",
    in: "planReplace",
    from: "roles.set(toStoreId, role)",
    to: 'roles.set(toStoreId, words.kind === "admin" ? "learner" : role)'
  },
  "silence-from-own-start": {
    what: "the scheduler ignores how long a store was silent before the scheduler's start",
    workload: "scenario/found/silence-counts-over-restarts",
    in: "silentBefore",
    from: "Math.max(0, nowUnixMs - writtenUnixMs - storePersistIntervalMs - heardTickMs)",
    to: "0"
  },
  "needless-after-restart": {
    what: "after a restart the scheduler removes the learner that should replace a failed voter",
    workload: "scenario/found/learner-outlives-the-scheduler",
    in: "removeLearner",
    from: "if (unheard !== undefined) {",
    to: "if (unheard !== undefined && peers.length < 0) {"
  },
  "data-reported-late": {
    what: "the scheduler learns only with the next regular heartbeat that a new replica has its data",
    workload: "scenario/growth/quiet-cluster-is-prompt",
    in: "onAppendConfirmed",
    from: "if (!pendingPeersOf(peer).some(({ id }) => id === from)) heartbeatNow(store, peer)"
  },
  "dead-learners-promoted": {
    what: "the only voter of a region promotes two learners on failed stores, and the region loses its quorum",
    workload: "scenario/growth/dead-learners-are-not-promoted",
    in: "checkHealthyQuorum",
    from: "&& !isJoint(next)"
  },
  "replica-for-a-removed-store": {
    what: "an operator adds a replica, and then a voter, on a store that is being removed",
    workload: "scenario/found/replica-on-a-removed-store",
    in: "makeScheduler",
    from: 'isTombstone(store) || (gets === "replica" && isOffline(store))',
    to: "store.meta.id < 0"
  },
  "recovered-in-an-old-term": {
    what: "a region that goes on from one replica can have two leaders in one term",
    workload: "scenario/lost-quorum/two-of-three",
    in: "keepAlone",
    from: "Math.max(raft.term, request.term)",
    to: "raft.term"
  },
  "recovered-with-its-old-version": {
    what: "a region that goes on from one replica does not replace the regions into which the others had split it",
    workload: "scenario/lost-quorum/two-of-three",
    in: "keepAlone",
    from: "Math.max(keepsVersion ? version : version + 1, request.next.version)",
    to: "version"
  },
  "recovered-beside-its-quorum": {
    what: "a store gives up members that are alive, so that a region is served twice",
    workload: "scenario/lost-quorum/stores-that-live",
    in: "refusalOf",
    from: "isQuorum(confStateOf(peer.region), (id) => alive.some((one) => one.id === id))",
    to: "voters.length < 0"
  },
  "older-copy-votes": {
    what: "the peers of an older copy of a directory run, with the votes and entries that it has forgotten",
    workload: "scenario/older-copy-does-not-vote",
    in: "Run.hasForgotten",
    from: "peerId < this.report.forgottenBelow",
    to: "peerId < 0"
  },
  "registration-with-an-old-mark": {
    what: "a store compares the scheduler's mark with its own mark from before the request, and ends as an older copy",
    workload: "scenario/slow-registration-is-no-older-copy",
    in: "onRunUnknown",
    from: "({ ...run.report, highestId: rejected.highestId })",
    to: "rejected"
  },
  "only-voter-forgets-its-role": {
    what: "a damaged only voter halts or stops its store as soon as its successor votes",
    workload: "scenario/found/only-voter-is-read-during-its-repair",
    in: "contain",
    from: "store.servedDamage.has(one?.regionId ?? 0)",
    to: "false"
  },
  "frozen-rival-keeps-running": {
    what: "a frozen replica that a recovery has passed over can still be forced by a late request",
    workload: "scenario/lost-quorum/late-keep-of-a-frozen-source",
    in: "discard",
    from: "wrongRows !== undefined",
    to: "false"
  },
  "missed-merge-stays": {
    what: "only a frozen replica checks whether other regions have all its keys",
    workload: "scenario/merge/missed-entirely",
    in: "askSchedulerIfStale",
    from: "(peer.isInitialized)",
    to: "(peer.freeze !== undefined)"
  },
  "superseded-without-its-sources": {
    what: "a lagging replica is destroyed although its region still has keys that it got from a merge",
    workload: "scenario/merge/unknown-target-lives",
    in: "destroyIfSuperseded",
    from: "source === undefined",
    to: "true"
  },
  "former-leader-forgets-the-split": {
    what: "a peer that does not lead when its split check ends never checks the region again",
    workload: "scenario/split-check-outlives-the-leadership",
    in: "startSplitCheck",
    from: "splitKeys.length > 0 ||",
    to: "(splitKeys.length > 0 && peer.isLeader) ||"
  },
  "lost-entries-unnoticed": {
    what: "a follower goes on although its log lacks entries that it has acknowledged",
    workload: "scenario/older-copy-found-by-leaders",
    in: "onRaftMessage",
    from: "raft.commit > peer.raft.lastIndex",
    to: "raft.commit < 0"
  },
  "removed-on-the-schedulers-word": {
    what: "a removed voter is destroyed when the scheduler says so, although the others may need its vote",
    workload: "scenario/removed-voter-waits-for-members",
    in: "askMembersIfRemoved",
    from: "for (const to of region.peers) sendExtra(store, peer, to, MsgCheckStalePeer, own)",
    to: 'peer.life.orderDestruction({ cause: "stale", epoch: epochOf(region) })\n  store.touch(peer)'
  },
  "transfer-to-the-silent": {
    what: "a leader transfer begins before its target has responded",
    workload: "scenario/transfer-to-silent-peer",
    in: "transferLeader",
    from: "raft.ping()",
    to: "raft.transferLeader(target.id)"
  }
}
