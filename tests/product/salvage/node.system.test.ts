/** A salvage of a single node also vouches for the records of its scheduler. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { cpSync, readFileSync, rmSync, statSync, truncateSync } from "node:fs"
import { join } from "node:path"
import { commandOf, freeAddresses } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { salvage, scratch } from "./support.ts"

const shared = scratch()
const afterPowerLoss = join(shared.root, "image")
afterAll(() => shared[Symbol.dispose]())

/** The keyspace is only in the scheduler's Raft log, because the power loss takes the unsynced end of its data journal. */
beforeAll(async () => {
  const [host, store, status] = freeAddresses(3)
  const portOf = (address) => Number(address.split(":")[1])
  const settings = { "node.store-port": portOf(store), "node.status-port": portOf(status), "storage.api-version": "v2" }
  await using _ = await open({ directory: shared.source, cluster: { host, peers: [host], settings }, onEvent() {} })
  const journal = "scheduler/data.journal0"
  const { size } = statSync(join(shared.source, journal))
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: '{"name":"bookshop"}' }
  expect((await fetch(`http://${host}/pd/api/v2/keyspaces`, { ...request, proxy: false })).ok).toBe(true)
  cpSync(shared.source, afterPowerLoss, { recursive: true })
  truncateSync(join(afterPowerLoss, journal), size)
}, 60_000)

test("a salvage replays the Raft log of the scheduler", async () => {
  using files = scratch()
  expect(await salvage(afterPowerLoss, files.target)).toEqual({ losses: [], notes: [] })
  expect(readFileSync(join(files.target, "scheduler/data.db")).includes("bookshop")).toBe(true)
})

test.each(sampleOf(["scheduler", "scheduler/raft.journal0"], (_, at) => at === 0))(
  "without %s, a salvage says what it cannot know, and exits with 1",
  (name) => {
    using files = scratch()
    cpSync(afterPowerLoss, files.source, { recursive: true })
    rmSync(join(files.source, name), { recursive: true })
    const program = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
    const { exitCode, stdout } = Bun.spawnSync([
      ...commandOf(program),
      "ctl",
      "--data",
      files.source,
      "salvage",
      files.target
    ])
    expect([exitCode, String(stdout)]).toEqual([1, expect.stringMatching(/^unverified: the names of keyspaces/)])
  },
  60_000
)
