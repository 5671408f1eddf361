/** The vote promise of a hibernating follower: it ends if the leader's store is silent, and otherwise holds. */
import { expect, test } from "bun:test"
import { epochOf, raft_serverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { ticksPerRound } from "../../../src/raftstore/health/Health.ts"
import { wake } from "../../../src/raftstore/peer/hibernate.ts"
import type { OneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { inLoop, peerOn, startThreeStores } from "../support/threeStores.ts"
import { bytes } from "../support/values.ts"

const startHibernating = Effect.gen(function* () {
  const stores = yield* startThreeStores({ config: { hibernateAfterTicks: 20 } })
  const { a, b, c } = stores
  yield* a.until("the region hibernates", () => [a, b, c].every((store) => peerOn(store).hibernating))
  return stores
})
const withholdsVote = (store: OneStore): boolean => peerOn(store).raft.promises.withholdsVote

test("hibernating followers replace a silent leader within an election timeout after they wake", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b, c, hold } = yield* startHibernating
      hold(({ fromPeer, toPeer }) => fromPeer?.storeId === a.storeId || toPeer?.storeId === a.storeId)
      yield* b.until("the followers wake", () => !peerOn(b).hibernating && !peerOn(c).hibernating)
      expect([b, c].map(withholdsVote)).toEqual([false, false])
      const { electionTicks, raftTickMs } = b.state.config
      yield* b.until("a follower leads", () => peerOn(b).isLeader || peerOn(c).isLeader, electionTicks * raftTickMs)
    })
  ))

test("a follower that wakes while its leader's store is alive still withholds its vote", () =>
  runTest(
    Effect.gen(function* () {
      const { b } = yield* startHibernating
      yield* b.forMs(500)
      expect(peerOn(b).hibernating).toBe(true)
      yield* inLoop(b, () => wake(b.state, peerOn(b)))
      expect(withholdsVote(b)).toBe(true)
    })
  ))

test("a follower's vote promise does not end by a silence that is longer than its hibernation", () =>
  runTest(
    Effect.gen(function* () {
      const { b } = yield* startHibernating
      let withholds = false
      yield* inLoop(b, () => {
        b.state.nowMs += 10_000
        wake(b.state, peerOn(b))
        withholds = withholdsVote(b)
      })
      expect(withholds).toBe(true)
    })
  ))

test("after a long hibernation, a silence that is shorter than the vote promise does not end it", () =>
  runTest(
    Effect.gen(function* () {
      const { a, b } = yield* startHibernating
      yield* b.forMs(500)
      const { config, neighbours } = b.state
      let withholds = false
      yield* inLoop(b, () => {
        // The shortest silence that is counted.
        const silentTicks = 2 * ticksPerRound(config) + 1
        b.state.nowMs = neighbours.lastHeardMs(a.storeId)! + silentTicks * config.raftTickMs
        wake(b.state, peerOn(b))
        withholds = withholdsVote(b)
      })
      expect(withholds).toBe(true)
    })
  ))

test("a leader that has proposed an admin command since its request does not hibernate", () =>
  runTest(
    Effect.gen(function* () {
      const { a, held, hold } = yield* startThreeStores({ config: { hibernateAfterTicks: 20 } })
      hold(({ extraMsg }) => extraMsg?.type === raft_serverpb.ExtraMessageType.MsgHibernateResponse)
      yield* a.until("both followers have agreed", () => held.length === 2)
      hold(({ toPeer }) => toPeer?.storeId === a.storeId)
      const region = a.region("k")
      const header = { regionId: region.id, epoch: epochOf(region), term: 0, deadlineMs: 0 }
      a.router.admin({ header, command: { type: "split", splitKeys: [bytes("m")] } }, () => {})
      while (peerOn(a).proposals.isEmpty) yield* Effect.yieldNow
      a.router.onRaftMessages(held.slice(0, 2))
      while (!a.state.mailbox.isEmpty) yield* Effect.yieldNow
      expect(peerOn(a).hibernating).toBe(false)
    })
  ))
