/** How long a guest of a directory waits for the flush of its owner. */
import { expect, test } from "bun:test"
import { mkdirSync } from "node:fs"
import { keepDirectoryBackup } from "@reefkv/backup"
import { Duration, Effect } from "effect"
import { OverlapProbe } from "../../../packages/backup/src/archive/s3/OverlapProbe.ts"
import { dayMs, inWorld, keysAt } from "../writerWorld.ts"
import { makePrograms } from "./programs.ts"

test(
  "a guest waits longer for an owner that has checked the server, but not for a silent one",
  inWorld(function* ({ archive, store }) {
    const files = yield* Effect.acquireDisposable(Effect.sync(makePrograms))
    mkdirSync(files.at("scheduler"))
    const send = ({ body }) => (body?.length > 1_000 ? Effect.never : Effect.undefined)
    const overlapCheck = new OverlapProbe({ settings: {}, send })
    overlapCheck.checkExisting = Effect.void
    const slowStart = yield* Effect.cached(Effect.sleep(6_000))
    const create = (name, content) =>
      Effect.andThen(name.startsWith("log/") ? slowStart : Effect.void, archive.create(name, content))
    yield* store.write({ a: "1" })
    const keep = keepDirectoryBackup({
      archive: { ...archive, create, overlapCheck },
      connect: Effect.succeed(store.endpoint),
      directory: files.at(),
      embedded: store.embedded,
      handsOver: undefined,
      keepMs: dayMs,
      onFailure: (error) => expect(error).toBeUndefined(),
      onNotice: () => {},
      onReport: () => {}
    })
    const [, guest] = [yield* keep, yield* keep]
    expect(yield* guest.flush).toBeUndefined()
    expect(yield* keysAt(archive)).toEqual({ a: "1" })

    store.embedded.backupSlot().answer = () => Effect.never
    const [time, why] = yield* Effect.timed(guest.flush)
    expect(why).toContain("timed out waiting for the owner")
    expect(Duration.toMillis(time)).toBeWithin(8_000, 9_000)
  })
)
