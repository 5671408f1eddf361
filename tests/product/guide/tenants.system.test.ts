/** docs/guide/tenants.md on a cluster, and with real files. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { startLocalCluster } from "@reefkv/node"
import { awaitCondition, quickStoreFlags } from "@reefkv/node/testing"
import { Effect, Exit, Scope } from "effect"
import { connect, open, queue, UnrecoverableError, unchecked } from "../../../packages/reefkv/src/index.ts"
import { ctlAt } from "../queueCommands.ts"
import { checkRecipe, recipe } from "./tenantRecipe.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-tenants-"))
const scope = Scope.makeUnsafe()
let address: string

beforeAll(async () => {
  const cluster = await startLocalCluster({
    stores: 3,
    engine: "memory",
    directory: join(folder, "cluster"),
    port: 0,
    schedulerFlags: {},
    storeFlags: { ...quickStoreFlags, "storage.api-version": "dual" },
    onStoreEvent: () => {},
    onSchedulerEvent: () => {}
  }).pipe(Scope.provide(scope), Effect.runPromise)
  address = cluster.schedulerAddress
}, 120_000)

afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(folder, { recursive: true })
}, 60_000)

test("a deleted tenant leaves no key in a cluster", async () => {
  // The late request of the scenario stays open during the whole deletion.
  await using db = await connect(address, { onEvent: () => {}, timeoutMs: 100_000 })
  await using other = await connect(address)
  await checkRecipe({ db, pause: Bun.sleep, run: (remove) => remove(other) })
}, 120_000)

test("ctl discards the dead letters of one group", async () => {
  await using db = await connect(address, { onEvent: () => {} })
  const fax = db.in(queue("fax", { value: unchecked() }))
  for (const group of ["a", "a", "ab"]) await fax.send(group, { group })
  const consumer = fax.consume(() => Promise.reject(new UnrecoverableError("no")))
  await awaitCondition("three dead letters", async () => (await fax.counts()).dead === 3 || undefined)
  await consumer.stop()
  const discard = (...flags: Array<string>) => ctlAt(address, "queue", "discard", "fax", ...flags)
  for (const more of ["--all", "7"]) expect(await discard("--group", "a", more)).toContain("cannot be combined")
  expect(await discard("--group", "")).toContain("ShowHelp")
  expect(await discard("--group", "a")).toBe('Discarded 2 dead letters of the group "a" of "fax".')
  expect((await Array.fromAsync(fax.dead())).map(({ group }) => group)).toEqual(["ab"])
}, 60_000)

test("the bytes stay in the directory, and are in no later backup or restored directory", async () => {
  const [old, backup, fresh] = ["old.db", "backup", "new.db"].map((name) => join(folder, name))
  const has = (directory: string, marker: string): boolean =>
    readdirSync(directory, { recursive: true, withFileTypes: true }).some(
      (file) => file.isFile() && readFileSync(join(file.parentPath, file.name)).includes(marker)
    )
  // The search finds the markers in values. A stored key is cut into groups of eight bytes.
  const [gone, kept] = ["qZ7x-gone-K2m9", "wV3j-kept-P5t8"]
  {
    await using db = await open(old)
    for (const tenant of [gone, kept]) {
      await db.in(recipe.Tenants).insert([tenant], "active")
      await recipe.asTenant(db, tenant, async (tx) => {
        await tx.in(recipe.Projects).insert([tenant, 1], { tenant, name: tenant.repeat(100) })
        await tx.in(recipe.Mails).send(tenant, { group: tenant })
      })
    }
    await recipe.deleteTenant(db, gone)
    await db.backup(backup)
  }
  {
    await using db = await open(fresh)
    await db.restore(backup)
    expect(await db.in(recipe.Tenants).list().keys()).toEqual([[kept]])
  }
  expect([old, backup, fresh].map((directory) => [has(directory, gone), has(directory, kept)])).toEqual([
    [true, true],
    [false, true],
    [false, true]
  ])
}, 60_000)
