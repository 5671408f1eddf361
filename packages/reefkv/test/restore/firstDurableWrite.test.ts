/** The writer's feed scans the stored versions only if they can include a commit that it needs. */
import { expect, spyOn, test } from "bun:test"
import { join } from "node:path"
import { Effect } from "effect"
import { mayHaveCommits } from "../../../backup/src/handover/differences.ts"
import { ChangeScan } from "../../../storage/src/feed/ChangeScan.ts"
import { RecentCommits } from "../../../storage/src/feed/RecentCommits.ts"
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
