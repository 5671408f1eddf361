/** `db.flushBackup()` under TiKV's PD. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { answerFlushes } from "@reefkv/backup"
import { requestFlush } from "@reefkv/backup/reports"
import { awaitCondition, makeWorkplace } from "@reefkv/node/testing"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { recordsBy } from "../../../packages/backup/src/endpoint/BackupRecords.ts"
import { startTikv } from "../../../packages/client/test/tikv/startTikv.ts"
import { startAt } from "../../../packages/ctl/test/support/runCtl.ts"
import { connect, open } from "../../../packages/reefkv/src/index.ts"

test("flushBackup makes `ctl backup --follow` send its commits before the interval ends", async () => {
  await using workplace = makeWorkplace()
  await using tikv = await startTikv()
  tikv.hooks.resolveEvery(10)
  await using db = await connect(tikv.address)
  expect(await db.flushBackup().catch(String)).toContain("run `ctl backup --follow`")
  const archive = join(workplace.directory, "archive")
  await using _ = {
    [Symbol.asyncDispose]: startAt(tikv.address, "backup", archive, "--follow", "--interval", "1h").stop
  }
  await awaitCondition("the backup follows", async () => (await db.backupStatus())?.state === "following" || undefined)
  // The first commit is sent at once.
  for (const amount of [1n, 2n]) {
    await db.add("visits", amount)
    await db.flushBackup()
  }
  await using copy = await open()
  await copy.restore(archive)
  expect(await copy.total("visits")).toBe(3n)
}, 60_000)

test("only a successful flush of the same keyspace, begun after the request, answers it", async () => {
  const stored = new Map()
  const records = recordsBy(({ listPrefixes, put, remove }) => {
    for (const record of put) stored.set(record.name, record)
    for (const name of remove) stored.delete(name)
    return Effect.succeed([...stored.values()].filter(({ name }) => listPrefixes.some((one) => name.startsWith(one))))
  })
  let timestamp = 0n
  const pd = { timestamp: () => Effect.sync(() => ++timestamp) }
  const reports = { records, all: Effect.succeed([{ problem: "the bucket is full" }]) }
  const request = Effect.forkChild(requestFlush(pd, reports), { startImmediately: true })
  await Effect.gen(function* () {
    const early = yield* request
    const late = []
    yield* answerFlushes(
      records,
      Effect.map(request, (fiber) => void late.push(fiber)),
      "DEFAULT"
    )
    yield* answerFlushes(records, Effect.undefined, "other")
    yield* answerFlushes(records, Effect.succeed("the bucket is full"))
    yield* TestClock.adjust(8_000)
    yield* Fiber.join(early)
    const { message, reason } = yield* Effect.flip(Fiber.join(late[0]))
    expect([reason, stored.size]).toEqual(["refused", 0])
    expect(message).toEndWith("within 8 s: the bucket is full")
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
})
