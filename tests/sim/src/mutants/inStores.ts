/** Bugs in the store: its loop, apply, reads, splits, snapshots, membership. */
import type { MutantsByName } from "./Mutant.ts"

export const inStores: MutantsByName = {
  "ack-before-sync": {
    what: "the store sends votes and append responses before its log is synced",
    workload: "elections",
    in: "runPass",
    from: "store.counters.logAppends++",
    to: "store.counters.logAppends++\n  for (const { peer, ready } of readies) sendAll(store, peer, ready.messagesAfterSync)\n  store.flushOutbox()"
  },
  "vote-forgotten": {
    what: "the vote is missing in the persisted hard state",
    workload: "elections",
    in: "groupsOf",
    from: "encodeHardState(hardState)",
    to: "encodeHardState({ ...hardState, vote: 0 })"
  },
  "term-with-entries-only": {
    what: "term and vote are persisted only together with entries",
    workload: "elections",
    in: "groupsOf",
    from: "ready.mustSync && hardState",
    to: "entries.length > 0 && hardState"
  },
  "published-before-written": {
    what: "new regions and applied indexes become visible before their batch is written",
    workload: "splits",
    in: "applyCommitted",
    from: "applyAll(store, pass, touched, readies)",
    to: "applyAll(store, pass, touched, readies)\n  publish(store, pass)\n  pass.peers.length = 0\n  pass.destroyed.length = 0\n  pass.garbage.length = 0\n  store.applying = undefined"
  },
  "applied-index-not-written": {
    what: "the applied index is not written in the same batch as the data",
    workload: "small",
    in: "applyPeer",
    from: "putApplyState(pass.batch, peer.regionId, apply)"
  },
  "truncate-past-durable": {
    what: "the log is truncated before the data of its entries is synced",
    workload: "small",
    in: "compactLogs",
    from: "yield* engine.sync"
  },
  "compact-past-snapshot-under-way": {
    what: "the leader ignores snapshots that are being sent when it chooses how far to compact the log",
    workload: "scenario/safeguard/log-kept-after-a-snapshot-under-way",
    in: "compactIfWorth",
    from: "if (progress.pendingSnapshot > 0) pendingSnapshotIndexes.push(progress.pendingSnapshot)"
  },
  "compact-past-snapshot-that-arrived": {
    what: "the leader compacts the entries after a snapshot while its receiver still applies it",
    workload: "scenario/safeguard/log-kept-after-a-snapshot-under-way",
    in: "compactIfWorth",
    from: "replayIndexes(store, peer)",
    to: "[]"
  },
  "compact-in-two-turns": {
    what: "a region can be destroyed between the check of its log and the compaction",
    workload: "membership",
    in: "compactLogs",
    from: "marks.length > 0 ? raftLog.compact(marks) : Effect.void",
    to: "marks.length > 0 ? Effect.andThen(Effect.yieldNow, raftLog.compact(marks)) : Effect.void"
  },
  "callback-dropped": {
    what: "a leader that steps down never answers the proposals that are under way",
    workload: "reads",
    in: "ProposalQueue.onLeadershipLost",
    from: "this.graceEndsMs = graceEndsMs\n    this.graceTerm = last.term",
    to: "this.items = noProposals\n    this.head = 0\n    this.callers = 0"
  },
  "refused-as-stale-at-once": {
    what: "after a leader change open proposals are answered with StaleCommand, although they may still be committed",
    workload: "reads",
    in: "ProposalQueue.onLeadershipLost",
    from: "this.graceEndsMs = graceEndsMs\n    this.graceTerm = last.term",
    to: "for (let i = this.head; i < this.items.length; i++) refuse(this.items[i]!, staleCommand, { refuseWrite: (w, e) => { const a = w.answer; w.answer = undefined; a?.(e) }, admin: (p, e) => { const a = p.answer; p.answer = undefined; a?.(e) } })"
  },
  "answered-twice": {
    what: "a write is answered at its deadline, and again when it is applied",
    workload: "reads",
    in: "AnswerBox.refuseWrite",
    from: "write.answer = undefined"
  },
  "lease-before-own-term": {
    what: "a new leader serves reads by its lease before it has applied an entry of its own term",
    workload: "reads",
    in: "Peer.hasLease",
    from: "|| this.appliedTerm !== raft.term"
  },
  "commit-sent-with-entries-only": {
    what: "followers do not receive the last commit index before the next write or heartbeat",
    workload: "scenario/commit_before_the_next_heartbeat",
    in: "sendCommits",
    from: "peer.raft.sendCommit()"
  },
  "lease-too-long": {
    what: "the lease lasts longer than the vote promise of the followers",
    workload: "reads",
    in: "Peer.hasLease",
    from: "return basis !== undefined && nowMs < basis + leaseMs",
    to: "return basis !== undefined && nowMs < basis + 2 * leaseMs"
  },
  "follower-told-more": {
    what: "a leader serves reads by its lease from older data than one of its followers has already served",
    workload: "reads",
    in: "isLeased",
    from: 'if (kind === "lease" && peer.raft.readsElsewhere && peer.raft.commit > peer.appliedIndex) return false'
  },
  "lease-by-wall-clock": {
    what: "the lease is measured with the wall clock, which can jump",
    workload: "reads",
    in: "StoreState.readClockMs",
    from: "return Number(this.clock.monotonicTimeNanosUnsafe()) / 1e6",
    to: "return this.clock.currentTimeMillisUnsafe()"
  },
  "lease-over-split": {
    what: "a leader serves reads by its lease although a split is committed and not applied",
    workload: "splits",
    in: "mayRead",
    from: "peer.rangeChanges.hasUnapplied(peer.appliedIndex, peer.raft.commit)",
    to: "false"
  },
  "replica-read-without-index": {
    what: "a follower serves reads from its applied data without a read index from its leader",
    workload: "reads",
    in: "askReadIndex",
    from: 'if (mayRead(store, peer, "leaseIndex", reads.waitingTs, reads.waitingClock) === "serve") {',
    to: 'if (!raft.isLeader || mayRead(store, peer, "leaseIndex", reads.waitingTs, reads.waitingClock) === "serve") {'
  },
  "read-outlives-leadership": {
    what: "reads with a read index are answered before that index is applied",
    workload: "reads",
    in: "answerReads",
    from: "takeReadable(peer.appliedIndex)",
    to: "takeReadable(Number.MAX_SAFE_INTEGER)"
  },
  "term-lag-of-four": {
    what: "a write is accepted four terms after the read that it depends on",
    workload: "scenario/safeguard/swap-written-two-terms-after-its-read",
    in: "termLagMax",
    from: "termLagMax = 1",
    to: "termLagMax = 4"
  },
  "epoch-at-propose-only": {
    what: "an entry that was proposed before a split is applied after it, outside the region's range",
    workload: "splits",
    in: "applyWrites",
    from: "if (version !== epochOf(region).version) return epochNotMatch(store, region, version)",
    to: "if (version >= 0) {\n    for (const { commands } of writes) for (const command of commands) applyCommand(pass, apply, command)\n    return undefined\n  }"
  },
  "split-without-version": {
    what: "a split does not raise the region's version",
    workload: "splits",
    in: "cut",
    from: "version: epoch.version + pieces.length",
    to: "version: epoch.version"
  },
  "write-waits-for-ever": {
    what: "a write without a quorum is not answered at its deadline",
    workload: "scenario/answered_in_time",
    in: "ProposalQueue.onTime",
    from: "write.deadlineMs <= nowMs",
    to: "nowMs < 0"
  },
  "no-limit-of-its-own": {
    what: "a request without a deadline can wait for ever",
    workload: "scenario/answered_in_time",
    in: "deadlineOf",
    from: "store.nowMs + store.config.requestTimeoutMs",
    to: "Number.MAX_SAFE_INTEGER"
  },
  "split-not-synced": {
    what: "the regions of a split send messages before their first state is synced",
    workload: "splits",
    in: "applySplit",
    from: "pass.sync = true"
  },
  "tombstone-without-peer-id": {
    what: "a late message can create a removed peer again",
    workload: "membership",
    in: "writeTombstone",
    from: "removedPeerId: peer.id",
    to: "removedPeerId: 0"
  },
  "tombstone-without-conf-change": {
    what: "a tombstone does not contain the conf change that removed the peer, so vote requests to it are not answered",
    workload: "scenario/found/leader-commits-its-own-removal",
    in: "putTombstone",
    from: "else putRemoval(batch, regionId, removal)"
  },
  "removal-message-without-conf-change": {
    what: "the message that tells a peer of its removal does not contain the conf change that removed it",
    workload: "scenario/found/leader-fails-after-tombstone-message",
    in: "sendTombstone",
    from: "change === undefined ? undefined : eraftpb",
    to: "change !== undefined ? undefined : eraftpb"
  },
  "tombstone-without-members-rejects": {
    what: "a tombstone without a member list treats each voter with an older epoch as removed",
    workload: "scenario/found/tombstone-without-member-list",
    in: "isStaleSender",
    from: "region.peers.length > 0 &&"
  },
  "leader-leaves-joint-as-learner": {
    what: "a leader that becomes a learner leaves the joint configuration without transferring its leadership",
    workload: "scenario/joint_leader_demoting",
    in: "checkKeepsLeader",
    from: "self !== undefined && isVoter(self)",
    to: "self !== undefined"
  },
  "single-voter-by-old-data": {
    what: "after a power loss a peer treats itself as the only voter, although its log contains more voters",
    workload: "scenario/found/vote-promise-after-power-loss",
    in: "mayChangeMembers",
    from: "if (page.some(({ kind }) => kind !== EntryKind.normal)) return true"
  },
  "conf-ver-not-raised": {
    what: "a conf change does not raise conf_ver",
    workload: "membership",
    in: "withPeers",
    from: "regionEpoch: { confVer: confVer + changed, version }",
    to: "regionEpoch: { confVer, version }"
  },
  "snapshots-mix": {
    what: "a second snapshot of a region is received while the stream of a dropped one still writes or deletes its chunks",
    workload: "scenario/found/chunks-of-two-snapshots-mixed",
    in: "IncomingSnapshots.open",
    from: "known !== undefined",
    to: 'known !== undefined && known.progress.state !== "dropped"'
  },
  "accepted-snapshot-replaced": {
    what: "a newer snapshot replaces one that Raft has already accepted",
    workload: "scenario/found/staged-snapshot-replaced",
    in: "IncomingSnapshots.open",
    from: "known !== undefined",
    to: 'known !== undefined && known.progress.state !== "staged"'
  },
  "snapshot-over-range": {
    what: "a snapshot is applied to a range that another region uses",
    workload: "snapshots",
    in: "refuseRange",
    from: "refuseOverlap(region, present, store.incoming.reservations())",
    to: "undefined"
  },
  "applied-snapshot-unanswered": {
    what: "a snapshot whose index is already applied is rejected without an answer to the leader, which sends it again for ever",
    workload: "scenario/found/snapshot-of-an-applied-index",
    in: "refuse",
    from: "answerApplied(store, head)"
  },
  "snapshot-not-synced": {
    what: "the log is reset before the snapshot's data is synced",
    workload: "snapshots",
    in: "writeRecords",
    from: "engine.write(done, { sync: true })",
    to: "engine.write(done, { sync: false })"
  },
  "snapshot-over-old-data": {
    what: "old data is not deleted before a snapshot is applied",
    workload: "snapshots",
    in: "applySnapshot",
    from: "for (const range of options.alsoClear) yield* clearRange(engine, range)\n  yield* clearRange(engine, { start: region.startKey, end: region.endKey })"
  },
  "empty-peer-believes-stale-scheduler": {
    what: "an uninitialised peer is destroyed because a scheduler with an older epoch does not list it",
    workload: "scenario/new-peer-outlives-an-old-membership",
    in: "askMembersIfRemoved",
    from: "Math.max(peer.region.regionEpoch?.confVer ?? 0, peer.memberAtConfVer)",
    to: "(peer.region.regionEpoch?.confVer ?? 0)"
  },
  "apply-state-after-tombstone": {
    what: "a removed peer writes its apply state after its tombstone",
    workload: "membership",
    in: "applyPeer",
    from: "} else if (apply.appliedIndex > peer.appliedIndex) {",
    to: "}\n  if (apply.appliedIndex > peer.appliedIndex) {"
  },
  "reads-outlive-their-peer": {
    what: "reads that wait at a removed peer are never answered",
    workload: "membership",
    in: "refuseAll",
    from: "peer.reads.clear(error, answers)"
  },
  "refused-snapshot-kept": {
    what: "the chunks of a rejected snapshot stay on the disk",
    workload: "scenario/found/chunks-of-a-dropped-snapshot",
    in: "receive",
    from: "yield* Effect.ignore(dropStaged(store.engine, head.regionId))"
  },
  "send-not-ended": {
    what: "a snapshot whose stream broke counts as being sent for ever",
    workload: "scenario/safeguard/snapshot-breaks-once",
    in: "startSnapshotSend",
    from: "outgoing.end(regionId, to.id)"
  },
  "garbage-unprotected": {
    what: "a snapshot is applied to a range where the data of a removed peer is still being deleted",
    workload: "scenario/safeguard/region-returns-before-its-data-is-deleted",
    in: "refuseRange",
    from: "store.garbage.refusal(region) ??"
  },
  // This mutant removes three guards, because each alone prevents the harm: the leader needs a recent message from each
  // follower, each follower's agreement, and no report of a broken connection.
  "sleeps-without-a-store": {
    what: "a group hibernates when most members have agreed, even if a store is down",
    workload: "scenario/hibernate_store_down",
    in: "onExtraMessage",
    from: "if (peer.region.peers.every(({ id }) => id === peer.id || ask.agreed.has(id))) fallAsleep(store, peer)",
    to: "if (ask.agreed.size * 2 >= peer.region.peers.length - 1) fallAsleep(store, peer)",
    also: [
      {
        in: "isQuiet",
        from: "(peer.lastHeardMs?.get(id) ?? Number.NEGATIVE_INFINITY) > heardSinceMs",
        to: "heardSinceMs < Number.POSITIVE_INFINITY"
      },
      {
        in: "isQuiet",
        from: 'other.state === "replicate" &&',
        to: 'other.state !== "snapshot" &&'
      }
    ]
  },
  "silent-store-unnoticed": {
    what: "a hibernating group does not wake when a store fails silently, without a broken connection",
    workload: "scenario/hibernate_leader_frozen_asleep",
    in: "exchangeKeepAlives",
    from: "silentElectionTimeouts * electionMs)) wakePeersOf(store, storeId)",
    to: "silentElectionTimeouts * electionMs)) neighbours.lastHeardMs(storeId)"
  },
  "log-outlives-its-peer": {
    what: "the log of a removed peer is not destroyed, and the region's next peer uses it",
    workload: "membership",
    in: "publishDestroyed",
    from: "store.logDestroys.push(peer.regionId)"
  },
  // A store writes the commit index of a conf change immediately, and again with the next entries. This mutant removes
  // both writes.
  "commit-lost-with-power": {
    what: "after a power loss a peer does not know that a conf change was committed",
    workload: "scenario/safeguard/two-memberships-behind",
    in: "RawNode.ready",
    from: "const announcesConfChange = this.announcesConfChange(committedEntries)",
    to: "const announcesConfChange = false",
    also: [{ in: "RawNode.takeHardState", from: "&& !(mustSync && commit !== this.syncedCommit)" }]
  },
  "read-index-of-another-life": {
    what: "a read index that was requested before a restart is used for a read after it",
    workload: "reads",
    in: "decodeReadContext",
    from: "|| view.getUint32(8) !== incarnation"
  },
  "split-outlives-leadership": {
    what: "the caller of a split is answered when the leader steps down, and again when the ids arrive",
    workload: "splits",
    in: "onLost",
    from: "peer.pendingSplit = undefined"
  },
  "tombstone-not-synced": {
    what: "a peer is destroyed before its tombstone is synced",
    workload: "membership",
    in: "writeTombstone",
    from: "pass.sync = true"
  },
  "closed-by-its-stream": {
    what: "the fiber of a snapshot's stream removes its record, instead of the store's loop",
    workload: "scenario/found/chunks-of-a-dropped-snapshot",
    in: "receive",
    from: 'store.mailbox.put({ type: "snapshotClosed", regionId: head.regionId })',
    to: "store.incoming.close(head.regionId)"
  },
  "proposals-over-snapshot": {
    what: "after a snapshot, older proposals are answered with StaleCommand, although the snapshot may contain them",
    workload: "scenario/safeguard/snapshot-over-an-open-proposal",
    in: "finishSnapshot",
    from: "peer.proposals.onSnapshot(applyState.appliedIndex, store.answers)"
  },
  "refused-split-stays-pending": {
    what: "after the scheduler has rejected a request for split ids, the region waits for them for ever and is never split again",
    workload: "scenario/split_after_refused_ids",
    in: "onSplitRefused",
    from: "if (!takePending(store, pending, region.id)) return",
    to: "if (pending.caller === undefined || !takePending(store, pending, region.id)) return"
  },
  "hashed-view-stays-open": {
    what: "the engine snapshot of a consistency check is never closed",
    workload: "mix",
    in: "makeStoreWorkers",
    from: "Effect.onExit(() => Scope.close(scope, Exit.void))",
    to: "Effect.onExit(() => Effect.void)"
  },
  "reported-only-once": {
    what: "the store's loop receives only the first tick, and only the first report of a broken link",
    workload: "mix",
    in: "Mailbox.takeAll",
    from: "if (this.once.size > 0) this.once.clear()"
  },
  "split-unobserved": {
    what: "region observers are not notified that a split has changed the parent's range",
    workload: "mix",
    in: "Regions.split",
    from: 'this.setRegion(parent, region, "shrunk")',
    to: "parent.region = region"
  },
  "stops-as-leader": {
    what: "a stopping store does not transfer its leaders, so clients wait for elections",
    workload: "scenario/graceful-stops",
    in: "startStop",
    from: "if (peer.isLeader) store.stopping.onLeader(peer.regionId, store.tick)",
    to: "void peer"
  },
  "stops-with-requests-in-its-mailbox": {
    what: "a store that is stopped forgets the accepted requests that its loop has not taken yet",
    workload: "scenario/graceful-stop-of-the-only-voter",
    in: "continueStop",
    from: "if (!store.mailbox.isEmpty) return"
  },
  "stops-with-open-requests": {
    what: "a stopping store does not wait until all accepted requests are answered",
    workload: "scenario/graceful-stop-of-the-only-voter",
    in: "continueStop",
    from: "if (hasOpenRequests(peer) && canCommit(stopping, peer)) return",
    to: "void peer"
  }
}
