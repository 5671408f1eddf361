/** Half-restored keyspaces and directories, with real connections and `ctl restore --abandon`. */
import { expect, test } from "bun:test"
import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { connectEndpoint, restore } from "@reefkv/backup"
import { makeWorkplace } from "@reefkv/node/testing"
import { Effect, Exit, Fiber, Latch, Scope } from "effect"
import { usualAddress } from "../../../packages/ctl/src/unusedFlags.ts"
import { startClusterIn } from "../../../packages/ctl/test/support/cluster.ts"
import { collection, connect, type Database, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { ctlAt } from "../queueCommands.ts"

const users = collection("users", { key: [Number], value: unchecked() })
const refusal = { reason: "refused", code: "half-restored" }
const givenUp = "the restore is given up, and its target is empty"

const makeBackup = async (folder: string) => {
  await using source = await open()
  await source.in(users).put([1], "ada")
  await source.raw.put("raw", "bytes")
  await source.backup(folder)
  return folder
}

const restoreHalf = async (db: Database, folder: string) => {
  const onProgress = ({ done, step }) => {
    if (step === "base" && done > 1) throw new Error("interrupted")
  }
  await expect(db.restore(folder, { onProgress })).rejects.toThrow("interrupted")
}

test("a half-restored keyspace refuses programs and ctl until it is given up, and another one serves", async () => {
  await using workplace = makeWorkplace()
  const folder = await makeBackup(join(workplace.directory, "backup"))
  const scope = Scope.makeUnsafe()
  await using _cluster = { [Symbol.asyncDispose]: () => Effect.runPromise(Scope.close(scope, Exit.void)) }
  const { address } = await startClusterIn(scope, { apiVersion: "V2", status: { host: "127.0.0.1", port: 0 } })
  await fetch(`http://${address}/pd/api/v2/keyspaces`, { method: "POST", body: JSON.stringify({ name: "shop" }) })
  const ctl = (...args: Array<string>) => ctlAt(address, "--keyspace", "shop", ...args)
  await using other = await connect(address, { apiVersion: "V2" })
  await using early = await connect(address, { apiVersion: "V2", keyspace: "shop" })
  await other.in(users).put([1], "other")
  expect(await early.in(users).count()).toBe(0)

  await restoreHalf(early, folder)
  await using late = await connect(address, { apiVersion: "V2", keyspace: "shop" })
  for (const db of [early, late]) {
    await expect(db.in(users).count()).rejects.toMatchObject(refusal)
    await expect(db.raw.put("k", "v")).rejects.toMatchObject(refusal)
  }
  for (const line of ["get raw", "put k v", "export", "collections"]) {
    expect(await ctl(...line.split(" "))).toContain("is half restored")
  }
  expect(await ctlAt(address, "restore", "--abandon")).toContain("has no unfinished restore")
  expect(await ctl("restore", folder, "--abandon")).toContain("a folder cannot be used with --abandon")
  expect(await ctl("restore", "--abandon")).toBe(givenUp)
  expect([await early.in(users).count(), await late.raw.get("raw")]).toEqual([0, undefined])
  await late.restore(folder)
  expect([await early.in(users).get(1), await other.in(users).get(1)]).toEqual(["ada", "other"])
}, 120_000)

test("a store refuses the raw batch of a replaced restore, and an unfenced restore needs a confirmation", async () => {
  await using workplace = makeWorkplace()
  const folder = await makeBackup(join(workplace.directory, "backup"))
  const scope = Scope.makeUnsafe()
  await using _cluster = { [Symbol.asyncDispose]: () => Effect.runPromise(Scope.close(scope, Exit.void)) }
  const { address } = await startClusterIn(scope, { apiVersion: "V2", status: { host: "127.0.0.1", port: 0 } })
  const endpoint = await Effect.runPromise(Scope.provide(connectEndpoint({ endpoints: [address] }), scope))
  // Hold the first restore's raw batch back after the restore has checked its fence.
  const [isHeld, mayArrive] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const holding = (kind) => ({
    ...kind,
    write: (...args) => Effect.andThen(Effect.andThen(isHeld.open, mayArrive.await), kind.write(...args))
  })
  const data = { ...endpoint.data, kindsFor: (kinds) => endpoint.data.kindsFor(kinds).map(holding) }
  const options = { folder, jobs: 1, progressOf: () => ({ show() {}, end() {} }) }
  const first = Effect.runFork(Effect.flip(Effect.scoped(restore(Effect.succeed({ ...endpoint, data }), options))))
  await Effect.runPromise(isHeld.await)

  await using db = await connect(address, { apiVersion: "V2" })
  const journal = await Effect.runPromise(endpoint.records.get("restore"))
  const { isFenced: _, ...unfenced } = JSON.parse(journal)
  await Effect.runPromise(endpoint.records.set("restore", JSON.stringify(unfenced)))
  await expect(db.restore(folder)).rejects.toThrow("previousEnded: true")
  await expect(db.restore(folder, { previousEnded: "false" })).rejects.toThrow("must be a boolean")
  // The confirmed restore is interrupted too, and the third one needs no confirmation.
  const onProgress = ({ step }) => {
    if (step === "base") throw new Error("interrupted")
  }
  await expect(db.restore(folder, { onProgress, previousEnded: true })).rejects.toThrow("interrupted")
  await db.restore(folder)
  await db.raw.put("raw", "acknowledged")
  mayArrive.openUnsafe()
  expect((await Effect.runPromise(Fiber.join(first))).message).toContain("has taken over")
  expect(await db.raw.getString("raw")).toBe("acknowledged")
}, 120_000)

test("ctl gives up the restore of an open directory, and of a new one", async () => {
  await using workplace = makeWorkplace()
  const [used, fresh, absent] = ["used", "fresh", "absent"].map((name) => join(workplace.directory, name))
  const folder = await makeBackup(join(workplace.directory, "backup"))
  const abandon = (path: string) => ctlAt(usualAddress, "--data", path, "restore", "--abandon")
  await using db = await open(used)
  await restoreHalf(db, folder)
  await expect(db.in(users).get(1)).rejects.toMatchObject(refusal)
  expect(await abandon(used)).toBe(givenUp)
  expect([await db.in(users).count(), await db.raw.get("raw")]).toEqual([0, undefined])

  mkdirSync(join(fresh, ".restoring/database/store"), { recursive: true })
  writeFileSync(join(fresh, ".restoring/database/store/data.db"), "part")
  expect(await abandon(fresh)).toBe(givenUp)
  await (await open(fresh)).close()
  for (const path of [used, fresh, absent]) expect(await abandon(path)).toContain("has no unfinished restore")
  expect(existsSync(absent)).toBe(false)
}, 120_000)
