/** Watches, which on TiKV depend on the details of its change feed. */
import { deepEqual, equal, ok } from "node:assert/strict"
import { randomBytes } from "node:crypto"
import { collection, unchecked } from "reefkv"
import { numbers } from "../../../product/pairs/Feature.ts"
import { take } from "../checks.ts"
import { decodeUtf8, type Scenarios } from "./Scenario.ts"

export const watches: Scenarios = {
  "a watch of a contended row, and again from its history": async ({ db, name, race }) => {
    const rows = collection(name, { key: [Number], value: unchecked<{ n: number; text: string }>(), index: ["n"] })
    const watch = db.in(rows).watch()
    const since = await watch.ready
    const write = async () => {
      await race(18, (db, i) =>
        db.transaction(
          async (tx) => {
            await tx.in(rows).get(2)
            // TiKV keeps a value of over 255 bytes apart from its commit record.
            await tx.in(rows).upsert(1, (row) => ({ n: (row?.n ?? 0) + 1, text: "x".repeat(i ** 3) }))
          },
          { isolation: i % 3 === 0 ? "serializable" : "snapshot" }
        )
      )
      await db.in(rows).delete(1)
    }
    const [changes] = await Promise.all([take(19, watch), write()])
    deepEqual(
      changes.map(({ value }) => value?.n),
      [...numbers(18, 1), undefined]
    )
    deepEqual(await take(19, db.in(rows).watch({ since })), changes)
    const { revision, value } = changes[9]!
    deepEqual(await take(9, db.in(rows).watch({ since: revision })), changes.slice(10))
    deepEqual(await db.snapshot({ timestamp: revision }).in(rows).get(1), value)
  },

  "many watches start and end": async ({ db, name }) => {
    const table = db.in(collection(name, { key: [Number, Number], value: unchecked<number>() }))
    for (const round of numbers(3)) {
      const keys = numbers(10).map((i): [number, number] => [i, round])
      const all = keys.map(([i]) => table.watch({ prefix: [i] }))
      await Promise.all(all.map(({ ready }) => ready))
      await table.putMany(keys.map((key) => [key, round]))
      deepEqual(await Promise.all(all.map(async (watch) => (await take(1, watch))[0]?.key)), keys)
    }
  },

  "a watch of keys that begin like raw keys of V2": async ({ db, name }) => {
    const [key, values] = [`r${name}`, ["a", "\x01", "x".repeat(300), ""]]
    const watch = db.raw.watch({ prefix: key })
    await watch.ready
    const changes = watch[Symbol.asyncIterator]()
    for (const value of values) {
      await db.raw.transaction((tx) => tx.put(key, value))
      equal(decodeUtf8((await changes.next()).value.value), value)
    }
    await changes.return?.()
  },

  "the largest keys and values": async ({ db, name }) => {
    const table = db.in(collection(name, { key: [String], value: unchecked<Uint8Array>() }))
    const entries = ["a", "k".repeat(4_000)].map((key) => [key, randomBytes(6_000_000)] as const)
    const watch = table.watch()
    const since = await watch.ready
    const [live] = await Promise.all([take(2, watch), table.putMany(entries)])
    const watched = [live, await take(2, table.watch({ since }))].map((changes) => changes.map(({ value }) => value))
    for (const values of [...watched, await table.list().values(), await table.getMany(entries.map(([key]) => key))])
      ok(entries.every(([, value], i) => value.equals(values[i]!)))
    equal(await table.clear(), 2)
  },

  "a transaction that exceeds one Raft entry": async ({ db, name }) => {
    const table = db.in(collection(name, { key: [Number], value: unchecked<string>() }))
    const ids = numbers(2_000)
    const watch = table.watch()
    await watch.ready
    const [changes] = await Promise.all([
      take(ids.length, watch),
      table.putMany(ids.map((id) => [id, "x".repeat(5_000)]))
    ])
    deepEqual(
      changes.map(({ key }) => key[0]),
      ids
    )
    deepEqual((await table.list({ reverse: true }).keys()).flat(), ids.toReversed())
  }
}
