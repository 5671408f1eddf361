/** The status of a directory says how much cleanup is left. */

import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expiryKey, packKey } from "@reefkv/database"
import { makeEmbeddedClient } from "@reefkv/embedded"
import { Effect } from "effect"
import { usualAddress } from "../../../packages/ctl/src/unusedFlags.ts"
import { ctlAt } from "../queueCommands.ts"

const directory = mkdtempSync(join(tmpdir(), "reefkv-cleanup-"))
afterAll(() => rmSync(directory, { recursive: true }))
const status = (...flags) => ctlAt(usualAddress, "--data", directory, ...flags, "status")

test("the status counts the due expiries and has the figures of the store, while its program runs and afterwards", async () => {
  // A client without collections does not delete expired rows, so the count stays as it is.
  const whileOpen = Effect.gen(function* () {
    const { txn } = yield* makeEmbeddedClient({ directory })
    const expiries = Array.from({ length: 1_300 }, (_, id) => expiryKey(id < 1_200 ? 5 : 2 ** 45, "a", packKey([id])))
    yield* txn.transaction((one) =>
      Effect.sync(() => {
        for (const key of expiries) one.put(key, Uint8Array.of(1))
      })
    )
    return yield* Effect.promise(() => status("--json"))
  })
  const { cleanup } = JSON.parse(await Effect.runPromise(Effect.scoped(whileOpen)))
  expect(cleanup.expired_rows).toBe(1_200)
  expect(cleanup.gc_keys + cleanup.gc_regions).toBeGreaterThan(0)
  expect(cleanup.file_bytes).toBeGreaterThan(0)
  expect(await status()).toMatch(/\ncleanup +1,?200 expired rows to delete, .*for GC to search/)
}, 60_000)

test("the status has the figures of a store whose owner is another process, and answers slowly", async () => {
  const program = `
    import { open } from ${JSON.stringify(join(import.meta.dir, "../../../packages/reefkv/src/index.ts"))}
    await open(${JSON.stringify(directory)})
    console.log("open")
    setInterval(() => Bun.sleepSync(20), 1)`
  await using owner = Bun.spawn([process.execPath, "-e", program])
  await owner.stdout.getReader().read()
  expect(JSON.parse(await status("--json")).cleanup.file_bytes).toBeGreaterThan(0)
}, 60_000)
