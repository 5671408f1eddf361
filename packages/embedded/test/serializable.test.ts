/** The commit of serializable transactions, request by request, on an embedded store. */
import { expect, test } from "bun:test"
import { makeClients } from "@reefkv/network-client/internal"
import { TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { makeKv, openClients } from "../../client/src/facade/Kv.ts"
import { open } from "../../client/src/index.ts"
import { clientsOfPart, formOf } from "../src/inProcess/StorePart.ts"
import { until } from "./sharingProcesses.ts"

/**
 * `kv` is a second client of `store`, whose requests are listed in `sent`. A request waits for the promise that `hooks.before`
 * returns for it. Unless `isInProcess` is set, the client does not know that the store is in its process.
 */
const observed = async ({ isInProcess = false } = {}) => {
  const store = await open()
  const part = store.embedded.parts[0]
  const sent = []
  const hooks = { before: (_request) => undefined }
  const observe = (connection) => {
    const inner = connection.lane()
    const lane = Object.create(inner)
    lane.send = (ticket) => {
      sent.push(ticket.request)
      const waiting = hooks.before(ticket.request)
      if (waiting === undefined) inner.send(ticket)
      else void waiting.then(() => inner.send(ticket))
    }
    return { ...connection, lane: () => lane }
  }
  const stores = {
    ...part.stores,
    ...(isInProcess ? {} : { readNow: undefined }),
    connected: (id) => observe(part.stores.connected(id))
  }
  const { clients, close } = await openClients(clientsOfPart({ ...part, stores }, { isolation: "serializable" }))
  const kv = makeKv(clients, close)
  // The first commit of a region can need two phases.
  await store.transaction((tx) => tx.put("a", "1"))
  await kv.snapshot().get("a")
  sent.length = 0
  const names = () => sent.map((request) => request.case)
  return { store, kv, sent, names, hooks, [Symbol.asyncDispose]: () => kv.close().then(store.close) }
}

/** A raw client that has the codec of transactional keys splits their regions. */
const splitAt = async (store, keys) => {
  const part = store.embedded.parts[0]
  const form = formOf(part)
  const parts = {
    ...form,
    rawCodec: form.txnCodec,
    pd: part.pd,
    makeStores: () => Effect.succeed(part.stores),
    options: {}
  }
  const split = Effect.flatMap(makeClients(parts), ({ raw }) => raw.splitRegions(keys))
  expect((await Effect.runPromise(Effect.scoped(split))).length).toBeGreaterThanOrEqual(keys.length)
}

const copy = (from, to) => async (tx) => tx.put(to, (await tx.get(from)) ?? "none")

/** Calls `work` when the transaction has its locks and its commit timestamp, before each check. */
const beforeCheck = (tx, work) =>
  tx.limitCommit({
    timestamp: 1n,
    renew: async () => {
      await work()
      return TIMESTAMP_MAX
    }
  })

test("with a store in the process, keys and ranges are checked without a second phase", async () => {
  await using setup = await observed({ isInProcess: true })
  await setup.kv.transaction(async (tx) => {
    await tx.scan({ prefix: "a" }).toArray()
    await copy("c", "b")(tx)
  })
  expect(setup.names()).toEqual(["scan", "prewrite"])
  expect(await setup.store.snapshot().getString("b")).toBe("none")
})

test("with a store in the process, a snapshot that was taken before the commit does not see it", async () => {
  await using setup = await observed({ isInProcess: true })
  const earlier = setup.store.snapshot()
  await setup.kv.transaction(async (tx) => {
    await copy("a", "b")(tx)
    // The store learns of this timestamp only by a read, and the snapshot reads after the commit.
    await earlier.timestamp()
  })
  expect([await earlier.getString("b"), await setup.store.snapshot().getString("b")]).toEqual([undefined, "1"])
})

test("with a store in the process, a commit between the check and the prewrite is noticed", async () => {
  await using setup = await observed({ isInProcess: true })
  setup.hooks.before = (request) => {
    if (request.case !== "prewrite") return undefined
    setup.hooks.before = () => undefined
    return setup.store.transaction(async (tx) => tx.put("a", `b was ${await tx.getString("b")}`), {
      isolation: "serializable"
    })
  }
  await setup.kv.transaction(copy("a", "b"))
  expect(await setup.store.snapshot().getString("b")).toBe("b was undefined")
})

test.each(["optimistic", "pessimistic"])("a reader cannot push an %s transaction into another check", async (kind) => {
  await using setup = await observed()
  let reading: Promise<string>
  await setup.kv.transaction(async (tx) => {
    if (kind === "pessimistic") await tx.lock(["b"])
    await copy("a", "b")(tx)
    beforeCheck(tx, () => {
      reading ??= setup.kv.snapshot().getString("b")
      return until(() => setup.names().includes("checkTxnStatus"))
    })
  })
  expect(await reading).toBe("1")
  expect(setup.names().filter((name) => name === "commit")).toHaveLength(1)
})

test("of two transactions whose checks meet each other's locks, the older one runs again", async () => {
  await using setup = await observed()
  const runs = { older: 0, newer: 0 }
  let locked = 0
  const run = (name, from, to) =>
    setup.kv.transaction(async (tx) => {
      runs[name]++
      await copy(from, to)(tx)
      beforeCheck(tx, () => {
        locked++
        return until(() => locked >= 2)
      })
    })
  await Promise.all([run("older", "a", "b"), run("newer", "b", "a")])
  expect(runs).toEqual({ older: 2, newer: 1 })
  expect(await setup.store.snapshot().getString("b")).toBe("none")
})

test("a scan that goes on after the commit fails, because its pages were not checked", async () => {
  await using setup = await observed()
  await setup.store.transaction((tx) => {
    for (let i = 0; i < 600; i++) tx.put(`p${i}`, "v")
  })
  const pages = await setup.kv.transaction(async (tx) => {
    const iterator = tx.scan({ prefix: "p" }).pages()[Symbol.asyncIterator]()
    await iterator.next()
    tx.put("b", "1")
    return iterator
  })
  await expect(pages.next()).rejects.toThrow("the transaction has ended")
})

test.each([false, true])("a new key in one of many sparse regions is noticed (reverse: %p)", async (reverse) => {
  await using store = await open({ isolation: "serializable" })
  const { txnClient } = store
  await store.transaction((tx) => tx.put("r00", "v"))
  await splitAt(
    store,
    Array.from({ length: 20 }, (_, i) => `r${10 + i}`)
  )
  let runs = 0
  await store.transaction(async (tx) => {
    const found = await tx.scan({ prefix: "r", reverse }).toArray()
    if (++runs === 1) await Effect.runPromise(txnClient.transaction((txn) => Effect.sync(() => txn.put("r20x", "v"))))
    tx.put("count", String(found.length))
  })
  expect(await store.snapshot().getString("count")).toBe("2")
})
