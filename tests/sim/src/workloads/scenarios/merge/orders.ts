/** Scenarios of merges without faults, and of merge commands that are refused. */
import { epochOf, formatEpoch, metapb } from "@reefkv/wire"
import { electionMs, type Scenarios } from "../calm.ts"
import { bytesOf, type Steps, show } from "../steps.ts"
import { abortMs, isOfType, Merging, Type } from "./merging.ts"

const epochs = (s: Steps): string =>
  s.cluster
    .knownRegions()
    .map(({ regionEpoch }) => formatEpoch(regionEpoch))
    .join(" ")

const mustRefuse = (s: Steps, from: string, target: metapb.Region, reason: string): void => {
  const before = epochs(s)
  const { region, store } = s.leader(from)
  const result = s.admin(store, region, { type: "merge", target })
  s.assert(result._tag === "Refused" && result.message.includes(reason), `not "${reason}" but ${show(result)}`)
  s.forMs(electionMs)
  s.assert(epochs(s) === before, `a refused merge has changed the epochs from ${before} to ${epochs(s)}`)
}

export const mergeOrders: Scenarios = {
  "merge/base": {
    what: "two regions become one under load, for clients, for the scheduler, and after a power loss of all stores",
    options: { keys: 6 },
    plot: (s) => {
      const m = Merging.ofTwo(s)
      s.fill("b", 10, 100)
      s.fill("y", 10, 100)
      const load = s.load(3)
      m.complete()
      s.untilKnown(
        "the scheduler knows one region, with the keys of both",
        (all) => all.length === 1 && all[0]!.region?.id === m.targetId && all[0]!.approximateKeys >= 22
      )
      load.stop()
      s.restartAll()
      s.assert(m.storesWithSource.length === 0, "the source is back after a restart")
      m.mustHaveValues()
    }
  },
  "merge/cascade": {
    what: "a region that has grown merges into the next, and splits again at the old bounds",
    plot: (s) => {
      const keys = ["a", "g", "m", "t"]
      s.splitInto("g", "m", "t")
      for (const key of keys) s.put(key, key)
      for (const [i, key] of keys.slice(1).entries()) new Merging(s, keys[i]!, key).complete()
      s.splitInto("g", "m", "t")
      for (const key of keys) s.mustGet(key, key)
    }
  },
  "merge/refused": {
    what: "an order for no neighbours, an old epoch, other stores or other roles is refused with the reason, and changes nothing",
    options: { stores: 4 },
    plot: (s, { spares: [spare] }) => {
      s.splitInto("g", "t")
      for (const key of ["a", "m", "z"]) s.untilReplicated(s.region(key).id)
      mustRefuse(s, "a", s.region("z"), "no neighbours")
      mustRefuse(s, "a", s.region("a"), "itself")
      const middle = s.region("m")
      mustRefuse(s, "a", { ...middle, regionEpoch: { ...epochOf(middle), version: 1 } }, "has epoch")
      mustRefuse(s, "a", { ...middle, id: 9_999 }, "no replica of region 9999")
      s.addCaughtUp("m", spare)
      s.untilReplicated(middle.id)
      mustRefuse(s, "a", s.region("m"), "different stores")
      s.addPeer("a", spare, metapb.PeerRole.Learner)
      mustRefuse(s, "a", s.region("m"), "different roles")
    }
  },
  "merge/store-of-an-older-version": {
    what: "no entry of a merge is proposed while a store ignores the probe, as one that cannot merge does",
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const [old, before] = [m.bystander, epochs(s)]
      const ignored = s.wires.lose((message, _, to) => to === old && message.mergeTarget !== undefined)
      m.order()
      s.until("the merge is refused", () => m.count("MergeRefused") + m.count("MergePrepared") > 0)
      s.assert(m.count("MergePrepared") === 0 && epochs(s) === before, "the merge has begun")
      ignored.end()
      m.complete()
    }
  },
  "merge/frozen-source": {
    what: "a frozen source refuses reads, writes, splits and further merges, also after a restart and with a new leader",
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const decisions = m.freeze()
      const mustBeRefused = (): void => {
        const { region, store } = s.leader(m.sourceId)
        const answers = [
          s.answerOf(s.askRead(store, region, m.from)),
          s.answerOf(s.askRead(m.bystander, region, m.from, { replica: true })),
          s.answerOf(s.askWrite(store, region, m.from, "frozen")),
          s.admin(store, region, { type: "split", splitKeys: [bytesOf(`${m.from}1`)] }),
          s.admin(store, region, { type: "merge", target: m.target })
        ]
        s.assert(
          answers.every(({ _tag }) => _tag === "Merging"),
          `a frozen region has answered ${show(answers)}`
        )
        s.assert(store.running!.router.readNow(bytesOf(m.from)) === undefined, "it has a lease")
      }
      mustBeRefused()
      const { region, store } = s.leader(m.targetId)
      const result = s.admin(store, region, { type: "merge", target: m.source })
      s.assert(result._tag === "Refused" && result.message.includes("another merge"), `its target: ${show(result)}`)
      s.transferLeader(m.from, m.bystander)
      s.restart(m.bystander)
      mustBeRefused()
      decisions.release()
      m.untilGone()
      m.mustHaveValues()
    }
  },
  "merge/write-behind-prepare": {
    what: "a write that follows PrepareMerge in the log is refused: the target may take over before all replicas have applied it",
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const { region, store } = s.leader(m.sourceId)
      const acknowledgements = s.wires.hold(
        (message, _, to) => to === store && message.regionId === region.id && message.extraMsg === undefined
      )
      m.orderUntil("PrepareMerge is proposed", () => m.count("MergePrepared") > 0)
      const write = s.askWrite(store, region, m.from, "late")
      s.forMs(5)
      acknowledgements.release()
      s.assert(s.answerOf(write)._tag !== "Written", "the write was applied to a frozen region")
      m.complete()
      m.mustHaveValues()
    }
  },
  "merge/hibernating-regions": {
    what: "regions that hibernate merge, and a frozen source stays awake until its merge has ended",
    options: { store: { hibernateAfterTicks: 10 } },
    plot: (s) => {
      const m = Merging.ofTwo(s)
      s.until("both hibernate", () =>
        s.stores.every(({ running }) => [...running!.handle.peers.values()].every((peer) => peer.hibernating))
      )
      const decisions = m.freeze()
      s.forMs(abortMs)
      decisions.drop()
      m.untilGone()
      m.mustHaveValues()
    }
  },
  "merge/repeated-messages": {
    what: "the messages of a merge that was rolled back do nothing to the next attempt",
    plot: (s) => {
      const m = Merging.ofTwo(s)
      const old = s.wires.record((message) => message.mergeTarget !== undefined)
      const first = m.freeze()
      // Split the target, so that its epoch changes and the merge must roll back.
      s.split(`${m.into}5`)
      first.drop()
      m.mustRollBack()
      old.end()
      const next = new Merging(s, m.from, m.from === "a" ? "m" : "b")
      s.transferLeader(next.into, s.followers(m.from)[0])
      const slow = next.bystander
      s.untilReplicated(m.sourceId)
      const lagging = s.wires.lose((message, _, to) => to === slow && (message.message?.entries.length ?? 0) > 0)
      const aborts = s.wires.lose(isOfType(Type.MsgAbortMerge))
      next.orderUntil("the source is frozen", () => next.isFrozenOn(s.leader(m.sourceId).store))
      old.deliver()
      s.forMs(electionMs)
      s.assert(next.isFrozenOn(s.leader(m.sourceId).store), "old messages have ended the merge")
      lagging.end()
      aborts.end()
      next.complete()
    }
  }
}
