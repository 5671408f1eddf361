/** The commands on a cluster that was given no API version. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect, toText } from "@reefkv/client"
import { awaitCondition } from "@reefkv/node/testing"
import { Effect, Exit, Scope } from "effect"
import { txnFirstLabel } from "../src/usualKind.ts"
import { startClusterIn } from "./support/cluster.ts"
import { jsonAt, runAt } from "./support/runCtl.ts"

const directory = mkdtempSync(join(tmpdir(), "reefkv-dual-"))
const scope = Scope.makeUnsafe()
afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(directory, { recursive: true })
})

const start = async (options = {}) => (await startClusterIn(scope, options)).address
const line = (value: string) => JSON.stringify({ key: "k", value })
const fileWith = (value: string) => {
  writeFileSync(join(directory, value), line(value))
  return join(directory, value)
}
const pairsIn = async (reads) => (await reads.scan().toArray()).map((pair) => pair.map(toText).join())
/** Fails unless the command succeeds. */
const ctl = async (pd: string, ...args: Array<string>) => {
  const printed = await runAt(pd, ...args)
  if (typeof printed === "string") throw new Error(printed)
  return printed.join("\n")
}

test("import and export mean raw keys, unless a flag or the cluster's data says otherwise", async () => {
  const pd = await start({ status: { host: "127.0.0.1", port: 0 } })
  await ctl(pd, "import", fileWith("raw"))
  await ctl(pd, "import", "--txn", fileWith("txn"))
  expect([await ctl(pd, "get", "k"), await ctl(pd, "get", "--txn", "k")]).toEqual(["raw", "txn"])
  expect([await ctl(pd, "export"), await ctl(pd, "export", "--txn")]).toEqual([line("raw"), line("txn")])
  await ctl(pd, "delete", "k")
  expect(await ctl(pd, "export")).toBe(line("txn"))
  expect(await runAt(pd, "export", "--raw", "--txn")).toContain("not both")
})

test("with the label of `reefkv start`, an import into an empty cluster writes keys of transactions", async () => {
  const pd = await start({ labels: [txnFirstLabel] })
  await ctl(pd, "import", fileWith("txn"))
  expect(await ctl(pd, "get", "--txn", "k")).toBe("txn")
})

test("splits of both kinds are shown as they were written, and backups across them have both kinds", async () => {
  const pd = await start()
  await using kv = await connect(pd)
  const names = ["a", "session:a1", "session:a5", "session:a9", "z"]
  for (const name of names) await kv.put(name, "raw", { ttlSeconds: 1_000 })
  await kv.transaction((tx) => {
    for (const name of names) tx.put(name, "txn".repeat(100))
  })
  expect(await ctl(pd, "split", "session:a1", "session:a5")).toMatch(/session:a1 +session:a5/)
  const made = await jsonAt(pd, "split", "--txn", "session:a9")
  await ctl(pd, "backup", join(directory, "whole"))
  await kv.delete("a")
  await kv.transaction((tx) => tx.delete("z"))
  await ctl(pd, "backup", join(directory, "changes"), "--since", join(directory, "whole"))
  // The store answers a split before its heartbeats report the new regions to the scheduler.
  await awaitCondition("the scheduler has the last region of the split", async () => {
    const { regions } = await (await fetch(`http://${pd}/pd/api/v1/regions`)).json()
    return regions.find(({ start_key }) => start_key === made.at(-1).start_key)
  })
  expect(await ctl(pd, "region-for-key", "--txn", "session:a9")).toMatch(/session:a9 +\+∞/)

  const target = await start()
  await ctl(target, "restore", join(directory, "changes"))
  await using restored = await connect(target)
  expect(await pairsIn(restored)).toEqual(names.slice(1).map((name) => `${name},raw`))
  expect(await pairsIn(restored.snapshot())).toEqual(names.slice(0, -1).map((name) => `${name},${"txn".repeat(100)}`))
  expect(await restored.getTtl("z")).toBeWithin(500, 1_001)
}, 120_000)

test.each(["V1", "V1TTL"])("a backup of raw keys of %s is restored", async (apiVersion) => {
  const [source, target] = [await start({ apiVersion }), await start()]
  await ctl(source, "put", "k", "v")
  await ctl(source, "backup", join(directory, apiVersion))
  await ctl(target, "restore", join(directory, apiVersion))
  expect(await ctl(target, "get", "k")).toBe("v")
})
