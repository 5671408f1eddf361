/** The commands of `ctl`, backups and restores through the strict front. Closing a front fails if it saw a forbidden request. */
import { expect, test } from "bun:test"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { connectEndpoint } from "@reefkv/backup/internal"
import { makeWorkplace } from "@reefkv/process/testing"
import { composeTimestamp, physicalMsOf } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { makeRealCluster } from "../../../client/test/RealCluster.ts"
import { startTikv } from "../../../client/test/tikv/startTikv.ts"
import { jsonAt, runAt, startAt } from "../../../ctl/test/support/runCtl.ts"
import { collection, connect, open, unchecked } from "../../src/index.ts"

const rows = collection("rows", { key: [Number], value: unchecked<number>() })
const textAt = async (address: string, ...args: Array<string>) => [await runAt(address, ...args)].flat().join("\n")
const until = async (isTrue: () => Promise<boolean>) => {
  while (!(await isTrue())) await Bun.sleep(20)
}

const archiveWith = async (directory: string, { hasRaw }: { readonly hasRaw: boolean }) => {
  const [path, to] = [join(directory, "old"), join(directory, "archive")]
  await using db = await open(path, { backup: { to } })
  for (const id of [1, 2, 3]) await db.in(rows).put([id], id)
  if (hasRaw) await db.raw.put("session", "1", { ttlSeconds: 3_600 })
  return { path, to }
}

test("item 15: under PD the status works, and each command works or names why it cannot", async () => {
  await using tikv = await startTikv()
  await using db = await connect(tikv.address)
  await db.in(rows).put([1], 1)
  expect(await db.backupStatus()).toBeUndefined()
  expect(await textAt(tikv.address, "status")).toMatch(/^All is well.\n\nstores +1 of 1 send heartbeats.*\nregions +1,/)
  const [{ id: region, peers }] = await jsonAt<Array<{ id: number; peers: Array<{ store_id: number }> }>>(
    tikv.address,
    "regions"
  )
  const store = peers[0].store_id
  const working = ["stores", `store ${store}`, "regions --unwell", `region ${region}`, "region-for-key a", "operators"]
  for (const line of [
    ...working,
    "config",
    "member list",
    `label ${store} zone=a`,
    "collections",
    "versions a",
    "gc"
  ]) {
    expect({ line, printed: await runAt(tikv.address, ...line.split(" ")) }).toEqual({
      line,
      printed: expect.any(Array)
    })
  }
  expect(await textAt(tikv.address, "remove-store", `${store}`)).toContain("the only one that is up")
  const ofStores = [`raft region ${region}`, `raft log ${region}`, "consistency-check", `remove-store ${store} --lost`]
  const ofScheduler = ["ready", "schedulers", "pause x", "resume x", "remove-node a:1", "member keep-alone --force"]
  for (const line of [...ofStores, ...ofScheduler, `unsafe remove-failed-stores ${store} --accept-loss`]) {
    expect(`${line}: ${await textAt(tikv.address, ...line.split(" "))}`).toContain("the scheduler is TiKV's PD")
  }
})

test("item 16: a continuous backup of TiKV holds old versions, shows in the status, and leads back to ReefKV", async () => {
  await using workplace = makeWorkplace()
  await using tikv = await startTikv()
  await using db = await connect(tikv.address)
  const to = join(workplace.directory, "archive")
  const scope = Scope.makeUnsafe()
  await using _ = { [Symbol.asyncDispose]: () => Effect.runPromise(Scope.close(scope, Exit.void)) }
  const { address: back } = await Effect.runPromise(Scope.provide(makeRealCluster(1, { apiVersion: "DUAL" }), scope))
  await db.in(rows).put([1], 1)
  const writer = startAt(tikv.address, "backup", to, "--follow")
  await until(async () => (await db.backupStatus())?.state === "following")
  expect(await textAt(tikv.address, "status")).toContain(`backup    ${to}: following`)
  const follower = startAt(back, "restore", to, "--follow")
  await until(async () => (await textAt(tikv.address, "compare", back)).endsWith("all equal"))
  expect(await connect(back).catch(String)).toContain("half restored, and follows an archive")
  await db.in(rows).put([2], 2)
  await writer.stop()
  expect((await db.backupStatus())?.problem).toContain("was stopped")
  expect(await textAt(back, "restore", to)).toContain("all keys restored")
  expect((await follower.ended)._tag).toBe("Success")
  expect(await textAt(tikv.address, "compare", back)).toMatch(/^\d+ keys compared, all equal$/)
  await db.in(rows).put([2], 3)
  expect(await textAt(tikv.address, "compare", back)).toMatch(/^txn key .*: differs\n\d+ keys compared, 1 difference$/)

  await runAt(tikv.address, "backup", to, "--forget")
  expect(await db.backupStatus()).toBeUndefined()
  const holds = tikv
    .sent(/UpdateServiceGCSafePoint/)
    .filter(({ serviceId }) => `${Buffer.from(serviceId)}`.includes("-log-"))
  expect([holds[0].ttl, holds.at(-1).ttl]).toEqual([86_400n, 0n])
})

test("item 16: a TiKV with V2 follows an archive with raw keys, and refuses programs until the restore is finished", async () => {
  await using workplace = makeWorkplace()
  await using tikv = await startTikv({ apiVersion: "V2" })
  const { path, to } = await archiveWith(workplace.directory, { hasRaw: true })
  const follower = startAt(tikv.address, "restore", to, "--follow")
  await until(async () => (await textAt(tikv.address, "compare", path)).endsWith("all equal"))
  expect(await textAt(tikv.address, "status")).toContain("CRITICAL  a restore is not finished")
  const options = { apiVersion: "V2" } as const
  expect(await connect(tikv.address, options).catch(String)).toContain("half restored, and follows an archive")
  expect(await textAt(tikv.address, "restore", to)).toContain("all keys restored")
  expect((await follower.ended)._tag).toBe("Success")
  // As the other side, a cluster is not asked on its status ports.
  expect(await textAt(tikv.address, "--data", path, "compare", tikv.address)).toEndWith("all equal")
  await using db = await connect(tikv.address, options)
  expect(await db.in(rows).count()).toBe(3)
  expect(await db.raw.getTtl("session")).toBeGreaterThan(3_000)
})

test("item 16: a default TiKV refuses raw keys before any write, and takes an archive without them", async () => {
  await using withRaw = makeWorkplace()
  await using without = makeWorkplace()
  await using tikv = await startTikv()
  const { to: refused } = await archiveWith(withRaw.directory, { hasRaw: true })
  for (const flags of [[], ["--follow"]]) {
    expect(await textAt(tikv.address, "restore", refused, ...flags)).toContain("storage.api-version = 2")
  }
  expect(tikv.sent(/Prewrite|Put|^Txn$/)).toEqual([])
  const { path, to } = await archiveWith(without.directory, { hasRaw: false })
  expect(await textAt(tikv.address, "restore", to)).toContain("keys restored")
  expect(await textAt(tikv.address, "compare", path)).toEndWith("all equal")
})

test("item 16: manual backup, restore, export and import work on TiKV, and the readers hold old versions", async () => {
  await using workplace = makeWorkplace()
  await using from = await startTikv({ splits: ["m"] })
  await using into = await startTikv()
  const [file, folder] = ["keys.jsonl", "backup"].map((name) => join(workplace.directory, name))
  const lines = ['{"key":"a","value":"1"}', '{"key":"z","value":"2"}'].join("\n")
  writeFileSync(file, lines)
  await runAt(from.address, "import", file)
  const isHeld = async () => from.sent(/UpdateServiceGCSafePoint|SetGCBarrier/).length > 0
  const undo = from.intercept({ calls: { KvScan: (request, next) => until(isHeld).then(() => next(request)) } })
  expect(await textAt(from.address, "export")).toBe(lines)
  undo()
  await runAt(from.address, "backup", folder)
  const holds = from
    .sent(/UpdateServiceGCSafePoint/)
    .filter(({ serviceId }) => `${Buffer.from(serviceId)}`.includes("-backup-"))
  expect([holds[0].ttl, holds.at(-1).ttl]).toEqual([3_600n, 0n])
  expect(await textAt(into.address, "restore", folder)).toContain("2 keys restored")
  expect(await textAt(into.address, "compare", from.address)).toBe("2 keys compared, all equal")
})

test("item 16: a restore waits for a PD that is a little behind the backup, and refuses one that is far behind", async () => {
  await using tikv = await startTikv()
  const story = Effect.gen(function* () {
    const { data, raiseTimestamps } = yield* connectEndpoint({ endpoints: [tikv.address] })
    const nowMs = physicalMsOf(yield* data.timestamp)
    const soon = composeTimestamp(nowMs + 1_500, 0)
    yield* raiseTimestamps(soon)
    expect(yield* data.timestamp).toBeGreaterThan(soon)
    const { message } = yield* Effect.flip(raiseTimestamps(composeTimestamp(nowMs + 3_600_000, 0)))
    expect(message).toContain("TiKV's PD and earlier releases of ReefKV cannot move it")
  })
  await Effect.runPromise(Effect.scoped(story))
})
