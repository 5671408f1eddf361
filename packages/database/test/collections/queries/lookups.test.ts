/** Reads of collections with KvRead, from a store that the client takes for one in another process. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { makeKv } from "@reefkv/client"
import { STORE_FEATURES, StoreFeature } from "@reefkv/wire"
import { type VirtualStore, virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { clientsOfPart } from "../../../../embedded/src/inProcess/StorePart.ts"
import { collection, type Database, unchecked } from "../../../../reefkv/src/index.ts"
import { makeDatabase } from "../../../src/database/makeDatabase.ts"

const users = collection("users", { key: [Number], value: unchecked(), unique: ["email"], index: ["team"] })
const userOf = (id: number) => ({ email: id, team: "a" })
let world: VirtualStore
let db: Database
let other: Database
let features: () => number
let sent: Array<{ case: string; value }>

const team = (from, limit = 3) => from.in(users).by("team", "a", { reverse: true, limit }).values()
/** The requests of a get, a unique get and a short list. */
const readAll = async () => {
  sent = []
  expect(await db.in(users).get(1)).toEqual(userOf(1))
  expect(await db.in(users).getBy("email", 2)).toEqual([[2], userOf(2)])
  expect(await team(db)).toEqual([199, 198, 197].map(userOf))
  return sent.map((request) => (request.value.version === 0n ? "first read" : request.case))
}

beforeEach(async () => {
  world = await virtualStore()
  features = () => STORE_FEATURES
  sent = []
  const [part] = world.parts
  const connected = (id) => {
    const connection = part.stores.connected(id)
    const inner = connection.lane()
    const send = (ticket) => {
      sent.push(ticket.request)
      queueMicrotask(() => inner.send(ticket))
    }
    return { ...connection, lane: () => ({ features: features(), send, withdraw: (ticket) => inner.withdraw(ticket) }) }
  }
  const clients = await world.run(
    clientsOfPart({ ...part, stores: { ...part.stores, readNow: undefined, connected } }, {})
  )
  db = makeDatabase(
    makeKv(clients, async () => {}),
    { leaseMs: 100, onEvent: () => {}, clock: world.clock }
  )
  other = world.process()
  await other.in(users).putMany(Array.from({ length: 200 }, (_, id) => [[id], userOf(id)]))
  await readAll()
})
afterEach(async () => {
  await db.close()
  await world.close()
})

test("a store gets only what it has announced, and TiKV and older stores announce nothing", async () => {
  expect(await readAll()).toEqual(["first read", "first read", "first read"])
  features = () => StoreFeature.read
  expect(await readAll()).toEqual(["get", "read", "read"])
  features = () => 0
  expect(new Set(await readAll())).toEqual(new Set(["get", "batchGet", "scan"]))
})

test("a read is not sent if its connection is replaced after the client has chosen the command", async () => {
  const announced = [STORE_FEATURES]
  features = () => announced.pop() ?? 0
  expect(new Set(await readAll())).toEqual(new Set(["get", "batchGet", "scan"]))
})

test("a list goes on at the timestamp that the store has taken", async () => {
  const ids = []
  for await (const [[id]] of db.in(users).by("team", "a")) {
    if (ids.push(id) === 1) await other.in(users).delete(199)
  }
  expect(ids).toEqual(Array.from({ length: 200 }, (_, id) => id))
})

test("of two first reads at once, the second waits for the timestamp of the first", async () => {
  sent = []
  await db.transaction((tx) => Promise.all([team(tx), team(tx)]))
  const reads = sent.filter((request) => request.case === "read" || request.case === "scan")
  expect(reads.map((request) => [request.case, request.value.version === 0n])).toEqual([
    ["read", true],
    ["read", false]
  ])
})

test("expired rows take no places", async () => {
  for (const id of [199, 197]) await other.in(users).put(id, userOf(id), { ttl: "1s" })
  await readAll()
  await world.clock.pause(1_001)
  expect([await team(db), await db.in(users).getBy("email", 199), await db.in(users).get(199)]).toEqual([
    [198, 196, 195].map(userOf),
    undefined,
    undefined
  ])
})

test("a search notices that its index was dropped", async () => {
  await other.dropIndex(collection("users", { key: [Number], value: unchecked(), unique: ["email"] }), "team")
  expect(await team(db)).toEqual([199, 198, 197].map(userOf))
})

test("a transaction finds its own version of a row whose entry is unchanged", async () => {
  const changed = { ...userOf(199), age: 1 }
  await db.transaction(async (tx) => {
    await tx.in(users).put(199, changed)
    expect([await team(tx, 1), await tx.in(users).getBy("email", 199)]).toEqual([[changed], [[199], changed]])
  })
})

for (const [name, search] of Object.entries({ list: team, "unique get": (tx) => tx.in(users).getBy("email", 199) })) {
  test(`a serializable transaction runs again if a row of its ${name} has changed`, async () => {
    let runs = 0
    const body = async (tx) => {
      await search(tx)
      if (++runs === 1) await other.in(users).patch(199, { age: 1 })
      await tx.in(users).put(500, {})
    }
    await db.transaction(body, { isolation: "serializable" })
    expect(runs).toBe(2)
  })
}
