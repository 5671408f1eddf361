/** Whether a peer answers a read from its rows, on every read path. */
import { describe, expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { epochOf, eraftpb, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { putTombstone } from "../../../src/raftstore/disk/tombstone.ts"
import { encodeHardState } from "../../../src/raftstore/state/PeerStorage.ts"
import { RangeChanges } from "../../../src/raftstore/state/RangeChanges.ts"
import { tombstoneFor, vote } from "../support/messages.ts"
import { put, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { peerOn, startThreeStores } from "../support/threeStores.ts"
import { bytes, text } from "../support/values.ts"

const { MsgHeartbeat, MsgHeartbeatResponse } = eraftpb.MessageType

const headerOf = (region) => ({ regionId: region.id, epoch: epochOf(region), term: 0, deadlineMs: 0 })
const valueIn = (done) => (done._tag === "Readable" ? text(done.view.get("default", bytes("k"))) : done._tag)
/** Starts a read of the key k. Its result is added to the returned list. */
const read = (router, region, kind = {}) => {
  const results = []
  const request = { header: headerOf(region), keys: [bytes("k")], replicaRead: false, ...kind }
  router.read(request, (done) => results.push(valueIn(done)))
  return results
}
const local = { replicaRead: true, isLocal: true }

/** Engine options that call `hook.run` when a synced batch is visible, before its write returns. */
const duringSync = (hook) => ({
  engine: (engine) =>
    Object.create(engine, {
      write: {
        value: (batch, options) =>
          Effect.tap(engine.write(batch, options), () => Effect.sync(() => options.sync && hook.run?.(engine)))
      }
    })
})

describe("while the batch that deletes a peer's rows is being synced", () => {
  test("no path reads the removed peer", () =>
    runTest(
      Effect.gen(function* () {
        const hook = {}
        const store = yield* startOneStore(duringSync(hook))
        const { router } = store
        const region = store.region("k")
        yield* store.write("k")
        let seen: unknown
        hook.run = () => {
          seen ??= [router.readNow(bytes("k")), read(router, region), read(router, region, local)]
        }
        router.onRaftMessages([tombstoneFor(region)])
        yield* store.until("the reads are answered", () => seen?.[1].length > 0)
        expect(seen).toEqual([undefined, ["RegionNotFound"], ["RegionNotFound"]])
      })
    ))

  test("no path reads the part of a split that no peer of the store takes over", () =>
    runTest(
      Effect.gen(function* () {
        const hook = {}
        const { a, b, hold, release } = yield* startThreeStores(duringSync(hook))
        yield* a.write("k")
        yield* a.forMs(50)
        const region = b.region("k")
        hold(({ toPeer }) => toPeer.storeId === b.storeId)
        const [child] = (yield* a.admin("k", { type: "split", splitKeys: [bytes("m")] })).regions
        // As if a peer of the new region had already come and gone on B.
        const batch = new WriteBatch()
        putTombstone(batch, { region: child, removedPeerId: 800 })
        yield* b.engine.write(batch, { sync: false })
        let seen: unknown
        hook.run = (engine) => {
          if (engine.latest.get("default", bytes("k")) === undefined) seen ??= read(b.router, region, local)
        }
        release()
        yield* b.until("the read is answered", () => seen?.length > 0)
        expect(seen).toEqual(["EpochNotMatch"])
        expect(peerOn(b, "z").life.state).toBe("running")
      })
    ))
})

test("a committed range change counts until it is applied, whatever was proposed after it", () => {
  const changes = RangeChanges.none.with(10, 5).with(12, 5).with(14, 5)
  const counts = (applied: number, commit: number) => changes.hasUnapplied(applied, commit)
  expect([counts(5, 9), counts(5, 10), counts(10, 11), counts(10, 12), counts(14, 20)]).toEqual([
    false,
    true,
    false,
    true,
    false
  ])
})

test("with a lease of 0, a leader answers no read without a quorum", () =>
  runTest(
    Effect.gen(function* () {
      const { a, hold, release } = yield* startThreeStores({ config: { leaseMs: 0 } })
      yield* a.write("k")
      expect(a.router.readNow(bytes("k"))).toBeUndefined()
      hold(({ message }) => message?.msgType === MsgHeartbeatResponse)
      const results = read(a.router, a.region("k"))
      yield* a.forMs(20)
      expect(results).toEqual([])
      release()
      yield* a.until("the read is answered", () => results.length > 0)
      expect(results).toEqual(["v"])
    })
  ))

test("a write does not overtake one that was held during a failed transfer", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      const header = { ...headerOf(store.region("k")), deadlineMs: store.nowMs() + 1_000 }
      // As when the transfer has just timed out.
      peerOn(store).held = [{ type: "write", request: { header, commands: [put("k", "first")] }, answer: () => {} }]
      expect(yield* store.write("k", "second")).toBe("Written")
      yield* store.forMs(50)
      expect(read(store.router, store.region("k"))).toEqual(["second"])
    })
  ))

describe("an uninitialised peer keeps its promise", () => {
  test("it answers its first heartbeat only when its term is stored", () =>
    runTest(
      Effect.gen(function* () {
        const isStored = []
        const send = (_to, messages) => {
          for (const { message } of messages) {
            if (message?.msgType === MsgHeartbeatResponse) isStored.push(store.raftLog.group(700) !== undefined)
          }
        }
        const store = yield* startOneStore({ transport: { send, sendSnapshot: () => Effect.void } })
        store.router.onRaftMessages([tombstoneFor(store.region("k"))])
        yield* store.until("the store has no region", () => store.state.peers.size === 0)
        const heartbeat = vote(700, metapb.Peer.create({ id: 701, storeId: store.storeId }), 6, MsgHeartbeat)
        // The first message only creates the peer.
        store.router.onRaftMessages([heartbeat, heartbeat])
        yield* store.until("it has answered", () => isStored.length > 0)
        expect(isStored).not.toContain(false)
      })
    ))

  test("the split's new peer gives no vote at once if only the log of such a peer is left", () =>
    runTest(
      Effect.gen(function* () {
        const { a, b, hold, held } = yield* startThreeStores()
        hold(({ toPeer }) => toPeer.storeId === b.storeId)
        const parentId = a.region("k").id
        const [child] = (yield* a.admin("k", { type: "split", splitKeys: [bytes("m")] })).regions
        // A restart does not create an uninitialised peer again.
        const state = encodeHardState({ term: 6, vote: 0, commit: 0 })
        yield* b.raftLog.append([{ groupId: child.id, entries: [], state }])
        b.router.onRaftMessages(held.splice(0).filter(({ regionId }) => regionId === parentId))
        yield* b.until("B has applied the split", () => b.state.peers.has(child.id))
        expect(peerOn(b).raft.promises.withholdsVote).toBe(true)
      })
    ))
})
