/** An S3 server that never answers, on virtual time. outages.system.test.ts has the same with real programs. */
import { expect, test } from "bun:test"
import {
  backUp,
  openContinuous,
  openLocation,
  restoreDirectoryIfEmpty,
  restoreIfEmpty,
  tellingSilence
} from "@reefkv/backup"
import { Clock, Effect } from "effect"
import { makePrograms } from "../backup/programs.ts"
import { virtualStore } from "../virtualStore.ts"
import { openStore } from "../writerWorld.ts"
import { silentServer } from "./silentServer.ts"

const folder = "s3://bucket/shop"
const ifEmpty = (restore) => (access, tell, directory) =>
  Effect.flatMap(openLocation(folder, access), (archive) =>
    restore(archive, { onProgress: ({ note }) => tell(note) }, directory)
  )

test.each([
  [
    "the restore of a new directory",
    ifEmpty((archive, options, path) => restoreDirectoryIfEmpty(path, archive, options))
  ],
  [
    "the restore of a new store",
    ifEmpty((archive, options) =>
      Effect.flatMap(openStore(), ({ endpoint }) => restoreIfEmpty(endpoint, archive, options))
    )
  ],
  ["a restore or a verification", (access, tell) => tellingSilence(openContinuous(folder, access), tell)],
  ["a manual backup", (access, tell) => tellingSilence(backUp(Effect.never, { folder, access }), tell)]
])("%s names a silent server after five seconds, and fails after a minute", async (_, call) => {
  using server = await silentServer()
  await using files = makePrograms()
  await using time = await virtualStore()
  await time.store.close()
  const story = Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const startMs = clock.currentTimeMillisUnsafe()
    const seconds = () => Math.floor((clock.currentTimeMillisUnsafe() - startMs) / 1_000)
    const told = []
    const tell = (message) => told.push([seconds(), message])
    const error = yield* Effect.flip(call({ s3: server.s3 }, tell, files.at("db")))
    expect(error).toMatchObject({ reason: "unavailable", message: expect.stringContaining("it sent nothing") })
    expect(seconds()).toBeWithin(60, 65)
    expect(told[0]).toEqual([5, expect.stringContaining(`${server.s3.endpoint} has sent nothing`)])
    expect(told).toHaveLength(4)
  })
  await time.run(Effect.scoped(story))
})
