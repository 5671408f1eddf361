/** A sender that scans or verifies its rows slowly keeps the stream moving. One that makes no progress is still timed out. */
import { expect, test } from "bun:test"
import { EngineError, type EngineService, type VerifiedStep, WriteBatch } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { raft_serverpb } from "@reefkv/wire"
import { Clock, Effect, Fiber, Stream } from "effect"
import { TestClock } from "effect/testing"
import { defaultStoreConfig } from "../../../src/raftstore/contract/StoreConfig.ts"
import { TransportError, type TransportService } from "../../../src/raftstore/contract/Transport.ts"
import { initialApplyState, putApplyState, putRegionState } from "../../../src/raftstore/disk/records.ts"
import { applySnapshot } from "../../../src/raftstore/workers/snapshot/applySnapshot.ts"
import { snapshotSender } from "../../../src/raftstore/workers/snapshot/send.ts"
import { receiveSnapshot } from "../../../src/raftstore/workers/snapshot/stage.ts"
import { Transfer } from "../../../src/raftstore/workers/snapshot/Transfer.ts"
import { runTest } from "../support/run.ts"
import { headOf } from "../support/snapshots.ts"
import { bytes, regionOf, text } from "../support/values.ts"

const region = regionOf(7, "b", "y", [1, 2])
const finished: VerifiedStep = { next: undefined, found: [] }

/** The check of the rows has 300 steps, and then `lastStep`. */
const send = Effect.fnUntraced(function* (stepMs: number, lastStep: Effect.Effect<VerifiedStep>, sliceMs = 0) {
  const clock = yield* Clock.Clock
  let scanMs = 0
  const nowMs = () => clock.currentTimeMillisUnsafe() + scanMs
  const [source, target] = [makeMemoryEngine(), makeMemoryEngine()]
  const batch = new WriteBatch()
  putRegionState(batch, { kind: "Normal", region, removedPeerId: 0 })
  putApplyState(batch, region.id, initialApplyState)
  for (let i = 0; i < 10; i++) batch.put("default", bytes(`k${i}`), bytes("value"))
  yield* source.write(batch, { sync: false })
  let steps = 0
  const engine: EngineService = {
    ...source,
    snapshot: Effect.map(source.snapshot, (view) => {
      const scan: typeof view.scan = (...args) => {
        scanMs += sliceMs
        return view.scan(...args)
      }
      return Object.assign(Object.create(view), { scan })
    }),
    digests: {
      verify: (cf) => {
        if (cf !== "default") return Effect.succeed(finished)
        return steps++ < 300
          ? Effect.as(Effect.sleep(stepMs), { next: bytes(`c${1000 + steps}`), found: [] })
          : lastStep
      },
      mismatches: () => [],
      setBoundaries: () => {}
    }
  }
  const arrivalsMs: Array<number> = []
  const sendSnapshot: TransportService["sendSnapshot"] = (_, head, chunks) => {
    const timed = Stream.tap(chunks, () => Effect.sync(() => arrivalsMs.push(nowMs())))
    return receiveSnapshot(target, head, headOf(region), timed).pipe(
      Effect.flatMap((staged) => Effect.asVoid(applySnapshot(target, staged, { alsoClear: [] }))),
      Effect.mapError((error) => new TransportError({ reason: "rejected", message: JSON.stringify(error) }))
    )
  }
  const config = { ...defaultStoreConfig, scanSliceEntries: 1 }
  const sender = snapshotSender(config, engine, { sendSnapshot } as TransportService)
  const head = () => raft_serverpb.RaftMessage.create({ regionId: region.id })
  const task = { regionId: region.id, toStoreId: 2, head, wasCleared: () => false, transfer: new Transfer(5, nowMs) }
  const sending = yield* Effect.forkChild(
    Effect.match(sender(task), { onSuccess: () => "sent", onFailure: ({ message }) => message })
  )
  while (sending.pollUnsafe() === undefined) yield* TestClock.adjust(stepMs === 0 ? 0 : 100)
  return {
    outcome: yield* Fiber.join(sending),
    value: text(target.latest.get("default", bytes("k9"))),
    chunks: arrivalsMs.length,
    silentMsMax: Math.max(...arrivalsMs.map((ms, i) => ms - (arrivalsMs[i - 1] ?? 0)))
  }
})

test("a snapshot arrives although its check takes longer than the timeout", async () => {
  const result = await runTest(send(500, Effect.succeed(finished)))
  expect(result).toMatchObject({ outcome: "sent", value: "value" })
  expect(result.silentMsMax).toBeLessThan(3_000)
})

test("a slow scan sends chunks that are not full", async () => {
  const result = await runTest(send(0, Effect.succeed(finished), 20_000))
  expect(result).toMatchObject({ outcome: "sent", value: "value", silentMsMax: 20_000 })
})

test("a fast sender adds no chunk", async () => {
  expect(await runTest(send(0, Effect.succeed(finished)))).toMatchObject({ outcome: "sent", chunks: 2 })
})

test("a snapshot whose check hangs is abandoned", async () => {
  const { outcome, value } = await runTest(send(100, Effect.never))
  expect([outcome, value]).toEqual(["no bytes were transferred for 120 s (raftstore.snapshot-timeout)", undefined])
})

test("a mismatch at the end of a slow check fails the snapshot", async () => {
  const range = { start: bytes("k"), end: bytes("l") }
  const found = [new EngineError({ reason: "corrupt", message: "rows differ", cf: "default", range })]
  const { outcome, value } = await runTest(send(100, Effect.succeed({ next: undefined, found })))
  expect([outcome, value]).toEqual(["rows differ", undefined])
})
