/** A guest of a directory asks the writer of its owner for a flush. */
import { expect, test } from "bun:test"
import { mkdirSync } from "node:fs"
import { keepDirectoryBackup } from "@reefkv/backup"
import { Effect } from "effect"
import { dayMs, inWorld, keysAt } from "../writerWorld.ts"
import { makePrograms } from "./programs.ts"

test(
  "a guest's close learns from the owner why the changes were not sent",
  inWorld(function* ({ archive, store }) {
    const files = yield* Effect.acquireDisposable(Effect.sync(makePrograms))
    mkdirSync(files.at("scheduler"))
    const failures: Array<unknown> = []
    const keep = keepDirectoryBackup({
      archive,
      connect: Effect.succeed(store.endpoint),
      directory: files.at(),
      embedded: store.embedded,
      handsOver: undefined,
      keepMs: dayMs,
      onFailure: (error) => failures.push(error),
      onNotice: () => {},
      onReport: () => {}
    })
    const [, guest] = [yield* keep, yield* keep]
    expect(yield* guest.finish).toBeUndefined()
    archive.faults.isAway = true
    yield* store.write({ a: "1" })
    expect(yield* guest.finish).toContain("the archive is away")
    archive.faults.isAway = false
    expect(yield* guest.finish).toBeUndefined()
    expect([yield* keysAt(archive), failures]).toEqual([{ a: "1" }, []])
  })
)
