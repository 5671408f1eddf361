/** With API version V1, a backup must find out whether the keys are raw or of transactions. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { Effect, Exit, Scope } from "effect"
import { startClusterIn } from "./support/cluster.ts"
import { jsonAt, runAt } from "./support/runCtl.ts"

const timeoutMs = 120_000
const directory = mkdtempSync(join(tmpdir(), "reefkv-kind-"))
const scope = Scope.makeUnsafe()
afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(directory, { recursive: true })
})

const startV1 = () => startClusterIn(scope, { apiVersion: "V1", status: { host: "127.0.0.1", port: 0 } })

test(
  "raw keys are backed up also if the first one has the form of a transaction's key",
  async () => {
    const { address } = await startV1()
    await runAt(address, "put", "0x6162630000000000fa0102030405060708", "1")
    await runAt(address, "put", "b", "2")
    expect(await jsonAt(address, "backup", join(directory, "raw"))).toMatchObject({ raw_items: 2 })
  },
  timeoutMs
)

test(
  "a raw key between large values of transactions is named, instead of left out of the backup",
  async () => {
    const { address } = await startV1()
    await using db = await connect(address)
    await db.transaction((txn) => {
      for (const key of ["a", "z"]) txn.put(key, "v".repeat(1_000))
    })
    await runAt(address, "put", "greeting", "hello")
    expect(await runAt(address, "backup", join(directory, "mixed"))).toMatch(/raw and transactional keys.*greeting/)
  },
  timeoutMs
)
