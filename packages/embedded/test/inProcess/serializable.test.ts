/** The commit of serializable transactions, request by request, on an embedded store. */

import { describe, expect, test } from "bun:test"
import { makeClients } from "@reefkv/client"
import { TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { useVirtualTime } from "../../../../tests/product/virtualTime.ts"
import { makeKv, openClients } from "../../../client/src/facade/Kv.ts"
import { open } from "../../src/clients/open.ts"
import { clientsOfPart, formOf } from "../../src/inProcess/StorePart.ts"
import { until } from "../sharingProcesses.ts"

/**
 * `kv` is a second client of `store`, whose requests are listed in `sent`. A request waits for the promise that `hooks.before`
 * returns for it. With `ignoresReads` the store does not know `PrewriteRequest.reads`, like one of 0.5.
 */
const observed = async ({ ignoresReads = false, isTikv = false } = {}) => {
  const store = await open()
  const part = store.embedded.parts[0]
  const sent = []
  const hooks = { before: (_request) => undefined }
  const observe = (connection) => {
    const inner = connection.lane()
    const lane = Object.create(inner)
    lane.send = (ticket) => {
      if (ignoresReads && ticket.request.case === "prewrite") ticket.request.value.reads = undefined
      sent.push(ticket.request)
      const waiting = hooks.before(ticket.request)
      if (waiting === undefined) inner.send(ticket)
      else void waiting.then(() => inner.send(ticket))
    }
    return { ...connection, lane: () => lane }
  }
  const stores = {
    ...part.stores,
    connected: (id) => observe(part.stores.connected(id))
  }
  const tikv = { name: "TiKV", isV1Ttl: false }
  const pd = isTikv ? { ...part.pd, servers: { known: () => tikv, learn: () => Effect.succeed(tikv) } } : part.pd
  const { clients, close } = await openClients(clientsOfPart({ ...part, pd, stores }, { isolation: "serializable" }))
  const kv = makeKv(clients, close)
  // The first commit of a region can need two phases.
  await store.transaction((tx) => tx.put("a", "1"))
  await kv.snapshot().get("a")
  sent.length = 0
  const names = () => sent.map((request) => request.case)
  const beforePrewrite = (work) => {
    hooks.before = (request) => {
      if (request.case !== "prewrite") return undefined
      hooks.before = () => undefined
      return work()
    }
  }
  return { beforePrewrite, store, kv, sent, names, hooks, [Symbol.asyncDispose]: () => kv.close().then(store.close) }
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
  await using setup = await observed()
  await setup.kv.transaction(async (tx) => {
    await tx.scan({ prefix: "a" }).toArray()
    await copy("c", "b")(tx)
  })
  expect(setup.names()).toEqual(["scan", "prewrite"])
  expect(await setup.store.snapshot().getString("b")).toBe("none")
})

test("with a store in the process, a snapshot that was taken before the commit does not see it", async () => {
  await using setup = await observed()
  const earlier = setup.store.snapshot()
  await setup.kv.transaction(async (tx) => {
    await copy("a", "b")(tx)
    // The store learns of this timestamp only by a read, and the snapshot reads after the commit.
    await earlier.timestamp()
  })
  expect([await earlier.getString("b"), await setup.store.snapshot().getString("b")]).toEqual([undefined, "1"])
})

test("with a store in the process, a commit between the check and the prewrite is noticed", async () => {
  await using setup = await observed()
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

const isWrite = (name) => name === "prewrite" || name === "commit"
const readers = {
  key: (tx) => tx.getString("r1"),
  range: async (tx) => String((await tx.scan({ prefix: "r" }).toArray()).length),
  "range without an end": async (tx) => String((await tx.scan({ start: "r", reverse: true }).toArray()).length)
}

for (const [name, read] of Object.entries(readers)) {
  test.each(["small", "locking", "large"])(
    `a %s transaction that has read a ${name} commits in one phase`,
    async (kind) => {
      await using setup = await observed()
      // The client learns the region.
      await setup.kv.snapshot().scan().toArray()
      await setup.kv.transaction(async (tx) => {
        await read(tx)
        if (kind === "locking") await tx.lock(["b0"])
        for (let i = 0; i < (kind === "large" ? 300 : 2); i++) tx.put(`b${i}`, "v")
      })
      expect(setup.names().filter(isWrite)).toEqual(["prewrite"])
      expect(await setup.store.snapshot().getString("b1")).toBe("v")
    }
  )

  for (const ignoresReads of [false, true]) {
    test.each(["put", "delete"])(`a late %s of a ${name} is noticed (store of 0.5: ${ignoresReads})`, async (op) => {
      await using setup = await observed({ ignoresReads })
      if (op === "delete") await setup.store.transaction((tx) => tx.put("r1", "1"))
      setup.beforePrewrite(() => setup.store.transaction((tx) => (op === "put" ? tx.put("r1", "1") : tx.delete("r1"))))
      await setup.kv.transaction(async (tx) => tx.put("b", (await read(tx)) ?? "0"))
      expect(await setup.store.snapshot().getString("b")).toBe(op === "put" ? "1" : "0")
    })
  }

  test(`after a split has taken away the ${name}, the store leaves the check to the client`, async () => {
    await using setup = await observed()
    setup.beforePrewrite(() => splitAt(setup.store, ["r0"]))
    await setup.kv.transaction(async (tx) => tx.put("b", (await read(tx)) ?? "0"))
    expect(setup.names().at(-1)).toBe("commit")
  })
}

test("a key that was written again with the same value is no conflict", async () => {
  await using setup = await observed()
  setup.beforePrewrite(() => setup.store.transaction((tx) => tx.put("a", "1")))
  await setup.kv.transaction(copy("a", "b"), { attempts: 1 })
  expect(setup.names().filter(isWrite)).toEqual(["prewrite", "commit"])
})

test("a store of 0.5 only locks, and the client checks at the commit timestamp", async () => {
  await using setup = await observed({ ignoresReads: true })
  await setup.kv.transaction(copy("a", "b"))
  expect(setup.names().slice(-3)).toEqual(["prewrite", "batchGet", "commit"])
  const [prewrite, check, commit] = setup.sent.slice(-3).map(({ value }) => value)
  expect(prewrite).toMatchObject({ tryOnePc: false, useAsyncCommit: false, minCommitTs: 0n })
  expect(commit.commitVersion).toBe(check.version)
})

test("TiKV gets no reads in a prewrite", async () => {
  await using setup = await observed({ isTikv: true })
  await setup.kv.transaction(copy("a", "b"))
  expect(setup.names().slice(-3)).toEqual(["prewrite", "batchGet", "commit"])
  expect(setup.sent.at(-3).value.reads).toBeUndefined()
})

test("during a long check the transaction keeps its locks and its versions", async () => {
  await using setup = await observed({ ignoresReads: true })
  let startTs: bigint
  setup.hooks.before = (request) => {
    if (request.case !== "batchGet") return undefined
    setup.sent.length = 0
    const isHold = ({ case: name, value }) => name === "get" && value.version === startTs
    return until(() => setup.names().includes("txnHeartBeat") && setup.sent.some(isHold))
  }
  await setup.kv.transaction(async (tx) => {
    startTs = await tx.timestamp()
    await copy("a", "b")(tx)
  })
  expect(await setup.store.snapshot().getString("b")).toBe("1")
}, 120_000)

describe("on virtual time", () => {
  useVirtualTime()

  test("a check that gets no answer in time writes nothing, and leaves no lock", async () => {
    await using setup = await observed({ ignoresReads: true })
    setup.hooks.before = (request) => (request.case === "batchGet" ? new Promise(() => {}) : undefined)
    const late = setup.kv.transaction(copy("a", "b"), { timeoutMs: 300 })
    await expect(late).rejects.toMatchObject({ message: expect.stringContaining("nothing was written") })
    await until(() => !setup.names().includes("prewrite") || setup.names().includes("batchRollback"))
    expect(await setup.store.snapshot().get("b")).toBeUndefined()
  })
})
