/**
 * Scenarios of splits that get no ids from the scheduler, race with conf changes, or create many regions, and of the
 * resulting sizes and epochs.
 */
import { epochOf, equalBytes, formatRegion, metapb } from "@reefkv/wire"
import { noDeadline, type Scenarios } from "../calm.ts"
import { addLearner, change, heartbeatOf, peerOn, remove, type Steps, show, splitAt } from "../steps.ts"

/** Waits until all replicas of these regions have the same range, version and peers. */
const untilAllKnow = (s: Steps, pieces: ReadonlyArray<metapb.Region>): void => {
  for (const piece of pieces) {
    for (const store of s.membersOf(piece)) {
      s.until(`${store.host.name} knows ${formatRegion(piece)} as it is`, () => {
        const here = s.status(store, piece.id)?.region
        return (
          here !== undefined &&
          equalBytes(here.startKey, piece.startKey) &&
          equalBytes(here.endKey, piece.endKey) &&
          epochOf(here).version === epochOf(piece).version &&
          here.peers.every(({ id }, at) => id === piece.peers[at]?.id)
        )
      })
    }
  }
}

export const idsAndEpochs: Scenarios = {
  "ask-split-unanswered": {
    what: "a split whose request for ids is not answered ends, and the next split succeeds",
    options: { store: noDeadline },
    plot: (s, { store, region }) => {
      const { scheduler } = s.cluster
      const how = s.rng.pick([
        "ask lost",
        "answer lost",
        "scheduler dies",
        "leader goes",
        "leader cut off",
        "store stops"
      ])
      s.world.log(`variant ${how}`)
      s.hand(({ label }) =>
        label === (how === "ask lost" ? "AskBatchSplit" : "AskBatchSplit answer") ? "lose" : "pass"
      )
      const asked = s.ask(store, region, splitAt("k003"))
      s.until("it asks", () => s.countOf("SplitAsked") > 0)
      s.forMs(s.rng.between(0, 20))
      if (how === "scheduler dies") {
        scheduler.kill(true)
        s.world.after(s.rng.between(100, 600), undefined, () => scheduler.start())
      }
      if (how === "leader goes") s.transferLeader("k000", s.followers("k000")[0])
      if (how === "leader cut off") s.isolate(store)
      if (how === "store stops") s.stop(store)
      const answer = s.answerOf(asked, 5_000)
      s.assert(answer._tag !== "AdminDone", "a split without ids was applied")
      s.hand(undefined)
      s.heal()
      if (how === "store stops") s.start(store)
      // The failed split must not block the next split.
      untilAllKnow(
        s,
        s.splitInto("k003").map((piece) => piece.region)
      )
    }
  },
  "split-races-membership": {
    what: "a split is rejected if its ids were allocated for other peers than the region has",
    options: { stores: 5, store: noDeadline },
    plot: (s) => {
      const { network } = s.cluster
      const [spare, other] = s.spares("k000")
      // Sometimes replace one learner by another. The number of peers then stays the same, so only conf_ver shows the
      // difference.
      const swap = s.rng.chance(0.5)
      const gone = swap ? s.addPeer("k000", other, metapb.PeerRole.Learner) : undefined
      const { store, region } = s.leader("k000")
      const learner = addLearner(metapb.Peer.create({ id: s.newId(), storeId: spare.storeId, role: 1 }))
      const before = s.rng.chance(0.5)
      s.hand(({ label }) => (label === "AskBatchSplit answer" ? "hold" : "pass"))
      const split = s.ask(store, region, splitAt("k002", "k004"))
      s.until("ids are on their way", () => network.holding > 0, 250)
      // The conf change is already applied, or it is in the log directly before or after the split.
      if (gone !== undefined) s.answerOf(s.ask(store, region, change(remove(gone))), 100)
      const added = s.ask(store, s.status(store, region.id)!.region, change(learner))
      if (before) s.until("it is applied", () => peerOn(s.status(store, region.id)!.region, spare) !== undefined, 200)
      else s.forMs(s.rng.between(0, 3))
      s.hand(undefined)
      network.release()
      const done = s.answerOf(split)
      const changed = s.answerOf(added)
      if (done._tag === "AdminDone") {
        s.assert(!before && !swap, "a split with ids for other peers was applied")
        untilAllKnow(s, done.regions)
      } else s.assert(done._tag === "EpochNotMatch", `the split ended as ${show(done)}`)
      s.assert(
        changed._tag === "AdminDone" || done._tag === "AdminDone",
        `neither request succeeded: ${show(changed)}, ${show(done)}`
      )
      s.untilReplicated(region.id)
    }
  },
  "batch-split": {
    what: "a region far above its size limit is split into many regions at once, and all replicas agree on them",
    options: { store: { regionSplitBytes: 400, regionMaxBytes: 600, splitCheckIntervalMs: 1_500, ...noDeadline } },
    plot: (s, { region }) => {
      s.fill("w", 30, 100)
      s.until("the region is split", () => s.countOf("SplitApplied") > 0)
      const { event } = s.events.find((one) => one.event.type === "SplitApplied")!
      const pieces = event.type === "SplitApplied" ? event.regions : []
      s.assert(pieces.length >= 5, `a region was split into only ${pieces.length} regions`)
      untilAllKnow(s, pieces)
      for (const piece of pieces) {
        const { version, confVer } = epochOf(piece)
        s.assert(
          version === epochOf(region).version + pieces.length - 1 && confVer === epochOf(region).confVer,
          `${formatRegion(region)} was split into ${pieces.length}, one of them ${formatRegion(piece)}`
        )
      }
    }
  },
  "size-of-all-families": {
    what: "the size of a region includes all column families, and it is measured only after writes",
    options: { store: { regionSplitBytes: 600, regionMaxBytes: 900, splitCheckIntervalMs: 50, ...noDeadline } },
    plot: (s) => {
      const cf = s.rng.pick(["lock", "write"] as const)
      // Fill the last region, but keep it below its size limit. The size scan ends at the end of the data, and the size
      // must still be reported.
      const { store, region } = s.leader("w00")
      s.fill("w", 5, 100, cf)
      s.untilReported(region.id, ({ approximateBytes }) => approximateBytes >= 400, 2_000)
      s.assert(s.status(store, region.id)!.approximateBytes >= 400, "the last region has no size")
      s.forMs(200)
      const checks = s.countOf("SplitChecked")
      s.forMs(1_000)
      s.assert(s.countOf("SplitChecked") <= checks + 3, `${s.countOf("SplitChecked") - checks} checks without a write`)
      s.fill("x", 15, 100, cf)
      s.until("the region is split", () => s.countOf("SplitApplied") > 0)
    }
  },
  "split-of-others": {
    what: "a region can be split while another region of the same store waits for the scheduler",
    options: { store: noDeadline },
    plot: (s) => {
      const { network } = s.cluster
      s.splitInto("k003")
      const { store } = s.leader("k005")
      s.transferLeader("k000", store)
      s.transferLeader("k005", store)
      s.hand(({ label }) => (label === "AskBatchSplit" ? "hold" : "pass"))
      const first = s.ask(store, s.region("k000"), splitAt("k001"))
      s.until("it asks", () => network.holding > 0, 200)
      s.hand(undefined)
      const second = s.answerOf(s.ask(store, s.region("k005"), splitAt("k005")), 200)
      s.assert(second._tag === "AdminDone", `the other region's split ended as ${show(second)}`)
      s.assert(first.result === undefined, "the first split did not wait for the scheduler")
      if (s.rng.chance(0.5)) network.release()
      s.answerOf(first)
    }
  },
  "write-behind-split": {
    what: "a write that follows a split in the log is rejected with EpochNotMatch, and no replica applies it",
    options: { store: noDeadline },
    plot: (s, { store, region }) => {
      // The followers' responses are lost until the split and all writes are in the leader's log.
      const losing = s.wires.lose((message, _, to) => message.regionId === region.id && to === store)
      const split = s.ask(store, region, splitAt("k003"))
      s.until("the split is proposed", () => s.countOf("SplitProposed") > 0, 60)
      const keys = ["a1", "w1", "a2"]
      const writes = keys.map((key) => s.askWrite(store, region, key, "late"))
      s.forMs(s.rng.between(1, 20))
      losing.end()
      const done = s.answerOf(split)
      s.assert(done._tag === "AdminDone", `the split ended as ${show(done)}`)
      for (const one of writes) {
        const result = s.answerOf(one)
        s.assert(result._tag === "EpochNotMatch", `a write with the old epoch after the split ended as ${show(result)}`)
        if (result._tag === "EpochNotMatch") {
          s.assert(
            result.currentRegions.length === 2,
            `EpochNotMatch has ${result.currentRegions.length} regions instead of 2`
          )
        }
      }
      untilAllKnow(s, done._tag === "AdminDone" ? done.regions : [])
      for (const one of s.stores) {
        for (const key of keys)
          s.assert(s.local(one, key) === undefined, `${one.host.name} applied the rejected write of ${key}`)
      }
    }
  },
  "epoch-refusal": {
    what: "after several splits, EpochNotMatch contains every region that now covers the old range",
    plot: (s) => {
      const old = s.splitInto("k004")[0]!.region
      // Also split further up in the key space. Those regions do not overlap the old range, and must not be returned.
      s.split("x5")
      for (const key of s.rng.shuffle(["k001", "k002", "k003"])) s.split(key)
      const { store } = s.leader(old.id)
      s.until("its leader's store has all pieces", () => store.running!.router.regions().length === 6)
      const result = s.answerOf(s.askWrite(store, old, "k0005", "v"))
      if (result._tag !== "EpochNotMatch") throw s.world.fail(`an old epoch was answered ${show(result)}`)
      const told = [...result.currentRegions].sort((a, b) => Buffer.compare(a.startKey, b.startKey))
      s.assert(
        told.length === 4 &&
          equalBytes(told[0]!.startKey, old.startKey) &&
          equalBytes(told[3]!.endKey, old.endKey) &&
          told.every((region, at) => at === 0 || equalBytes(told[at - 1]!.endKey, region.startKey)),
        `EpochNotMatch for ${formatRegion(old)} has other regions: ${told.map(formatRegion).join(", ")}`
      )
    }
  },
  "holes-for-clients": {
    what: "clients find the regions although heartbeats after splits arrive late or never",
    plot: (s) => {
      const load = s.load(4)
      const { network } = s.cluster
      for (const key of s.rng.shuffle(["k001", "k002", "k003", "k004", "k005"])) {
        s.hand((frame) => (heartbeatOf(frame) === undefined ? "pass" : "hold"))
        const { store, region } = s.leader(key)
        s.ask(store, region, splitAt(key))
        s.forMs(s.rng.between(20, 200))
        s.hand(undefined)
        network.release(() => s.rng.chance(0.7))
        if (s.rng.chance(0.3)) s.powerCycle(store, s.rng.between(20, 200))
        s.forMs(s.rng.between(100, 300))
      }
      load.stop()
      s.assert(s.tryPut("k000", "v").type !== "given up", "a client does not find the region of k000")
    }
  }
}
