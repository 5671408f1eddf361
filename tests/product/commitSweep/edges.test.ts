/** Rules of the commit that need more than one transaction with one accident, in the setting of the sweep. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { kindOf } from "./accidents.ts"
import { makeWorld, timeoutMs, type World } from "./World.ts"

/** Returns a client that knows both regions, and the kinds of the requests that it sends from now on. */
const connect = async (world: World, pdChanges?: object) => {
  const sent: Array<string> = []
  const client = await world.connect((request, network) => {
    sent.push(kindOf(request))
    return network(request)
  }, pdChanges)
  await world.run(client.snapshot().batchGet(["a", "x"]))
  sent.length = 0
  return { client, sent }
}

const beforeCommit = { reason: "deadline", message: expect.stringContaining("timed out before the commit") }

test("a commit that has waited behind another one until its deadline sends no prewrite", async () => {
  await using world = await makeWorld("ReefKV", {})
  const { client, sent } = await connect(world)
  world.network = async (request) => {
    await world.clock.pause(10)
    world.block(1_000)
    return world.deliver(request)
  }
  const first = client.transactionAsync((txn) => txn.put("a", "first"))
  const second = client.transactionAsync((txn) => txn.put("a", "second"), { timeoutMs: 1_000 })
  expect(await second.catch((error) => error)).toMatchObject(beforeCommit)
  await first
  expect(sent).toEqual(["prewrite:1pc"])
})

test("no further round of prewrites begins at the very moment of the deadline", async () => {
  await using world = await makeWorld("ReefKV", {})
  const { client, sent } = await connect(world)
  const deadlineMs = world.clock.nowMs() + timeoutMs
  world.network = async (request) => {
    if (sent.length === 1) await world.split(request.value.context, world.encoded("b"))
    const reply = await world.deliver(request)
    if (reply.value.regionError === undefined) world.block(deadlineMs - world.clock.nowMs())
    return reply
  }
  const call = client.transactionAsync((txn) => ["a", "c"].map((key) => txn.put(key, "new")))
  expect(await call.catch((error) => error)).toMatchObject(beforeCommit)
  expect(sent.at(-1)).toBe("batchRollback")
})

test.each([
  ["c", "prewrite:reads"],
  ["z", "prewrite"]
])("a serializable transaction that has scanned up to %s sends %s", async (end, kind) => {
  await using world = await makeWorld("ReefKV", {})
  const { client, sent } = await connect(world)
  const body = (txn) => Effect.map(Stream.runDrain(txn.scan({ start: "b", end })), () => txn.put("a", "new"))
  await world.run(client.transaction(body, { isolation: "serializable" }))
  expect(sent.filter((one) => one.startsWith("prewrite"))).toEqual([kind])
})

test("a serializable transaction that only locks validates a read that it has not awaited", async () => {
  await using world = await makeWorld("ReefKV", {})
  const { client } = await connect(world)
  world.network = async (request) => {
    if (request.case === "get") await world.clock.pause(100)
    return world.deliver(request)
  }
  let runs = 0
  await client.transactionAsync(
    async (txn) => {
      await world.run(txn.getForUpdate("a"))
      if (++runs > 1) return
      await world.rival.transactionAsync((rival) => rival.put("b", "changed"))
      void txn.getAsync("b")
    },
    { isolation: "serializable" }
  )
  expect(runs).toBe(2)
})

test("a client that does not know its servers yet asks them before it chooses the protocol", async () => {
  await using world = await makeWorld("ReefKV", {})
  let kind: { name: "ReefKV" } | undefined
  const learn = () =>
    Effect.sync(() => {
      kind = { name: "ReefKV" }
      return kind
    })
  const { client, sent } = await connect(world, { servers: { known: () => kind, learn } })
  kind = undefined
  await client.transactionAsync((txn) => ["a", "x"].map((key) => txn.put(key, "new")))
  expect(sent[0]).toBe("prewrite:async")
})

test("after giving way to a newer lock in a scanned range, the last attempt locks the start of that range", async () => {
  await using world = await makeWorld("ReefKV", {})
  const { client, sent } = await connect(world)
  const locked: Array<string> = []
  world.network = async (request) => {
    const { context, mutations } = request.value
    if (request.case === "pessimisticLock") locked.push(world.decoded(mutations[0].key))
    if (request.case === "prewrite" && sent.indexOf("prewrite") === sent.length - 1) {
      const key = world.encoded("c")
      const lock = { primaryLock: key, startVersion: await world.timestamp(), lockTtl: 50 }
      const value = kvrpcpb.PrewriteRequest.create({ context, mutations: [kvrpcpb.Mutation.create({ key })], ...lock })
      await world.deliver({ case: "prewrite", value })
    }
    return world.deliver(request)
  }
  const body = (txn) => Effect.map(Stream.runDrain(txn.scan({ start: "b", end: "z" })), () => txn.put("a", "new"))
  await world.run(client.transaction(body, { isolation: "serializable", attempts: 2 }))
  expect(locked).toEqual(["b"])
})
