import { expect, test } from "bun:test"
import { runMirrored } from "../../src/disk/runMirrored.ts"
import { workloadsNamed } from "../../src/workloads/index.ts"

// This seed loses power at the last byte of an empty entry, which is a zero.
test("the disk calls of a run have the same results on real files, also after power losses", () => {
  const { counts, failure } = runMirrored(workloadsNamed("mix")[0]!, 1_798_172_417_000, {
    // The disks of members have the same calls as those of stores.
    change: (options) => ({
      ...options,
      scheduler: { ...options.scheduler, tsoSaveIntervalMs: 50 },
      group: undefined,
      groupTrouble: undefined
    })
  })
  expect(failure).toBeUndefined()
  expect(counts["crashesOfCopies"]).toBeGreaterThan(10)
})
