/** How a store answers requests for other regions, peers and epochs, and splits at invalid keys. */
import { describe, expect, test } from "bun:test"
import { appendTimestamp, encodeMemcomparable, epochOf, eraftpb, metapb, raft_cmdpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { AdminRequest, RequestHeader } from "../../../src/raftstore/contract/Router.ts"
import { answerOf, type OneStore, put, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { bytes, text } from "../support/values.ts"

const split = (...keys: ReadonlyArray<string>): AdminRequest["command"] => ({
  type: "split",
  splitKeys: keys.map(bytes)
})

test("rejects an unknown region, another store's peer, another peer id, a missing command and an oversized entry", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore({ config: { raftEntryMaxBytes: 9 * 1024 * 1024 } })
      const region = store.region("k")
      const peer = region.peers[0]!
      expect(yield* store.write("k", "v", { regionId: 999 })).toBe("RegionNotFound")
      expect(yield* store.write("k", "v", { peer: { ...peer, storeId: 99 } })).toBe("StoreNotMatch")
      expect(yield* store.write("k", "v", { peer: { ...peer, id: peer.id + 50 } })).toBe("MismatchPeerId")
      const header = { regionId: region.id, epoch: epochOf(region), peer, term: 0, deadlineMs: 0 }
      const ask = (commands: ReadonlyArray<ReturnType<typeof put>>) =>
        Effect.map(answerOf(store.router.writeEffect({ header, commands })), ({ _tag }) => _tag)
      expect(yield* ask([])).toBe("Refused")
      const mib = "x".repeat(1024 * 1024)
      expect(yield* ask(Array.from({ length: 10 }, (_, i) => put(`k${i}`, mib)))).toBe("RaftEntryTooLarge")
      expect(yield* ask([put("k", mib)])).toBe("Written")
    })
  ))

/** Which counter of the epoch each command depends on; any difference is refused, older or newer. */
describe("CheckRegionEpoch", () => {
  type Ask = (store: OneStore, header: Partial<RequestHeader>) => Effect.Effect<string>
  const read =
    (replicaRead: boolean): Ask =>
    ({ router, region }, part) => {
      const header = { regionId: region("k").id, epoch: epochOf(region("k")), peer: undefined, term: 0, deadlineMs: 0 }
      const request = { header: { ...header, ...part }, keys: [bytes("k")], replicaRead }
      return Effect.map(answerOf(router.readEffect(request, (done) => done)), ({ _tag }) => _tag)
    }
  const admin =
    (command: (region: metapb.Region) => AdminRequest["command"]): Ask =>
    (store, header) =>
      Effect.map(store.admin("k", command(store.region("k")), header), ({ _tag }) => _tag)
  const learner = raft_cmdpb.ChangePeerRequest.create({
    changeType: eraftpb.ConfChangeType.AddLearnerNode,
    peer: metapb.Peer.create({ id: 900, storeId: 90, role: metapb.PeerRole.Learner })
  })
  const rows: ReadonlyArray<readonly [name: string, version: boolean, confVer: boolean, ask: Ask]> = [
    ["a write", true, false, (store, header) => store.write("k", "v", header)],
    ["a read", true, false, read(false)],
    ["a read from a replica", true, false, read(true)],
    ["a split", true, true, admin(() => split("m"))],
    ["a membership change", false, true, admin(() => ({ type: "changePeers", changes: [learner] }))],
    ["a leader transfer", true, true, admin(({ peers }) => ({ type: "transferLeader", peer: peers[0]! }))],
    ["a log compaction", false, false, admin(() => ({ type: "compactLog", index: 6 }))]
  ]
  for (const [name, needsVersion, needsConfVer, ask] of rows) {
    test(`CheckRegionEpoch: ${name}`, () =>
      runTest(
        Effect.gen(function* () {
          const store = yield* startOneStore()
          expect(yield* store.write("k")).toBe("Written")
          const { version, confVer } = epochOf(store.region("k"))
          for (const by of [-1, 1]) {
            if (needsVersion)
              expect(yield* ask(store, { epoch: { version: version + by, confVer } })).toBe("EpochNotMatch")
            if (needsConfVer)
              expect(yield* ask(store, { epoch: { version, confVer: confVer + by } })).toBe("EpochNotMatch")
          }
          const accepted = { version: needsVersion ? version : 99, confVer: needsConfVer ? confVer : 99 }
          expect(["Written", "Readable", "AdminDone"]).toContain(yield* ask(store, { epoch: accepted }))
        })
      ))
  }
})

describe("split keys", () => {
  test("a key at the region's start or outside, keys out of order, no key, and too many are refused", () =>
    runTest(
      Effect.gen(function* () {
        const store = yield* startOneStore()
        const old = epochOf(store.region("z"))
        expect((yield* store.admin("z", split("m")))._tag).toBe("AdminDone")
        const refusals: ReadonlyArray<readonly [ReadonlyArray<string>, "Refused" | "KeyNotInRegion"]> = [
          [["m"], "Refused"],
          [["c"], "KeyNotInRegion"],
          [["t", "t"], "Refused"],
          [["t", "p"], "Refused"],
          [[], "Refused"],
          [Array.from({ length: 2_049 }, (_, i) => `z${String(i).padStart(5, "0")}`), "Refused"]
        ]
        for (const [keys, tag] of refusals) expect((yield* store.admin("z", split(...keys)))._tag).toBe(tag)
        expect((yield* store.admin("z", split("t"), { epoch: old }))._tag).toBe("EpochNotMatch")
        expect(store.router.regions()).toHaveLength(2)
      })
    ))

  test("a caller's split is done at all of its keys, also at more than the split check's own limit", () =>
    runTest(
      Effect.gen(function* () {
        const store = yield* startOneStore({ config: { batchSplitLimit: 2 } })
        const done = yield* store.admin("a", split("c", "f", "k", "p"))
        const ends = done._tag === "AdminDone" ? done.regions.map(({ endKey }) => text(endKey)) : done
        expect(ends).toEqual(["c", "f", "k", "p", ""])
      })
    ))

  test("a split at the key of a version cuts at its user key", () =>
    runTest(
      Effect.gen(function* () {
        const store = yield* startOneStore()
        const userKey = encodeMemcomparable(bytes("user key"))
        const done = yield* store.admin("a", { type: "split", splitKeys: [appendTimestamp(userKey, 7n)] })
        expect(done._tag === "AdminDone" ? done.regions.map(({ startKey }) => startKey) : done).toEqual([
          bytes(""),
          userKey
        ])
      })
    ))
})
