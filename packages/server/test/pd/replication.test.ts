import { expect, test } from "bun:test"
import { MemoryEngine } from "@reefkv/engine-memory"
import { makeScheduler, type Replication } from "@reefkv/scheduler"
import { Effect } from "effect"
import { replicationRow } from "../../src/dashboard/rows.ts"
import { replicationText } from "../../src/monitoring/replicationText.ts"
import { clusterFacts, clusterStatusJson } from "../../src/pd/http/clusterStatus.ts"

const growing: Replication = {
  replicas: 3,
  regions: 23,
  completeRegions: 10,
  regionsLackingVoters: 13,
  singleCopyRegions: 12,
  remainingBytes: 1.5 * 1024 ** 3
}
const complete = { ...growing, completeRegions: 23, regionsLackingVoters: 0, singleCopyRegions: 0, remainingBytes: 0 }

test.each<[Replication, string]>([
  [
    { ...growing, completeRegions: 0, singleCopyRegions: 23 },
    "0 of 23 regions are complete, and about 1.5GiB remain to be copied. Until then, the data has only one copy."
  ],
  [{ ...growing, singleCopyRegions: 0 }, "10 of 23 regions are complete, and about 1.5GiB remain to be copied."],
  [{ ...complete, completeRegions: 22 }, "22 of 23 regions are complete."],
  [complete, "23 of 23 regions are complete, with 3 replicas each."]
])("the text mentions a single copy and remaining bytes only if there are any (%#)", (replication, text) => {
  expect(replicationText(replication)).toBe(text)
})

test("the status has the figures and their text", async () => {
  const status = await Effect.gen(function* () {
    const scheduler = yield* makeScheduler({})
    return clusterStatusJson(yield* clusterFacts({ ...scheduler, replication: Effect.succeed(growing) }))
  }).pipe(Effect.scoped, Effect.provide(MemoryEngine.layer()), Effect.runPromise)
  expect(status.replication).toEqual({
    replicas: 3,
    complete_regions: 10,
    regions_lacking_voters: 13,
    single_copy_regions: 12,
    remaining_bytes: growing.remainingBytes,
    text: "10 of 23 regions are complete, and about 1.5GiB remain to be copied. Until then, the data of 12 regions has only one copy."
  })
})

test("the dashboard gets the progress only while regions are incomplete", () => {
  expect(replicationRow(growing)).toEqual({ regions: 23, completeRegions: 10, text: replicationText(growing) })
  expect(replicationRow(complete)).toBeNull()
})
