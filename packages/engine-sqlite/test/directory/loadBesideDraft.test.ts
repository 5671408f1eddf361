import { expect, test } from "bun:test"
import { existsSync, statSync } from "node:fs"
import { WriteBatch } from "@reefkv/engine"
import { bytes, overrideLimits, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { BulkLoad } from "../../src/directory/BulkLoad.ts"
import { spaceLimits } from "../../src/file/fileSpace.ts"
import { shrinkLimits } from "../../src/space/DataReclaimer.ts"
import { copyLimits, draftPath } from "../../src/worker/Draft.ts"
import { dataPath, reclaimAll, withEngine } from "../digestFiles.ts"
import { newPath } from "../temporary.ts"

test("a draft from before a bulk load does not undo the load", async () => {
  using _limits = overrideLimits([
    [shrinkLimits, { vacuumBytesMax: 0, searchedBytesMax: 0 }],
    [spaceLimits, { worthBytes: 0 }],
    [copyLimits, { stepBytes: 2_000 }]
  ])
  await runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const path = dataPath(directory)
      const leaveDraft = function* (engine) {
        const batch = new WriteBatch().put("default", bytes(99), new Uint8Array(500_000))
        for (let n = 2; n < 10; n++) batch.put("default", bytes(n), new Uint8Array(1_000))
        for (const next of [batch, new WriteBatch().delete("default", bytes(99))])
          yield* Effect.andThen(engine.write(next, { sync: false }), engine.flush)
        for (let step = 0; step < 9 && !existsSync(draftPath(path)); step++) yield* engine.reclaim
      }
      yield* withEngine(directory, leaveDraft, { reclaimAtCloseMs: 0 })
      expect(existsSync(draftPath(path))).toBe(true)

      const load = new BulkLoad(directory)
      load.write((families) => {
        families.default.put(bytes(1), bytes(7))
        families.default.delete(bytes(2))
      })
      load.commit()
      load.close({ checkpoint: true })

      const { ino } = statSync(path)
      yield* withEngine(directory, function* (engine) {
        yield* reclaimAll(engine)
        expect(statSync(path).ino).not.toBe(ino)
        expect([1, 2].map((n) => engine.latest.get("default", bytes(n))?.length)).toEqual([1, undefined])
      })
    })
  )
})
