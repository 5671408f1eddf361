/** A flush on the calling thread uses the connection of `latest`, so no caller may run during its transaction. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { bytes, everything, runScoped } from "@reefkv/engine/testing"
import { Effect, Fiber } from "effect"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"
import { watchThreads } from "../threads.ts"

const put = (n: number) => new WriteBatch().put("default", bytes(n), new Uint8Array(200))

test("a write that has waited for a flush without a thread can read at once", () =>
  runScoped(
    Effect.gen(function* () {
      const options = { tableBytes: 1_000, checkpointWorker: false, blockingSyncs: false }
      const engine = yield* makeSqliteEngine({ directory: yield* newPath, ...options })
      for (let n = 0; n < 20; n++) {
        yield* engine.write(put(n), { sync: false })
        expect(engine.latest.get("default", bytes(n, 1))).toBeUndefined()
      }
    })
  ))

test("a caller can read at once if its request is answered here, because the thread has ended before a flush", async () => {
  using threads = watchThreads()
  await runScoped(
    Effect.gen(function* () {
      const engine = yield* makeSqliteEngine({ directory: yield* newPath, tableBytes: 2_000_000 })
      const large = (n: number) => new WriteBatch().put("default", bytes(n), new Uint8Array(600_000))
      for (const n of [1, 2]) yield* engine.write(large(n), { sync: false })
      const [thread] = threads.unclosed()
      thread!.postMessage = () => undefined
      const read = Effect.map(engine.digests!.verify("default", everything), () =>
        engine.latest.get("default", bytes(9))
      )
      const reading = yield* Effect.forkChild(read, { startImmediately: true })
      const flushing = yield* Effect.forkChild(engine.flush, { startImmediately: true })
      yield* Effect.promise(() => thread!.terminate())
      expect(yield* Fiber.join(reading)).toBeUndefined()
      yield* Fiber.join(flushing)
      expect(engine.latest.get("default", bytes(2))).toHaveLength(600_000)
    })
  )
})
