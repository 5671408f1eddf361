import { expect, test } from "bun:test"
import { EngineError } from "@reefkv/engine"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { startSplitCheck } from "../../../src/raftstore/command/split.ts"
import { startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { inLoop, peerOn } from "../support/threeStores.ts"

test("a failed estimate of a region's size is ignored only for corrupt data that no other replica can replace", () =>
  runTest(
    Effect.gen(function* () {
      let failure: EngineError | undefined
      const store = yield* startOneStore({
        engine: (real) => ({
          ...real,
          approximateSize: (range) => {
            if (failure !== undefined) throw failure
            return real.approximateSize(range)
          }
        })
      })
      const alone = store.region("k")
      const replicated = { ...alone, peers: [...alone.peers, metapb.Peer.create({ id: 900, storeId: 90 })] }
      failure = new EngineError({ reason: "corrupt", message: "a bad page" })
      expect(store.state.sizeOf(alone).bytes).toBe(0)
      expect(() => store.state.sizeOf(replicated)).toThrow(EngineError)
      failure = new EngineError({ reason: "io", message: "a failed read" })
      expect(() => store.state.sizeOf(alone)).toThrow(EngineError)
      failure = undefined
    })
  ))

test("an only copy reports the damage that its split check meets, and keeps serving", () =>
  runTest(
    Effect.gen(function* () {
      let isDamaged = false
      const store = yield* startOneStore({
        engine: (real) => ({
          ...real,
          latest: Object.assign(Object.create(real.latest), {
            scan: (cf, ...rest) => {
              if (isDamaged && cf === "default") throw new EngineError({ reason: "corrupt", message: "a bad page" })
              return real.latest.scan(cf, ...rest)
            }
          })
        })
      })
      yield* store.until("no split check runs", () => !peerOn(store).splitCheckPending)
      isDamaged = true
      yield* inLoop(store, () => startSplitCheck(store.state, peerOn(store), "size"))
      yield* store.until("the split check has ended", () => !peerOn(store).splitCheckPending)
      expect(store.events.filter(({ type }) => type === "PeerDamaged")).toMatchObject([{ isServing: true }])
      expect(yield* store.write("k")).toBe("Written")
    })
  ))
