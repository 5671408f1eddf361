/** Consumers of releases, on one directory with messages that have priorities and groups. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as today from "../../src/index.ts"
import { advanceClock } from "../../src/testing.ts"
import { checkoutOf, hasCommit } from "./checkout.ts"

const work = (code) => code.queue("work", { value: code.unchecked() })
const kinds = [{}, { priority: 100 }, { priority: -100 }, { group: "a" }, { group: "b", priority: 1, delay: "1ms" }]
const count = 30

for (const release of ["4f46eaab", "8d504068"]) {
  test.skipIf(!hasCommit(release)).each(["alone", "beside today's", "and fails them for today's"])(
    `a consumer of ${release} takes messages with priorities and groups %s`,
    async (mode) => {
      const released = await import(join(await checkoutOf(release), "packages/reefkv/src/index.ts"))
      const directory = mkdtempSync(join(tmpdir(), "reefkv-lanes-"))
      using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true, force: true }) }
      await using db = await today.open(directory)
      await using oldDb = await released.open(directory, { onEvent: () => {} })
      await db.transaction(async (tx) => {
        for (let i = 0; i < count; i++) await tx.in(work(today)).send(i, kinds[i % kinds.length])
        await tx.in(work(today)).send("much later", { delay: "1h", group: "a" })
      })
      const drain = async (...starts) => {
        const got: Array<number> = []
        const all = Promise.withResolvers<void>()
        const consumers = starts.map((start) => start(({ value }) => got.push(value) === count && all.resolve()))
        await all.promise
        await Promise.all(consumers.map((consumer) => consumer.stop()))
        expect(got.toSorted((a, b) => a - b)).toEqual(Array.from({ length: count }, (_, i) => i))
      }
      const older = (handle) => oldDb.in(work(released)).consume(handle, { concurrency: 3, retry: "10m" })
      const newer = (handle) => db.in(work(today)).consume(handle, { concurrency: 3, groupConcurrency: 1 })
      if (mode === "alone") await drain(older)
      else if (mode === "beside today's") await drain(older, newer)
      else {
        await drain((handle) => older(async (job) => Promise.reject(handle(job))))
        advanceClock(db, "11m")
        await drain(newer)
      }
      expect(await db.in(work(today)).counts()).toEqual({ waiting: 0, delayed: 1, running: 0, dead: 0 })
    },
    180_000
  )
}
