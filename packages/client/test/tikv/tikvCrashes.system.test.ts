/** Calls that can crash a TiKV store are not sent to it, and our stores still serve them. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { allowsRestart, metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { connectData } from "../../../backup/src/endpoint/connectEndpoint.ts"
import { jsonAt, runAt } from "../../../ctl/test/support/runCtl.ts"
import { toBytes } from "../../src/contract/Bytes.ts"
import { connect } from "../../src/facade/connect.ts"
import type { Kv } from "../../src/facade/Kv.ts"
import type { Layer } from "./Behaviour.ts"
import { likeTikv } from "./likeTikv.ts"
import { failureOf, until, withClients } from "./withClients.ts"

let t: Awaited<ReturnType<typeof withClients>>

beforeAll(async () => {
  t = await withClients({ isReleasedPd: true })
}, 120_000)
afterEach(() => t.assertNothingForbidden())
afterAll(() => t[Symbol.asyncDispose]())

const expectNoWrites = async (kv: Kv, options: object, cause: string): Promise<void> => {
  const writes = [
    kv.put("k", "v", options),
    kv.putMany([["k", "v"]], options),
    kv.delete("k", options),
    kv.deleteMany(["k"], options),
    kv.deleteRange({ prefix: "k" }, options),
    kv.compareAndSwap("k", undefined, "v", options)
  ]
  for (const error of await Promise.all(writes.map(failureOf))) {
    expect(`${error?.reason}: ${error?.message}`).toMatch(new RegExp(`^refused: .*${cause}`))
  }
  expect(await kv.get("k", options)).toBeUndefined()
}

/** The scheduler names a newer store first. */
const withStore = (store: Partial<metapb.Store>): Layer => ({
  calls: {
    GetAllStores: async (request, next) => {
      const reply = await next(request)
      return { ...reply, stores: [metapb.Store.create({ id: 900, ...store }), ...reply.stores] }
    }
  }
})

test.each(["lock", "write"])("TiKV gets no raw write in the column family %s", async (columnFamily) => {
  await expectNoWrites(await t.connect(), { columnFamily }, "column family")
})

test("with V1, TiKV gets no raw write of a client that watches", async () => {
  await using kv = await connect(t.address)
  void failureOf(kv.watch({ prefix: "k" })[Symbol.asyncIterator]().next())
  await until(() => t.sent(/EventFeed/).length > 0)
  await expectNoWrites(kv, {}, "has used a watch")
})

test("TiKV is not asked for a commit in the future", async () => {
  const { txnClient } = await t.connect()
  const error = await Effect.runPromise(Effect.flip(txnClient.commitTsAt(toBytes("k"), 2n ** 63n)))
  expect(error.message).toContain("in the future of this TiKV cluster")
})

test("TiKV is not asked for a TTL because a store of ours has joined", async () => {
  await using front = await likeTikv(t.cluster.address)
  front.intercept(withStore({ address: t.address, apiVersion: "V1TTL" }))
  await using kv = await connect(front.address)
  expect((await failureOf(kv.getTtl("k"))).message).toContain("this TiKV has no TTLs")
  front.assertNothingForbidden()
})

test.each(["V1TTL", "V2"])("our stores with %s serve TTLs after a default TiKV has joined", async (apiVersion) => {
  const [{ address }] = await Effect.runPromise((await t.connect()).client.stores())
  await using other = await withClients({ apiVersion })
  await using ours = await likeTikv(other.cluster.address, { behaviours: [] })
  ours.intercept(withStore({ address, deployPath: "/bin" }))
  await using kv = await connect(ours.address)
  await kv.put("k", "v", { ttlSeconds: 1_000 })
  expect(await kv.getTtl("k")).toBeWithin(1, 1_002)
})

test.each(["has no mark", "joins later"])("beside a TiKV, a store of ours that %s serves all writes", async (how) => {
  const [{ address }] = await Effect.runPromise((await t.connect()).client.stores())
  await using ours = await likeTikv(t.cluster.address, { behaviours: [] })
  let lists = 0
  const GetAllStores = async (request, next) => {
    const reply = await next(request)
    const change = how === "has no mark" ? { apiVersion: "", run: undefined } : lists++ === 0 && { id: 800 }
    const tikv = metapb.Store.create({ id: 900, address, deployPath: "/bin" })
    return { ...reply, stores: [...reply.stores.map((store) => ({ ...store, ...change })), tikv] }
  }
  ours.intercept({ calls: { GetAllStores } })
  await using kv = await connect(ours.address)
  expect(await failureOf(kv.delete("k", { columnFamily: "lock" }))).toBeUndefined()
})

test("a backup can follow an empty TiKV with V1", async () => {
  const data = await Effect.runPromise(Effect.scoped(connectData({ endpoints: [t.address] })))
  expect(data.openCommitFeed).toBeFunction()
})

test("ctl neither follows the raw keys of V1, nor restores the column family write", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-crashes-"))
  try {
    await using ours = await connect(t.cluster.address)
    await ours.put("k", "v", { columnFamily: "write" })
    expect(await runAt(t.address, "backup", directory, "--follow")).toContain("would crash its stores")
    await runAt(t.address, "backup", directory)
    await ours.delete("k", { columnFamily: "write" })
    expect(await runAt(t.address, "restore", directory)).toContain("the backup has raw keys in the column family")
  } finally {
    rmSync(directory, { recursive: true })
  }
})

test("under PD, replicas for which there are no stores do not delay a restart", async () => {
  await runAt(t.address, "config", "max-replicas", "3")
  const { problems } = await jsonAt(t.address, "status")
  expect(problems.map(allowsRestart)).toEqual([true, true])
})
