/** Transactions of two clients that contend, so that the store's locks and conflicts decide. */
import { deepEqual, equal, match, ok } from "node:assert/strict"
import { spawnProcess } from "@reefkv/node/testing"
import { collection, unchecked } from "reefkv"
import { numbers } from "../../../product/pairs/Feature.ts"
import { reasonOf } from "../checks.ts"
import { connectOptionsOf } from "../clients.ts"
import { until, waitTimeoutMs } from "../PdApi.ts"
import { decodeUtf8, type Scenarios } from "./Scenario.ts"

const serializable = { isolation: "serializable" } as const
const counted = { key: [Number], value: unchecked<{ n: number }>(), index: ["n"] } as const
const increment = ({ n }: { n: number }) => ({ n: n + 1 })

/** The first call of the result waits for the second. */
const barrier = () => {
  const { promise, resolve } = Promise.withResolvers<void>()
  let arrived = 0
  return () => {
    if (++arrived === 2) resolve()
    return promise
  }
}

export const transactions: Scenarios = {
  "a lock outlives its first TTL": async ({ db, name, other }) => {
    const locked = barrier()
    let runs = 0
    const holding = db.transaction(async (tx) => {
      runs++
      await tx.add(name, 1n)
      await locked()
      await Bun.sleep(12_000)
    })
    const [, total] = await Promise.all([holding, locked().then(() => other.add(name, 1n))])
    deepEqual({ runs, total }, { runs: 1, total: 2n })
  },

  "a stopped client loses its locks, and runs again when it continues": async ({ cluster, db, name }) => {
    const args = [cluster.address, JSON.stringify(connectOptionsOf(cluster)), name]
    const child = spawnProcess({ name: "the client", main: `${import.meta.dir}/stoppingClient.ts`, args })
    await child.waitForLine(/^locked/, waitTimeoutMs)
    deepEqual([await db.add([name, 2], 1n), await db.add([name, 1], 1n)], [1n, 1n])
    child.signal("SIGCONT")
    await child.waitForLine(/^committed/, waitTimeoutMs)
    deepEqual([await db.total([name, 1]), await db.total([name, 2])], [11n, 11n])
  },

  "a parent's deletion races with a new child": async ({ db, name, other }) => {
    const parents = collection(`${name}parents`, counted)
    const children = collection(name, { ...counted, references: [{ on: "n", to: parents }] })
    await db.in(parents).putMany(numbers(6).map((n) => [n, { n }]))
    await db.in(children).put(0, { n: 0 })
    await db.checkReferences(children)
    for (const n of numbers(5, 1)) {
      const outcomes = await Promise.all([db.in(children).put(n, { n }), other.in(parents).delete(n)].map(reasonOf))
      match(outcomes.join(), /^(no error,has-children|missing-parent,no error)$/)
    }
    equal((await db.checkReferences(children)).missing, 0)
  },

  "unique values, serial ids, counters and locks": async ({ name, race }) => {
    const unique = collection(name, { key: [Number], value: counted.value, unique: ["n"] })
    const outcomes = await race(6, (db, i) => reasonOf(db.in(unique).put(i, { n: 1 })))
    deepEqual(outcomes.sort(), [...Array(5).fill("taken"), "no error"].sort())
    const value = unchecked<{ id: number }>()
    const serial = collection(`${name}serial`, { key: [Number], value, keyFields: ["id"], generate: "serial" })
    const created = await race(10, (db) => db.in(serial).create({}))
    deepEqual(new Set(created.map(({ id }) => id)), new Set(numbers(10, 1)))
    deepEqual(new Set(await race(20, (db) => db.add(name, 1n))), new Set(numbers(20, 1).map(BigInt)))
    let holders = 0
    await race(4, (db) =>
      db.lock(name, { ttl: "1h", wait: "1h" }, async () => {
        equal(++holders, 1)
        await Bun.sleep(50)
        holders--
      })
    )
  },

  "no write skew": async ({ db, name, race }) => {
    const rows = collection(name, counted)
    await db.in(rows).putMany(numbers(2).map((id) => [id, { n: 1 }]))
    const haveRead = barrier()
    await race(2, (db, id) =>
      db.transaction(async (tx) => {
        const both = await tx.in(rows).getMany([0, 1])
        await haveRead()
        if (both.every((row) => row?.n === 1)) await tx.in(rows).put(id, { n: 0 })
      }, serializable)
    )
    equal(await db.in(rows).list().sum("n"), 1)
  },

  "no phantoms": async ({ db, name, race }) => {
    for (const how of ["count", "index", "reverse"]) {
      const rows = collection(name + how, counted)
      await race(8, (db, id) =>
        db.transaction(async (tx) => {
          const table = tx.in(rows)
          const list = () => (how === "index" ? table.by("n", 1) : table.list({ reverse: true })).toArray()
          if ((how === "count" ? await table.count() : (await list()).length) < 3) await table.insert(id, { n: 1 })
        }, serializable)
      )
      equal(await db.in(rows).count(), 3, how)
    }
  },

  "an update of many rows commits beside small updates": async ({ db, name, other }) => {
    const rowCount = 150
    for (const isolation of ["snapshot", "serializable"] as const) {
      const rows = collection(name + isolation, counted)
      await db.in(rows).putMany(numbers(rowCount).map((id) => [id, { n: 0 }]))
      let [small, runs, isOver] = [0, 0, false]
      const updateSome = async () => {
        while (!isOver) await other.in(rows).update((small++ * 7) % rowCount, increment)
      }
      const updateAll = db
        .transaction(
          async (tx) => {
            await tx.in(rows).list().update(increment)
            const before = small
            if (++runs === 1) await until("conflicting updates", () => small > before + 2)
          },
          { isolation }
        )
        .finally(() => {
          isOver = true
        })
      await Promise.all([updateAll, updateSome()])
      ok(runs > 1)
      equal(await db.in(rows).list().sum("n"), rowCount + small)
      equal((await db.checkIndexes(rows)).faults, 0)
    }
  },

  "pessimistic locks": async ({ db, name, race }) => {
    const keys = numbers(3).map((i) => name + i)
    await race(10, (db, i) =>
      db.raw.transaction(async (tx) => {
        if (i % 3 === 0) await tx.lock(keys)
        for (const key of keys) tx.put(key, `${Number(decodeUtf8(await tx.getForUpdate(key)) ?? 0) + 1}`)
      })
    )
    deepEqual((await db.raw.snapshot().getMany(keys)).map(decodeUtf8), ["10", "10", "10"])
    const inserting = db.raw.transaction(async (tx) => {
      await tx.lock(keys)
      tx.insert(`${name}0`, "again")
    })
    equal(await reasonOf(inserting), "exists")
  },

  "a deadlock is broken": async ({ db, name, race }) => {
    const haveLocked = barrier()
    await race(2, (db, i) =>
      db.transaction(async (tx) => {
        await tx.add([name, i], 1n)
        await haveLocked()
        await tx.add([name, 1 - i], 1n)
      })
    )
    deepEqual([await db.total([name, 0]), await db.total([name, 1])], [2n, 2n])
  },

  "an empty value differs from a missing one": async ({ db, name, race }) => {
    const keys = [name, `${name}missing`]
    await db.raw.transaction((tx) => tx.put(name, ""))
    // TiKV serves many gets of one batch by other code.
    const snapshot = db.raw.snapshot()
    await race(20, async () =>
      deepEqual((await Promise.all(keys.map((key) => snapshot.get(key)))).map(decodeUtf8), ["", undefined])
    )
    deepEqual((await db.raw.snapshot({ fromReplicas: true }).getMany(keys)).map(decodeUtf8), ["", undefined])
    const locked = await db.raw.transaction((tx) => tx.lock(keys).then(() => tx.getMany(keys)))
    deepEqual(locked.map(decodeUtf8), ["", undefined])
    equal(decodeUtf8(await db.raw.transaction((tx) => tx.getForUpdate(name))), "")
  }
}
