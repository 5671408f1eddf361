/** The requests of a client whose store, in another process, can take timestamps. `ts` asks the scheduler for one. */
import { afterEach, beforeEach, describe, expect, spyOn, test } from "bun:test"
import { makeKv } from "@reefkv/client"
import { kvrpcpb, STORE_FEATURES, StoreFeature } from "@reefkv/wire"
import { Effect } from "effect"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { makeClients } from "../../../client/src/clients/makeClients.ts"
import { formOf } from "../../../embedded/src/inProcess/StorePart.ts"
import { collection, type Database, unchecked } from "../../../reefkv/src/index.ts"
import { makeDatabase } from "../../src/database/makeDatabase.ts"

const of08 = StoreFeature.read | StoreFeature.timestamp
const text = (value) => value && new TextDecoder().decode(value)

let world: VirtualStore
let store: VirtualStore["store"]
let clients: Pick<VirtualStore, "raw" | "txn">
let pd: VirtualStore["parts"][number]["pd"]
let features: number
let sent: Array<string>
/** Stands between the client and the store. `pass` sends the request on. */
let link: (ticket, pass: (ticket) => void) => void

const requestsOf = async (call: () => Promise<unknown>): Promise<string> => {
  sent = []
  await call()
  return sent.join(" ")
}
/** Intercepts the next request of this kind. */
const once = (kind: string, handle: typeof link): void => {
  const before = link
  link = (ticket, pass) => {
    if (ticket.request.case !== kind) return before(ticket, pass)
    link = before
    handle(ticket, pass)
  }
}
const append = (keys: string, options?, beforeCommit?) =>
  store.transaction(async (txn) => {
    const value = await txn.getString("a")
    for (const key of keys) txn.put(key, `${value}+`)
    await beforeCommit?.()
  }, options)
const stored = (key: string) => world.store.snapshot().getString(key)
const commitTsOf = async (key: string) =>
  world.run(world.txn.commitTsAt(new TextEncoder().encode(key), await world.store.snapshot().timestamp()))

beforeEach(async () => {
  world = await virtualStore()
  features = STORE_FEATURES
  sent = []
  link = (ticket, pass) => pass(ticket)
  await world.store.transaction(async (txn) => {
    for (const key of "abcxyz") txn.put(key, key)
  })
  const [part] = world.parts
  const form = formOf(part)
  const connected = (id) => {
    const connection = part.stores.connected(id)
    const inner = connection.lane()
    const send = (ticket) => {
      sent.push(ticket.request.case)
      queueMicrotask(() => link(ticket, (one) => inner.send(one)))
    }
    return { ...connection, lane: () => ({ features, send, withdraw: (one) => inner.withdraw(one) }) }
  }
  pd = {
    ...part.pd,
    onStoreTimestamp: () => {},
    timestamp: (deadlineMs) => Effect.suspend(() => sent.push("ts") && part.pd.timestamp(deadlineMs)),
    timestampAtOnce: (...listeners) => sent.push("ts") && queueMicrotask(() => part.pd.timestampAtOnce(...listeners))
  }
  const makeStores = () => Effect.succeed({ ...part.stores, connected, readNow: undefined })
  // A raw client that has the codec of transactional keys splits their regions.
  clients = await world.run(makeClients({ ...form, rawCodec: form.txnCodec, pd, makeStores, options: {} }))
  await world.run(clients.raw.splitRegions(["m"]))
  await world.clock.pause(1_000)
  store = makeKv(clients, async () => {})
  await store.snapshot().scan().toArray()
})
afterEach(() => world.close())

describe("a first read", () => {
  const valuesOf = async (scan) => (await scan.toArray()).map(([, value]) => text(value)).join("")
  const reads = {
    get: (from) => from.getString("b"),
    batchGet: async (from) => (await from.getMany(["a", "absent", "b"])).map(text).join(""),
    scan: (from) => valuesOf(from.scan({ start: "a", limit: 2 }))
  }
  const kinds = Object.keys(reads)

  test.each(kinds)("%s brings the timestamp, which later reads keep", async (kind) => {
    const snapshot = store.snapshot()
    const expected = await reads[kind](world.store.snapshot())
    const read = async () => expect(await reads[kind](snapshot)).toBe(expected)
    expect(await requestsOf(read)).toBe("read")
    await append("ab")
    expect(await requestsOf(read)).toBe(kind)
  })

  test.each(kinds)("%s asks the scheduler if the store takes no timestamps", async (kind) => {
    features = StoreFeature.read
    expect(await requestsOf(() => reads[kind](store.snapshot()))).toBe(`ts ${kind}`)
  })

  test.each(kinds)("%s that meets a lock still brings the timestamp", async (kind) => {
    link = (ticket, pass) => ticket.request.case === "commit" || pass(ticket)
    await append("bz", { isolation: "snapshot" })
    await world.clock.pause(1)
    const requests = await requestsOf(async () => expect(await reads[kind](store.snapshot())).toEndWith("a+"))
    expect(requests).toStartWith(`read ${kind} `)
  })

  test.each(kinds)("%s is checked by a serializable transaction", async (kind) => {
    let runs = 0
    const body = async (txn) => {
      await reads[kind](txn)
      if (++runs === 1) await world.store.transaction(async (other) => other.put("b", "new"))
      txn.put("c", "")
    }
    await store.transaction(body, { isolation: "serializable" })
    expect(runs).toBe(2)
  })

  test("a short scan goes on in the next region, and sees the transaction's writes", async () => {
    expect(await valuesOf(store.snapshot().scan({ limit: 5, reverse: true }))).toBe("zyxcb")
    await store.transaction(async (txn) => {
      txn.delete("a")
      txn.put("c", "!")
      expect(await valuesOf(txn.scan({ limit: 3 }))).toBe("b!x")
    })
  })

  test("a scan of keys returns no values", async () => {
    expect(await valuesOf(store.snapshot().scan({ limit: 2, keysOnly: true }))).toBe("")
  })

  test("other calls wait for its timestamp", async () => {
    const snapshot = store.snapshot()
    const all = () => Promise.all([snapshot.get("a"), snapshot.get("b"), snapshot.timestamp()])
    expect(await requestsOf(all)).toBe("read get")
  })

  test.each(kinds)("%s without an answer leaves half of its time to the ordinary requests", async (kind) => {
    once("read", () => {})
    const startMs = world.clock.nowMs()
    expect(await requestsOf(() => reads[kind](store.snapshot({ timeoutMs: 800 })))).toBe(`read ts ${kind}`)
    expect(world.clock.nowMs() - startMs).toBeWithin(400, 500)
  })

  test.each(kinds)("%s is not used at a given timestamp, or for replicas", async (kind) => {
    const before = world.store.snapshot()
    const expected = await reads[kind](before)
    await append("ab")
    expect(await reads[kind](store.snapshot({ timestamp: await before.timestamp() }))).toBe(expected)
    expect(await requestsOf(() => reads[kind](store.snapshot({ fromReplicas: true })))).toBe(`ts ${kind}`)
  })

  test("is not repeated on a connection that takes no timestamps", async () => {
    once("read", ({ waiter }) => {
      features = StoreFeature.read
      waiter.onLost(undefined, true)
    })
    expect(await requestsOf(() => store.snapshot().get("a"))).toBe("read ts get")
  })

  test("outdates the known clock offset, and so does a commit", async () => {
    using outdated = spyOn(pd, "onStoreTimestamp")
    await append("a", undefined, () => expect(outdated).toHaveBeenCalledTimes(1))
    expect(outdated).toHaveBeenCalledTimes(2)
  })

  test("other calls go on while it gets no answer, and it is then repeated at their timestamp", async () => {
    let release: () => void
    once("read", (ticket, pass) => {
      release = () => pass(ticket)
    })
    const snapshot = store.snapshot()
    const first = snapshot.getString("a")
    expect(await requestsOf(() => snapshot.get("z"))).toBe("ts get")
    await append("a")
    release()
    expect(await first).toBe("a")
  })

  test("other calls go on if it is interrupted", async () => {
    once("read", () => {})
    const snapshot = clients.txn.snapshot()
    const both = [Effect.timeoutOption(snapshot.get("a"), 10), Effect.delay(snapshot.get("z"), 1)]
    expect(text((await world.run(Effect.all(both, { concurrency: 2 })))[1])).toBe("z")
  })

  test("is repeated if the commit has taken the start timestamp before its answer", async () => {
    once("read", (ticket, pass) => world.clock.pause(10).then(() => pass(ticket)))
    let unawaited: Promise<string>
    await store.transaction(async (txn) => {
      unawaited = txn.getString("a")
      txn.put("a", "new")
    })
    expect(await unawaited).toBe("a")
  })
})

describe("a commit", () => {
  const lacking = { case: "prewrite", value: kvrpcpb.PrewriteResponse.create({ lacksTimestamp: true }) }
  const decline = () => once("prewrite", ({ waiter }) => waiter.onReply(lacking))
  const announce = (announced: number) => () => {
    features = announced
  }

  test.each([
    ["in one region", "b", "snapshot", () => {}, "read prewrite"],
    ["with checked reads", "b", "serializable", () => {}, "read prewrite"],
    ["in two regions", "bz", "snapshot", () => {}, "read prewrite prewrite"],
    ["on a store of 0.8", "b", "snapshot", announce(of08), "read ts prewrite"],
    ["on a store without extensions", "b", "snapshot", announce(0), "ts get ts prewrite"],
    ["that the store declines", "b", "snapshot", decline, "read prewrite ts prewrite"],
    ["with checked reads that the store declines", "b", "serializable", decline, "read prewrite ts prewrite"],
    ["that one of two regions declines", "bz", "snapshot", decline, "read prewrite prewrite prewrite prewrite ts"]
  ])("%s lies above every timestamp from before it began", async (_, keys, isolation, arrange, expected) => {
    arrange()
    let before: bigint
    const takeTimestamp = async () => {
      await world.clock.pause(1)
      before = await world.store.snapshot().timestamp()
    }
    const requests = await requestsOf(() => append(keys, { isolation }, takeTimestamp))
    expect(requests.replaceAll(" commit", "")).toBe(expected)
    for (const key of keys) expect(await commitTsOf(key)).toBeGreaterThan(before)
  })

  test.each([STORE_FEATURES, of08])("with locks and checked reads lies above them too (features %d)", async (own) => {
    features = own
    const body = async (txn) => {
      await txn.get("a")
      await txn.lock(["b"])
      txn.put("b", "new")
      await world.clock.pause(1)
      return world.store.snapshot().timestamp()
    }
    const before = await store.transaction(body, { isolation: "serializable" })
    expect(await commitTsOf("b")).toBeGreaterThan(before)
  })

  test.each(["b", "bz"])("of %s does not use the older timestamp of a read that was not awaited", async (keys) => {
    once("read", (ticket, pass) =>
      pass({ ...ticket, waiter: { onReply: (reply) => world.clock.pause(5).then(() => ticket.waiter.onReply(reply)) } })
    )
    const { before, unawaited } = await store.transaction(async (txn) => {
      const unawaited = txn.get("a")
      for (const key of keys) txn.put(key, "new")
      await world.clock.pause(2)
      return { before: await world.store.snapshot().timestamp(), unawaited }
    })
    await unawaited
    expect(await commitTsOf("b")).toBeGreaterThan(before)
  })

  test.each([
    ["applied", STORE_FEATURES, "read prewrite prewrite"],
    ["applied", of08, "read prewrite prewrite"],
    ["not applied", STORE_FEATURES, "read prewrite prewrite"],
    ["not applied", of08, "read prewrite prewrite checkSecondaryLocks ts commit"]
  ])("that was %s without an answer is written once (the next store has features %d)", async (how, next, expected) => {
    let arriveLate: () => void
    once("prewrite", (ticket, pass) => {
      const lose = () => {
        features = next
        ticket.waiter.onLost(undefined, true)
      }
      arriveLate = () => pass({ ...ticket, waiter: undefined })
      if (how === "applied") pass({ ...ticket, waiter: { onReply: lose } })
      else lose()
    })
    expect((await requestsOf(() => append("a"))).replace("commit commit", "commit")).toBe(expected)
    const commitTs = await commitTsOf("a")
    arriveLate()
    await world.clock.pause(10)
    expect([await stored("a"), await commitTsOf("a")]).toEqual(["a+", commitTs])
  })
})

describe("an insert in a transaction", () => {
  const users = collection("users", { key: [Number], value: unchecked(), unique: ["mail", "name"] })
  let db: Database
  const insert = (...rows) => db.transaction((tx) => Promise.all(rows.map((row) => tx.in(users).insert(...row))))

  beforeEach(async () => {
    db = makeDatabase(store, { leaseMs: 60_000, onEvent: () => {}, clock: world.clock })
    await db.in(users).put(1, { mail: 1, name: 1 }, { ttl: "100ms" })
    await world.clock.pause(1)
  })
  afterEach(() => db.close())

  test("reads its row and its unique entries with one request", async () => {
    expect(await requestsOf(() => insert([2, { mail: 2, name: 2 }]))).toBe("read prewrite")
  })

  test("sends these reads together after an earlier read too", async () => {
    let sentBeforeAnswer: string
    once("get", async (ticket, pass) => {
      await world.clock.pause(1)
      sentBeforeAnswer = sent.join(" ")
      pass(ticket)
    })
    const body = (tx) =>
      tx
        .in(users)
        .get(9)
        .then(() => tx.in(users).insert(2, { mail: 2, name: 1 }))
    await expect(requestsOf(() => db.transaction(body))).rejects.toMatchObject({ reason: "taken", field: "name" })
    expect(sentBeforeAnswer).toBe("read get get get")
  })

  test("reports the row first, and then the first index that is taken", async () => {
    await expect(insert([1, { mail: 1, name: 1 }])).rejects.toMatchObject({ reason: "exists" })
    await expect(insert([2, { mail: 1, name: 1 }])).rejects.toMatchObject({ reason: "taken", field: "mail" })
    await expect(insert([2, { mail: 2, name: 1 }])).rejects.toMatchObject({ reason: "taken", field: "name" })
  })

  test.each([
    ["a value that it has not needed", () => world.process().in(users).put(9, { mail: 2 }), 1],
    ["the row that it has found", () => world.process().in(users).delete(1), 2]
  ])("a serializable one that fails with exists, after a change of %s", async (_, change, expected) => {
    let runs = 0
    const body = async (tx) => {
      await tx
        .in(users)
        .insert(1, { mail: 2 })
        .catch(({ reason }) => expect(reason).toBe("exists"))
      if (++runs === 1) await change()
      await tx.in(users).put(5, {})
    }
    await db.transaction(body, { isolation: "serializable" })
    expect(runs).toBe(expected)
  })

  test("a slow serializable one that has counted still commits in one phase", async () => {
    const notes = collection("notes", { key: [Number], value: unchecked() })
    await db.in(users).delete(1)
    await db.in(notes).put(0, {})
    const body = async (tx) => {
      await tx.in(notes).insert(await tx.in(notes).count(), {})
      await world.clock.pause(300)
      sent = []
    }
    await db.transaction(body, { isolation: "serializable" })
    expect(sent).toEqual(["ts", "prewrite"])
  })

  test("sees an earlier insert that the program has not awaited", async () => {
    await expect(insert([2, { name: 2 }], [3, { name: 2 }])).rejects.toMatchObject({ reason: "taken", key: [3] })
  })

  test.each([1, 2])("row %d takes the values of an expired row", async (id) => {
    await world.clock.pause(100)
    await insert([id, { mail: 1, name: 1 }])
    for (const field of ["mail", "name"]) expect((await db.in(users).getBy(field, 1))[0]).toEqual([id])
  })
})
