/**
 * An embedded database whose check of digests was interrupted, and whose region is halted until it is readable. The
 * rules of sample.ts hold here too. The first release that can write it is 906a403c.
 */
import { join } from "node:path"
import { writeRaw } from "./sample.ts"

export const checkedFamilies = ["default", "lock", "write"]
export const savedPosition = ["lock", Uint8Array.of(0x78, 0x61)] as const

/** `load` imports a file of the release's folder `packages`. */
export const writeChecked = async (open, load, Effect, directory: string) => {
  const kv = await open(directory)
  await writeRaw(kv)
  const [region] = await Effect.runPromise(kv.client.regions())
  await kv.close()
  const [{ makeSqliteStore }, { WriteBatch }, { resumedCheck }, { putDamage }, { formatDamage }] = await Promise.all(
    [
      "engine-sqlite/src/index.ts",
      "engine/src/index.ts",
      "engine/src/resumedCheck.ts",
      "core/src/raftstore/disk/records.ts",
      "core/src/raftstore/disk/damageRecord.ts"
    ].map((path) => load(path))
  )
  const checkUntilPosition = (family: string, { beforePause, onStep }) => {
    const isLast = family === savedPosition[0]
    onStep({ found: [], next: isLast ? savedPosition[1] : undefined })
    return isLast ? Effect.andThen(beforePause, Effect.fail("stopped")) : Effect.void
  }
  await Effect.gen(function* () {
    const { engine } = yield* makeSqliteStore({ directory: join(directory, "store") })
    const check = yield* resumedCheck(engine, checkedFamilies)
    yield* Effect.flip(check(checkUntilPosition))
    const batch = new WriteBatch()
    putDamage(batch, region.id, formatDamage({ kind: "halt until readable", message: "a page cannot be read" }))
    yield* engine.write(batch, { sync: true })
  }).pipe(Effect.scoped, Effect.runPromise)
}
