/** The writer's feed scans the stored versions only if they can include a commit that it needs. */
import { expect, spyOn, test } from "bun:test"
import { join } from "node:path"
import { openLoader } from "@reefkv/embedded/tools"
import { EMPTY, pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { mayHaveCommits } from "../../../packages/backup/src/handover/differences.ts"
import { ChangeScan } from "../../../packages/storage/src/feed/ChangeScan.ts"
import { RecentCommits } from "../../../packages/storage/src/feed/RecentCommits.ts"
import { scratch } from "../salvage/support.ts"
import { inWorld, openStore } from "../writerWorld.ts"

test("a feed from after the store's start and its last commit reads no version", async () => {
  using files = scratch()
  using step = spyOn(ChangeScan.prototype, "step")
  await inWorld(function* () {
    const directory = join(files.root, "db")
    const first = yield* openStore({ directory })
    const earlyTs = yield* first.endpoint.data.timestamp
    yield* Effect.andThen(first.write({ a: "1" }), first.close)
    const { endpoint, write } = yield* openStore({ directory })
    const lateTs = yield* Effect.delay(endpoint.data.timestamp, 10)
    expect(yield* mayHaveCommits(endpoint, lateTs)).toBe(false)
    expect(step).not.toHaveBeenCalled()
    expect(yield* mayHaveCommits(endpoint, earlyTs)).toBe(true)
    yield* write({ b: "1" })
    expect(yield* mayHaveCommits(endpoint, lateTs)).toBe(true)
  })()
})

test("a store without the record of its newest commit rules out commits only after its start", () => {
  const commits = new RecentCommits({ latest: { get: () => undefined } }, 1)
  const ts = 1_000n << 18n
  expect([999, 1_000, undefined].map((limitMs) => commits.hasNoneSince(ts, limitMs))).toEqual([true, false, false])
})

test("a feed finds the commits of a loader, which the store has not recorded", async () => {
  using files = scratch()
  await inWorld(function* () {
    const directory = join(files.root, "db")
    yield* (yield* openStore({ directory })).close
    const commitTs = yield* Effect.gen(function* () {
      const loader = yield* openLoader(directory, undefined)
      yield* loader.write("txn", [{ key: Buffer.from("a"), value: Buffer.from("1"), expiresAt: 0 }], false)
      yield* loader.updateBackupState(pdpb.UpdateBackupStateRequest.create({}))
      return loader.commitTs
    }).pipe(Effect.scoped)
    const { endpoint } = yield* openStore({ directory })
    expect(yield* mayHaveCommits(endpoint, commitTs - 1n)).toBe(true)
    expect(yield* mayHaveCommits(endpoint, commitTs)).toBe(false)
  })()
})

test("without commits, the locks are still checked, and scanned for a reader of prewrites", () => {
  const range = { start: EMPTY, end: EMPTY }
  const scan = (commitsOnly: boolean) => new ChangeScan(range, 1n, { commitsOnly, oldValues: false }, true)
  expect(scan(true).rowsRead()).toEqual([{ cf: "lock", range }])
  expect(scan(false).over).toBe(false)
})
