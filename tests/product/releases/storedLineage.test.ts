/** The lineages that a release stored still prove which writes were kept: docs/internals/feed-history.md. make.ts wrote them. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { open } from "@reefkv/embedded"
import { makeSqliteStore } from "@reefkv/engine-sqlite"
import { Effect } from "effect"
import { judgePosition, readLineage } from "../../../packages/core/src/raftstore/disk/lineage.ts"
import { readApplyState, readRegionState } from "../../../packages/core/src/raftstore/disk/records.ts"
import { unpack } from "./archives.ts"

const lineageIn = (directory: string, regionId: number) =>
  Effect.gen(function* () {
    const { latest } = (yield* makeSqliteStore({ directory: join(directory, "store") })).engine
    return readLineage(latest, readRegionState(latest, regionId).region, readApplyState(latest, regionId))
  }).pipe(Effect.scoped, Effect.runPromise)

// The positions are the ends of segments, as 0.11 reads them from its sample.
test.each([
  ["the last leader", 2, { regionId: 2, version: 4, term: 9, runId: 170292335, index: 39 }],
  ["the first leader of a split's child", 4, { regionId: 4, version: 4, term: 6, runId: 3552705239, index: 94 }],
  ["the source of a merge", 8, { regionId: 6, version: 4, term: 6, runId: 3552705239, index: 9 }]
])("a position of %s in 0.11 is judged after a restart with today's code", async (_, regionId, seen) => {
  using files = await unpack("8ea99af8/aged-closed")
  const directory = join(files.directory, "store")
  {
    await using kv = await open(directory)
    // A scan of all keys waits for a new leader in each region.
    await kv.scan().toArray()
    await kv.snapshot().scan().toArray()
  }
  const lineage = await lineageIn(directory, regionId)
  expect(lineage.segments.at(-1).term).toBeGreaterThan(9)
  const positions = [seen, { ...seen, index: seen.index + 1 }, { ...seen, runId: seen.runId + 1 }]
  expect(positions.map((one) => judgePosition(lineage, one))).toEqual(["kept", "lost", "lost"])
})
