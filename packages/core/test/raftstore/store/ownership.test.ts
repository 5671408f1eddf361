/** Only the store's loop changes the store's state. Callers of the router leave a message, which the loop takes later. */
import { expect, test } from "bun:test"
import { inspect } from "node:util"
import { epochOf, eraftpb, metapb, raft_cmdpb, raft_serverpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { RouterService } from "../../../src/raftstore/contract/Router.ts"
import type { StoreState } from "../../../src/raftstore/state/StoreState.ts"
import { put, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { bytes } from "../support/values.ts"

/** Left out of the comparison: fields that any fiber may change, the services, and the loop's fiber. */
const left = { mailbox: 0, openWrites: 0, counters: 0, attached: 0, clock: 0, loop: 0 }
const whole = { depth: Number.POSITIVE_INFINITY, maxArrayLength: null, maxStringLength: null }
const textOf = (store: StoreState): string =>
  inspect({ ...store, ...left, gathering: { ...store.gathering, openWrites: 0 } }, whole)

test("no call of the router changes the state of the store before its loop runs", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const { router, state } = store
      const learner = metapb.Peer.create({ id: 900, storeId: 90, role: metapb.PeerRole.Learner })
      const changes = [
        raft_cmdpb.ChangePeerRequest.create({ changeType: eraftpb.ConfChangeType.AddLearnerNode, peer: learner })
      ]
      yield* store.admin("k", { type: "changePeers", changes })
      const region = store.region("k")
      const leader = region.peers[0]!
      const { lastIndex, term } = router.region(region.id)!
      const reply = raft_serverpb.RaftMessage.create({
        regionId: region.id,
        regionEpoch: region.regionEpoch,
        fromPeer: learner,
        toPeer: leader,
        message: eraftpb.Message.create({
          msgType: eraftpb.MessageType.MsgAppendResponse,
          from: learner.id,
          to: leader.id,
          term,
          index: lastIndex
        })
      })
      router.onRaftMessages([reply])
      const progress = () => state.peers.get(region.id)?.raft.status().progress.get(learner.id)
      yield* store.until("the learner has the log", () => progress()?.match === lastIndex)

      const header = { regionId: region.id, epoch: epochOf(region), peer: leader, term: 0, deadlineMs: 0 }
      const answer = () => {}
      const calls: ReadonlyArray<readonly [name: keyof RouterService, call: () => void]> = [
        ["write", () => router.write({ header, commands: [put("k")] }, answer)],
        ["read", () => router.read({ header, keys: [bytes("k")], replicaRead: false }, answer)],
        ["read", () => router.read({ header, keys: [bytes("k")], replicaRead: true }, answer)],
        ["admin", () => router.admin({ header, command: { type: "split", splitKeys: [bytes("m")] } }, answer)],
        ["onRaftMessages", () => router.onRaftMessages([reply])],
        ["onUnreachable", () => router.onUnreachable(learner.storeId)]
      ]
      const before = textOf(state)
      expect(before).toContain("match:")
      for (const [name, call] of calls) {
        call()
        expect([name, textOf(state) === before]).toEqual([name, true])
      }
      yield* store.until("the loop has taken the messages", () => state.mailbox.isEmpty)
      expect(textOf(state)).not.toBe(before)
    })
  ))

test("regions are added, changed and removed by the loop only", () =>
  runTest(
    Effect.gen(function* () {
      const { region, state } = yield* startOneStore()
      const { id } = region("k")
      const peer = state.peers.get(id)!
      const { regions } = state
      for (const change of [
        () => regions.add(peer, "message"),
        () => regions.change(peer, { ...peer.region, endKey: bytes("m") }),
        () => regions.split(peer, peer.region, []),
        () => regions.remove(peer, "removed")
      ]) {
        expect(change).toThrow("changed outside its loop")
      }
      expect([...state.peers.keys()]).toEqual([id])
      expect(region("z").id).toBe(id)
    })
  ))
