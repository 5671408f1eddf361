/** A fast path can decline a part of a read. The answer must be complete all the same. */
import { afterEach, beforeEach, describe, expect, spyOn, test } from "bun:test"
import type { Entry } from "@reefkv/client"
import { makeKv } from "@reefkv/client"
import { STORE_FEATURES } from "@reefkv/wire"
import { Effect } from "effect"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { makeClients } from "../../../client/src/clients/makeClients.ts"
import { StoreReader } from "../../../client/src/txn/reads/StoreReader.ts"
import { clientsOfPart, formOf } from "../../../embedded/src/inProcess/StorePart.ts"
import { entryPages, read, readOnce } from "../../src/store/read.ts"

const bytes = (text: string) => new TextEncoder().encode(text)
const text = (value: Uint8Array | undefined) => value && new TextDecoder().decode(value)
const keysOf = (entries: ReadonlyArray<Entry>) => entries.map(([key]) => text(key)).join("")
const range = { start: bytes("a"), end: bytes("z") }

let world: VirtualStore
/** The requests that the clients of `connect` have sent. */
let sent: Array<string>

/** A client that sends requests, as to a store in another process. `isLost` drops a request. */
const connect = async (isRemote: boolean, isLost: (kind: string) => boolean = () => false) => {
  const [part] = world.parts
  const connected = (id) => {
    const connection = part.stores.connected(id)
    const inner = connection.lane()
    const send = (ticket) => {
      sent.push(ticket.request.case)
      if (!isLost(ticket.request.case)) queueMicrotask(() => inner.send(ticket))
    }
    return { ...connection, lane: () => ({ features: STORE_FEATURES, send, withdraw: (one) => inner.withdraw(one) }) }
  }
  const stores = { ...part.stores, connected, ...(isRemote && { readNow: undefined }) }
  const store = makeKv(await world.run(clientsOfPart({ ...part, stores }, {})), async () => {})
  // The client learns the regions and the features of the store.
  await store.snapshot().scan(range).toArray()
  return store
}

/** Commits the value "new" at the keys "a" and "e", but leaves their locks behind, like a client that crashes. */
const leaveLock = async () => {
  const writer = await connect(true, (kind) => kind === "commit")
  await writer.transaction(async (txn) => {
    for (const key of "ae") txn.put(key, "new")
  })
}

beforeEach(async () => {
  world = await virtualStore()
  sent = []
  await world.store.transaction(async (txn) => {
    for (const key of "abcdef") txn.put(key, "old")
  })
  // A raw client that has the codec of transactional keys splits their regions.
  const [part] = world.parts
  const form = formOf(part)
  const makeStores = () => Effect.succeed(part.stores)
  const { raw } = await world.run(
    makeClients({ ...form, rawCodec: form.txnCodec, pd: part.pd, makeStores, options: {} })
  )
  expect(await world.run(raw.splitRegions(["d"]))).not.toBeEmpty()
  await world.clock.pause(1_000)
})
afterEach(() => world.close())

describe.each([
  ["in this process", false],
  ["in another process", true]
])("a store %s", (_, isRemote) => {
  test("returns the value of a locked key as the first read of a call", async () => {
    const store = await connect(isRemote)
    await leaveLock()
    const source = Object.assign(() => store.snapshot(), {
      newest: () => (isRemote ? undefined : store.txnClient.newest)
    })
    expect((await readOnce(source, [bytes("e")])).values.map(text)).toEqual(["new"])
  })

  test("returns the values of a locked key and of the keys after it", async () => {
    const store = await connect(isRemote)
    await leaveLock()
    const values = await read(store.snapshot(), [..."dexf"].map(bytes))
    expect(values.map(text)).toEqual(["old", "new", undefined, "old"])
  })

  test.each([
    [false, "abcde"],
    [true, "fedcb"]
  ])("fills a page from two regions (reverse: %p)", async (reverse, expected) => {
    const store = await connect(isRemote)
    const page = { range, limit: 5, reverse }
    expect(keysOf(await read(store.snapshot(), page))).toBe(expected)
    const [values, entries] = await read(store.snapshot(), [bytes("a")], page)
    expect([values.map(text), keysOf(entries)]).toEqual([["old"], expected])
  })
})

test.each([
  ["reads all pages", false],
  ["leaves early", true]
])("a scan holds its versions while it is paused, and releases them when the loop %s", async (_, leavesEarly) => {
  const store = await connect(false)
  /** A client with a hold renews it with one read per second. */
  const isHolding = async () => {
    sent = []
    await world.clock.pause(3_000)
    return sent.includes("get")
  }
  const snapshot = store.snapshot()
  // The spy keeps the hold reachable, so that the garbage collector cannot end it.
  using holds = spyOn(StoreReader.prototype, "hold")
  for await (const page of entryPages(snapshot, range, 10, false)) {
    if (keysOf(page) === "abc") expect(await isHolding()).toBe(true)
    if (leavesEarly) break
  }
  expect([await isHolding(), holds.mock.results.length]).toEqual([false, 1])
})
