/**
 * A store crashes while it applies the snapshot of a region that has shrunk. The next start applies the snapshot, and
 * deletes the data that is now outside of the region too.
 */
import { expect, test } from "bun:test"
import { EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import type { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { MessageType, makeMessage } from "../../../src/raft/message.ts"
import { toRaftMessage } from "../../../src/raftstore/codec/messageCodec.ts"
import { putApplyState, putRegionState } from "../../../src/raftstore/disk/records.ts"
import { applySnapshot } from "../../../src/raftstore/workers/snapshot/applySnapshot.ts"
import { generateSnapshot } from "../../../src/raftstore/workers/snapshot/generate.ts"
import { readHead, receiveSnapshot, type StagedSnapshot } from "../../../src/raftstore/workers/snapshot/stage.ts"
import { asker } from "../support/messages.ts"
import { localScheduler, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { bytes, text } from "../support/values.ts"

const keysOf = (engine: EngineService): Array<string | undefined> => {
  const keys: Array<string | undefined> = []
  const all = { start: bytes(""), end: bytes(""), limit: 100, keyOnly: true }
  engine.latest.scan("default", all, (key) => void keys.push(text(key)))
  return keys
}

/** Receives a snapshot of `region` with one key, "n". */
const stage = Effect.fnUntraced(function* (engine: EngineService, region: metapb.Region) {
  const source = makeMemoryEngine()
  const batch = new WriteBatch()
  putRegionState(batch, { kind: "Normal", region, removedPeerId: 0 })
  putApplyState(batch, region.id, { appliedIndex: 40, appliedTerm: 8, truncatedIndex: 5, truncatedTerm: 5 })
  yield* source.write(batch.put("default", bytes("n"), bytes("new")), { sync: false })
  const { chunks, snapshot } = yield* generateSnapshot(source, region.id, {
    snapshotChunkBytes: 64,
    scanSliceEntries: 3
  })
  const to = region.peers[0]!
  const head = toRaftMessage(
    { regionId: region.id, from: asker, to, epoch: region.regionEpoch! },
    makeMessage({ type: MessageType.snapshot, to: to.id, from: asker.id, term: 8, snapshot })
  )
  const known = readHead(head)
  if ("_tag" in known) throw new Error(known.reason)
  return yield* receiveSnapshot(engine, head, known, chunks)
})

/** Applies the snapshot, and stops after `writes` writes of the engine. */
const applyInPart = (engine: EngineService, staged: StagedSnapshot, writes: number): Effect.Effect<unknown> => {
  let left = writes
  const crashing: EngineService = {
    ...engine,
    latest: engine.latest,
    write: (batch, options) =>
      left-- > 0 ? engine.write(batch, options) : Effect.fail(new EngineError({ reason: "io", message: "crash" }))
  }
  return Effect.exit(applySnapshot(crashing, staged, { alsoClear: [{ start: bytes(""), end: bytes("") }] }))
}

test("data outside of the snapshot's range is deleted after a crash that interrupted its deletion", () =>
  runTest(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const cluster = yield* localScheduler
      const first = yield* startOneStore({ disk, cluster })
      for (const key of ["a", "m", "z"]) expect(yield* first.write(key)).toBe("Written")
      const whole = first.region("a")
      yield* first.stop

      const region = { ...whole, startKey: bytes("m"), regionEpoch: { confVer: 1, version: 2 } }
      const engine = makeMemoryEngine({ disk })
      yield* applyInPart(engine, yield* stage(engine, region), 1)
      expect(keysOf(engine)).toEqual(["a", "m", "z"])

      const second = yield* startOneStore({ disk, cluster })
      expect(text(second.region("n").startKey)).toBe("m")
      yield* second.until("the worker is done", () => second.router.pending().get("garbageRanges") === 0)
      expect(keysOf(second.engine)).toEqual(["n"])
    })
  ))
