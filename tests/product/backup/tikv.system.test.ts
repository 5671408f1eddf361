/** The commands of `ctl`, backups and restores through the strict front. Closing a front fails if it saw a forbidden request. */

import { expect, test } from "bun:test"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { type BackupEndpoint, connectEndpoint } from "@reefkv/backup"
import { makeWorkplace } from "@reefkv/node/testing"
import { composeTimestamp, physicalMsOf } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { makeRealCluster } from "../../../packages/client/test/RealCluster.ts"
import { noLeader } from "../../../packages/client/test/tikv/pdHttp.ts"
import { startTikv } from "../../../packages/client/test/tikv/startTikv.ts"
import { usualAddress } from "../../../packages/ctl/src/unusedFlags.ts"
import { jsonAt, runAt, startAt } from "../../../packages/ctl/test/support/runCtl.ts"
import { collection, connect, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"

const rows = collection("rows", { key: [Number], value: unchecked<number>() })
const textAt = async (address: string, ...args: Array<string>) => [await runAt(address, ...args)].flat().join("\n")
const until = async (isTrue: () => Promise<boolean>) => {
  while (!(await isTrue())) await Bun.sleep(20)
}

const atEndpoint = <A, E>(address: string, use: (endpoint: BackupEndpoint) => Effect.Effect<A, E>) =>
  Effect.runPromise(Effect.scoped(Effect.flatMap(connectEndpoint({ endpoints: [address] }), use)))

const archiveWith = async (directory: string, { hasRaw }: { readonly hasRaw: boolean }) => {
  const [path, to] = [join(directory, "old"), join(directory, "archive")]
  await using db = await open(path, { backup: { to } })
  for (const id of [1, 2, 3]) await db.in(rows).put([id], id)
  if (hasRaw) await db.raw.put("session", "1", { ttlSeconds: 3_600 })
  return { path, to }
}

test("under PD the status works, and each command works or names why it cannot", async () => {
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
    "gc --keep-minutes 10"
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

test("ctl reads PD's forms of an unknown region, and of a region without a leader", async () => {
  await using workplace = makeWorkplace()
  await using tikv = await startTikv({ splits: ["m"] })
  expect(await textAt(tikv.address, "region", "999")).toEndWith("there is no region 999")
  const undo = tikv.intercept({
    http: async (request, next) => {
      if (request.url.includes("/region/id/")) return Response.json("region 999 not found", { status: 404 })
      if (!request.url.endsWith("/regions")) return next()
      const { count, regions } = await (await next()).json()
      return Response.json({ count, regions: regions.map((one: object) => ({ ...one, leader: noLeader })) })
    }
  })
  expect(await textAt(tikv.address, "region", "999")).toEndWith("there is no region 999")
  expect(await runAt(tikv.address, "regions")).toBeArray()
  expect(await runAt(tikv.address, "backup", join(workplace.directory, "backup"))).toBeArray()
  undo()
})

test("under PD the status adds up rounded sizes, and half of the voters are no quorum", async () => {
  await using tikv = await startTikv()
  const status = { capacity: "1.001TiB", available: "66.16GiB" }
  const stores = ["Up", "Disconnected"].map((state_name, i) => ({
    store: { id: i + 1, address: "", state_name },
    status
  }))
  const peers = [1, 2].map((id) => ({ id, store_id: id }))
  const regions = [{ id: 7, start_key: "", end_key: "", epoch: {}, peers }]
  tikv.intercept({
    http: async ({ url }, next) => {
      if (url.endsWith("/stores")) return Response.json({ count: 2, stores })
      return url.endsWith("/regions/store/2") ? Response.json({ count: 1, regions }) : next()
    }
  })
  const text = await textAt(tikv.address, "status")
  expect(text).toContain("132 GiB of 2 TiB free")
  expect(text).toContain("no quorum in 1 region")
})

test("a store that a new leader of PD has not heard from counts for the quorum while it answers", async () => {
  await using tikv = await startTikv()
  let movedTo: string | undefined
  tikv.intercept({
    http: async ({ url }, next) => {
      if (!url.endsWith("/stores")) return next()
      const body = await (await next()).json()
      for (const { store } of body.stores)
        Object.assign(store, { state_name: "Disconnected", address: movedTo ?? store.address })
      return Response.json(body)
    }
  })
  const text = await textAt(tikv.address, "status")
  expect(text).toMatch(/warning +store \d+ answers, but PD has no recent heartbeat/)
  expect(text).not.toMatch(/CRITICAL|Start /)
  expect(await textAt(tikv.address, "regions")).not.toContain("no quorum")

  using frozen = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } })
  movedTo = `127.0.0.1:${frozen.port}`
  expect(await textAt(tikv.address, "status")).toMatch(/CRITICAL +no quorum in 1 region/)
  expect(await textAt(tikv.address, "regions")).toContain("no quorum")
}, 60_000)

test("under PD the status reports a full disk", async () => {
  await using tikv = await startTikv()
  const stores = ["5.1GiB", "4.9GiB"].map((available, i) => ({
    store: { id: i + 1, address: "", state_name: "Up" },
    status: { capacity: "100GiB", available }
  }))
  const peers = [1, 2, 3].map((id) => ({ id, store_id: id }))
  const region = { id: 7, start_key: "", end_key: "", epoch: {}, peers, leader: peers[1] }
  tikv.intercept({
    http: async ({ url }, next) => {
      if (url.endsWith("/stores")) return Response.json({ count: 2, stores })
      return url.endsWith("/regions/store/2") ? Response.json({ count: 1, regions: [region] }) : next()
    }
  })
  const findings = async () => (await textAt(tikv.address, "status")).match(/(CRITICAL|warning).*full/g)
  expect(await findings()).toEqual(["CRITICAL  the disk of store 2 is full"])
  // With a full follower, the other two replicas still take writes.
  region.leader = peers[0]
  expect(await findings()).toEqual([expect.stringMatching(/^warning +the disk of store 2 is full/)])
})

test("ctl puts no raw key beside the rows of a default TiKV", async () => {
  await using tikv = await startTikv()
  expect(await textAt(tikv.address, "put", "a", "1")).toBe("stored")
  await runAt(tikv.address, "delete", "a")
  await using db = await connect(tikv.address)
  await db.in(rows).put([1], 1)
  expect(await textAt(tikv.address, "put", "a", "2")).toEndWith("storage.api-version = 2")
  expect(tikv.sent(/^RawPut$/)).toHaveLength(1)
})

test("a record in PD's etcd changes only if its condition holds", async () => {
  await using tikv = await startTikv()
  const found = await atEndpoint(tikv.address, ({ records }) =>
    Effect.forEach(
      [
        ["", "first"],
        ["", "late"],
        ["first", "second"],
        ["first", "late"]
      ],
      ([expected, text]) =>
        Effect.andThen(
          records.update({ onlyIf: { name: "fence", text: expected }, put: [{ name: "fence", text }] }),
          records.get("fence")
        )
    )
  )
  expect(found).toEqual(["first", "first", "second", "second"])
})

test("compare refuses one database as both sides, and --follow names what does not fit", async () => {
  await using workplace = makeWorkplace()
  await using tikv = await startTikv()
  const { path, to } = await archiveWith(workplace.directory, { hasRaw: false })
  for (const [line, refusal] of [
    [`compare ${tikv.cluster.address}`, "are the same database"],
    [`--data ${path} compare ${path}/../old`, "are the same database"],
    [`restore ${to}-typo --follow`, `${to}-typo holds none`],
    [`restore ${to} --follow --at 2026-01-01T00:00:00Z`, "takes no --at"],
    [`--data ${path}-new restore ${to} --follow`, "not --data"]
  ]) {
    const address = line.startsWith("--data") ? usualAddress : tikv.address
    expect(await textAt(address, ...line.split(" "))).toEndWith(refusal)
  }
})

huntTest("Ctrl-C of a continuous backup sends the last raw keys of a cluster", async () => {
  await using workplace = makeWorkplace()
  await using tikv = await startTikv({ apiVersion: "V2" })
  await using db = await connect(tikv.address, { apiVersion: "V2" })
  const [to, copy] = ["archive", "copy"].map((name) => join(workplace.directory, name))
  await db.raw.put("session", "1")
  const writer = startAt(tikv.address, "backup", to, "--follow")
  await until(async () => (await db.backupStatus())?.state === "following")
  await db.raw.put("session", "2", { ttlSeconds: 3_600 })
  await writer.stop()
  await runAt(usualAddress, "--data", copy, "restore", to)
  expect(await textAt(tikv.address, "compare", copy)).toBe("1 key compared, all equal")
})

test("a continuous backup of TiKV holds old versions, shows in the status, and leads back to ReefKV", async () => {
  await using workplace = makeWorkplace()
  await using tikv = await startTikv()
  await using db = await connect(tikv.address)
  const to = join(workplace.directory, "archive")
  const scope = Scope.makeUnsafe()
  await using _ = { [Symbol.asyncDispose]: () => Effect.runPromise(Scope.close(scope, Exit.void)) }
  const { address: back } = await Effect.runPromise(Scope.provide(makeRealCluster(1, { apiVersion: "DUAL" }), scope))
  await db.in(rows).put([1], 1)
  const setting = { key: Buffer.from("/shop/setting"), value: Buffer.from("1"), expiresAt: 0 }
  await atEndpoint(tikv.address, ({ etcd, records }) => Effect.andThen(records.set("own", "1"), etcd!.write([setting])))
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
  expect(Exit.hasFails(await startAt(tikv.address, "compare", back).ended)).toBe(true)
  const ofEtcd = await atEndpoint(back, ({ etcd }) =>
    etcd!.pages({ start: Buffer.from("/r"), end: Buffer.from("/t") }, 0n)
  )
  expect(ofEtcd?.map(({ key }) => `${Buffer.from(key)}`)).toEqual(["/shop/setting"])

  await runAt(tikv.address, "backup", to, "--forget")
  expect(await db.backupStatus()).toBeUndefined()
  const holds = tikv
    .sent(/UpdateServiceGCSafePoint/)
    .filter(({ serviceId }) => `${Buffer.from(serviceId)}`.includes("-log-"))
  expect([holds[0].ttl, holds.at(-1).ttl]).toEqual([86_400n, 0n])
})

test("a TiKV with V2 follows an archive with raw keys, and refuses programs until the restore is finished", async () => {
  await using workplace = makeWorkplace()
  await using tikv = await startTikv({ apiVersion: "V2" })
  const { path, to } = await archiveWith(workplace.directory, { hasRaw: true })
  const follower = startAt(tikv.address, "restore", to, "--follow")
  await until(async () => (await textAt(tikv.address, "compare", path)).endsWith("all equal"))
  expect(await textAt(tikv.address, "status")).toContain("CRITICAL  a restore is not finished")
  const options = { apiVersion: "V2" } as const
  expect(await connect(tikv.address, options).catch(String)).toContain("half restored, and follows an archive")
  const lines = join(workplace.directory, "lines.jsonl")
  writeFileSync(lines, '{"key":"a","value":"1"}\n')
  for (const write of [
    ["put", "a", "1"],
    ["delete", "session"],
    ["queue", "pause", "mails"],
    ["import", "--txn", lines]
  ]) {
    expect(await textAt(tikv.address, ...write)).toContain("is half restored")
  }
  for (const write of [
    ["import", lines, "--collection", "rows"],
    ["check-indexes", "--repair"]
  ]) {
    expect(await runAt(tikv.address, ...write)).toContain("is half restored")
  }
  // TiKV cannot refuse a late raw write of the follower.
  for (const args of [[to], [to, "--follow"], ["--abandon"]]) {
    expect(await textAt(tikv.address, "restore", ...args)).toContain("run this again with --previous-ended")
  }
  await follower.stop()
  expect(await textAt(tikv.address, "restore", to, "--previous-ended")).toContain("all keys restored")
  // As the other side, a cluster is not asked on its status ports.
  expect(await textAt(usualAddress, "--data", path, "compare", tikv.address)).toEndWith("all equal")
  await using db = await connect(tikv.address, options)
  expect(await db.in(rows).count()).toBe(3)
  expect(await db.raw.getTtl("session")).toBeGreaterThan(3_000)
})

test("a keyspace that follows an archive refuses only its own programs", async () => {
  await using workplace = makeWorkplace()
  await using tikv = await startTikv({ apiVersion: "V2" })
  const { path, to } = await archiveWith(workplace.directory, { hasRaw: true })
  await fetch(`http://${tikv.cluster.address}/pd/api/v2/keyspaces`, { method: "POST", body: '{"name":"shop"}' })
  const follower = startAt(tikv.address, "--keyspace", "shop", "restore", to, "--follow")
  const compare = () => textAt(usualAddress, "--data", path, "compare", tikv.address, "--other-keyspace", "shop")
  await until(async () => (await compare()).endsWith("all equal"))
  await follower.stop()
  expect(await connect(tikv.address, { apiVersion: "V2", keyspace: "shop" }).catch(String)).toContain("half restored")
  await using other = await connect(tikv.address, { apiVersion: "V2" })
  expect(await other.in(rows).count()).toBe(0)
})

test("a default TiKV refuses raw keys before any write, and takes an archive without them", async () => {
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

test("manual backup, restore, export and import work on TiKV, and the readers hold old versions", async () => {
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

test("a restore waits for a PD that is a little behind the backup, and refuses one that is far behind", async () => {
  await using tikv = await startTikv()
  const story = Effect.gen(function* () {
    const { data, raiseTimestamps } = yield* connectEndpoint({ endpoints: [tikv.address] })
    const nowMs = physicalMsOf(yield* data.timestamp)
    const soon = composeTimestamp(nowMs + 1_500, 0)
    yield* raiseTimestamps(soon)
    expect(yield* data.timestamp).toBeGreaterThan(soon)
    const { message } = yield* Effect.flip(raiseTimestamps(composeTimestamp(nowMs + 3_600_000, 0)))
    expect(message).toContain("TiKV's PD cannot move it")
  })
  await Effect.runPromise(Effect.scoped(story))
})
