/** Reads while a peer is removed, splits or hibernates. */
import { eraftpb } from "@reefkv/wire"
import { Effect } from "effect"
import { checkServedRows } from "../../../checkers/servedRows.ts"
import type { Scenarios } from "../calm.ts"
import { show, splitAt } from "../steps.ts"
import { Transacting } from "../transactions/transacting.ts"
import { asSoonAs, assertNoStaleRead, isOfType, production } from "./staleRead.ts"

export const lifecycle: Scenarios = {
  "lease/removed-replica": {
    what: "reads from replicas find a committed key while a follower applies its own removal",
    options: production,
    plot: (s, { region, followers: [removed] }) => {
      checkServedRows(s.run, ["marker"])
      const t = new Transacting(s)
      t.do("write", (client) => client.transaction((txn) => Effect.sync(() => txn.put("k", "v"))))
      const timestamp = t.do("timestamp", (client) => client.snapshot().timestamp)
      // The followers answer by themselves once their resolved timestamp has passed the reader's.
      s.forMs(1_500)
      let isOver = false
      let absent = 0
      const readers = [1, 2, 3, 4].map(() =>
        t.begin("read", (client) =>
          Effect.gen(function* () {
            while (!isOver) {
              if ((yield* client.snapshot({ timestamp, fromReplicas: true }).get("k")) === undefined) absent++
              yield* Effect.sleep(2)
            }
          })
        )
      )
      s.forMs(100)
      removed.disk.stallDataMs = 30
      // Without a tombstone message, the follower applies its own removal.
      s.wires.lose((message) => message.isTombstone)
      s.removePeer("k", removed)
      s.until("the follower is destroyed", () => s.status(removed, region.id) === undefined)
      isOver = true
      for (const one of readers) t.end("read", one)
      s.assert(absent === 0, `${absent} reads said that the key does not exist`)
    }
  },

  "lease/second-split": {
    what: "a leader that has not applied a committed split has no lease, also after it has proposed a second split",
    options: {
      ...production,
      // Small Readies stand for a backlog of large entries.
      store: {
        ...production.store,
        maxCommittedBytesPerReady: 256,
        maxEntriesBytesPerMessage: 65_536,
        logGcThreshold: 5_000
      }
    },
    plot: (s, { store: a, region, followers }) => {
      s.put("k", "old")
      s.untilReplicated(region.id)
      const proposed = () => s.events.flatMap(({ event }) => (event.type === "SplitProposed" ? [event] : []))
      a.disk.stallDataMs = 100
      const answers = s.wires.hold(isOfType(eraftpb.MessageType.MsgAppendResponse))
      for (let i = 0; i < 50; i++) {
        s.askWrite(a, region, `z${i}`, "x".repeat(300))
        s.forMs(5)
      }
      s.ask(a, region, splitAt("m"))
      s.until("the first split is proposed", () => proposed().length === 1)
      const { index, newRegionIds } = proposed()[0]!
      const childId = newRegionIds[0]!
      s.wires.lose(
        ({ message, regionId }) => regionId === region.id && message?.entries.some((one) => one.index > index) === true
      )
      s.ask(a, region, splitAt("t"))
      s.until("the second split is proposed", () => proposed().length === 2)
      answers.release()
      const rival = () => followers.find((one) => s.status(one, childId)?.role === "leader")
      asSoonAs(s, "a follower leads the new region", () => rival() !== undefined)
      s.assert(s.status(a, region.id)!.appliedIndex < index, "the old leader has applied the split already")
      assertNoStaleRead(s, a, rival()!, s.status(rival()!, childId)!.region, region)
    }
  },

  "lease/requests-to-sleeping-followers": {
    what: "followers that requests wake from hibernation do not depose their sleeping leader",
    options: { ...production, store: { ...production.store, hibernateAfterTicks: 20 } },
    plot: (s, { region, followers }) => {
      s.put("k", "v")
      s.until("the region hibernates", () =>
        s.stores.every(({ running }) => running?.handle.peers.get(region.id)?.hibernating === true)
      )
      for (let round = 0; round < 50; round++) {
        for (const follower of followers) {
          const answer = s.answerOf(s.askRead(follower, region, "k"))
          s.assert(answer._tag === "NotLeader" && answer.leader !== undefined, `a follower answered ${show(answer)}`)
        }
        s.forMs(60)
      }
      s.assert(s.countOf("LeaderElected") === 0, "the followers have elected another leader")
    }
  }
}
