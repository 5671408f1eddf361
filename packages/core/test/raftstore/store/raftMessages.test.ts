/** Raft messages that reach a store for no peer, for another store, or for a peer that was removed. */
import { expect, test } from "bun:test"
import { EngineError } from "@reefkv/engine"
import { eraftpb, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { parseRegionKey, readRegionState } from "../../../src/raftstore/disk/records.ts"
import { asker, tombstoneFor, vote } from "../support/messages.ts"
import { type OneStore, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"

const { MsgAppendResponse, MsgRequestPreVote, MsgRequestPreVoteResponse, MsgRequestVote, MsgRequestVoteResponse } =
  eraftpb.MessageType

test("a raft message for another store, or without sender, receiver, epoch or content, is dropped and counted", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      // A new peer may not cover the range of another one.
      store.router.onRaftMessages([tombstoneFor(store.region("k"))])
      yield* store.until("the store is empty", () => store.router.regions().length === 0)
      const here = metapb.Peer.create({ id: 901, storeId: store.storeId })
      const good = vote(77, here, 9)
      store.router.onRaftMessages([
        vote(77, { ...here, storeId: store.storeId + 1 }, 9),
        { ...good, fromPeer: undefined },
        { ...good, toPeer: undefined },
        { ...good, regionEpoch: undefined },
        { ...good, message: undefined }
      ])
      yield* store.forMs(20)
      expect(store.router.counters().get("raftMessagesDropped")).toBe(5)
      expect(store.router.region(77)).toBeUndefined()
      // The message itself is valid: it creates the peer.
      store.router.onRaftMessages([good])
      yield* store.forMs(20)
      expect(store.router.region(77)).toBeDefined()
    })
  ))

test("a peer destroyed twice is destroyed once, and a tombstone message for another peer or of an old epoch destroys none", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const region = store.region("k")
      const end = tombstoneFor(region)
      store.router.onRaftMessages([
        { ...end, regionEpoch: { confVer: 1, version: 1 } },
        { ...end, toPeer: { ...end.toPeer!, id: end.toPeer!.id + 1 } }
      ])
      yield* store.forMs(20)
      expect(store.router.region(region.id)).toBeDefined()
      store.router.onRaftMessages([end, end])
      store.router.onRaftMessages([end])
      yield* store.forMs(20)
      expect(store.router.region(region.id)).toBeUndefined()
      expect(store.events.filter(({ type }) => type === "RegionDestroyed")).toHaveLength(1)
    })
  ))

test("a vote request to a removed peer is rejected with the position of the conf change that removed it (decision 9)", () =>
  runTest(
    Effect.gen(function* () {
      let unreadable = false
      const store: OneStore = yield* startOneStore({
        engine: (engine) => ({
          ...engine,
          latest: {
            getMany: (cf, keys) => engine.latest.getMany(cf, keys),
            scan: (cf, options, visit) => engine.latest.scan(cf, options, visit),
            get: (cf, key) => {
              if (unreadable && parseRegionKey(key)?.tail === "removal") {
                throw new EngineError({ reason: "corrupt", message: "a wrong checksum", cf, key })
              }
              return engine.latest.get(cf, key)
            }
          }
        })
      })
      const region = store.region("k")
      const removed = region.peers[0]!
      const removal = eraftpb.Message.create({ commit: 17, priority: 6 })
      store.router.onRaftMessages([{ ...tombstoneFor(region), message: removal }])
      yield* store.until("the peer is removed", () => store.router.region(region.id) === undefined)
      expect(readRegionState(store.engine.latest, region.id)).toMatchObject({
        kind: "Tombstone",
        removedPeerId: removed.id
      })
      const answersTo = (term: number, msgType: eraftpb.MessageType = MsgRequestVote, id = removed.id) =>
        Effect.gen(function* () {
          const before = store.sent.length
          store.router.onRaftMessages([vote(region.id, { ...removed, id }, term, msgType)])
          yield* store.forMs(50)
          return store.sent.slice(before).flatMap(({ message }) => message ?? [])
        })
      const refusal = { to: asker.id, from: removed.id, reject: true, commit: 17, priority: 6 }
      expect(yield* answersTo(9)).toMatchObject([{ ...refusal, msgType: MsgRequestVoteResponse, term: 9 }])
      // A pre-vote request carries the sender's term plus one.
      expect(yield* answersTo(9, MsgRequestPreVote)).toMatchObject([
        { ...refusal, msgType: MsgRequestPreVoteResponse, term: 8 }
      ])
      expect(yield* answersTo(0)).toEqual([])
      expect(yield* answersTo(9, MsgRequestVote, removed.id - 1)).toEqual([])
      expect(yield* answersTo(9, MsgAppendResponse)).toEqual([])
      // A record that cannot be read is not sent, and the store goes on.
      unreadable = true
      expect(yield* answersTo(9)).toEqual([])
      unreadable = false
      expect(yield* answersTo(9)).toHaveLength(1)
    })
  ))
