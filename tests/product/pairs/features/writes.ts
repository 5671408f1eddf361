/** The ways to write rows. */
import { z } from "zod"
import { collection, unchecked } from "../../salvage/product.ts"
import { changesOf, deletionOf, type Features, newEntries, numbers, rejects, rewrite, textsOf } from "../Feature.ts"
import { type Entry, type Key, type Row, same } from "../Model.ts"

/** A load retains the whole input of this schema, although the stored rows are small. */
const onlyLength = z.preprocess(
  (row: { text?: string }) => (row.text === undefined ? row : { length: row.text.length }),
  z.object({ length: z.number() })
)

export const writes: Features = {
  "point-writes": {
    run: ({ lane, size, table, together }) =>
      together(async () => {
        const id = size.count
        const key: Key = [lane.name, id]
        const [first, second] = [lane.newRow(id, size.bytes), lane.newRow(id, size.bytes)]
        await lane.write(new Map([[id, first]]), () => table.put(key, first))
        await rejects("insert of an existing row", table.insert(key, second), "exists")
        same("update", await lane.write(new Map([[id, second]]), () => table.update(key, () => second)), second)
        const patched = { ...second, tag: first.tag }
        same("patch", await lane.write(new Map([[id, patched]]), () => table.patch(key, { tag: first.tag })), patched)
        same("delete", await lane.write(new Map([[id, undefined]]), () => table.delete(key)), true)
        return [first.text]
      })
  },

  batches: {
    run: (side) =>
      side.together(async () => {
        const { lane, size, table } = side
        const entries = newEntries(side, size.count)
        const keys = entries.map(([key]) => key)
        await lane.write(changesOf(entries), () => table.insertMany(entries))
        const values = await table.getMany(keys)
        same("getMany", values, [...changesOf(entries).values()])
        same("deleteMany", await lane.write(deletionOf(entries), () => table.deleteMany(keys)), size.count)
        return values.map((row) => row!.text)
      })
  },

  load: {
    run: (side) =>
      side.together(async () => {
        const entries = newEntries(side)
        const load = () => side.table.load(entries, { overwrite: true })
        same("load", await side.lane.write(changesOf(entries), load, { isAtomic: false }), entries.length)
        const lengths = side.db.in(collection(side.name, { key: [String, Number], value: onlyLength }))
        await lengths.load(entries, { overwrite: true })
        const expected = entries.map(([key, { text }]) => [key, { length: text.length }])
        same("rows that the schema has made smaller", await lengths.list().toArray(), expected)
        await lengths.clear()
        return textsOf(entries)
      })
  },

  "list-writes": {
    run: (side) =>
      side.together(async (round) => {
        const { db, lane, shared, table } = side
        const before = round === 0 ? lane.entries : await rewrite(side)
        const prefix: [string] = [lane.name]
        const after = before.map(([key, row]): Entry => [key, { ...row, score: -row.score }])
        const batchSize = 500
        const negate = (row: Row): Row => ({ ...row, score: -row.score })
        const isAtomic = before.length <= batchSize
        const update = () => table.list({ prefix }).update(negate, isAtomic ? {} : { batchSize })
        same("update of a list", await lane.write(changesOf(after), update, { isAtomic }), before.length)
        const revert = () => db.transaction((tx) => tx.in(shared).list({ prefix }).update(negate))
        same("update of a list in a transaction", await lane.write(changesOf(before), revert), before.length)
        same("rows after both updates", await table.list({ prefix }).toArray(), before)
        const clear = () => table.clear({ prefix })
        same("clear", await lane.write(deletionOf(after), clear, { isAtomic: false }), before.length)
        return textsOf(after)
      })
  },

  transactions: {
    run: (side) =>
      side.together(async () => {
        const { db, lane, shared } = side
        const [before, entries] = [lane.entries, newEntries(side)]
        const prefix: [string] = [lane.name]
        const replace = () =>
          db.transaction(
            async (tx) => {
              same("list in a transaction", await tx.in(shared).list({ prefix }).toArray(), before)
              await tx.in(shared).putMany(entries)
              same("list after own writes", await tx.in(shared).list({ prefix }).toArray(), entries)
            },
            { isolation: "serializable" }
          )
        await lane.write(changesOf(entries), replace)
        const abandoned = db.transaction(async (tx) => {
          await tx.in(shared).delete([lane.name, 0])
          throw Object.assign(new Error("rolls back"), { reason: "abandoned" })
        })
        await rejects("a transaction that throws", abandoned, "abandoned")
        return textsOf(entries)
      })
  },

  "created-rows": {
    hasOwnData: true,
    run: async ({ db, name, size, together }) => {
      const value = unchecked<{ id: number; at: number }>()
      const table = db.in(collection(name, { key: [Number], keyFields: ["id"], generate: "serial", value }))
      await together(async (round) => {
        const expected = numbers(size.count).map((at) => ({ at, id: round * size.count + at + 1 }))
        same("createMany", await table.createMany(expected.map(({ at }) => ({ at }))), expected)
        await rejects("createMany of an existing row", table.createMany([{ at: -1 }, expected[0]]), "exists")
        same("created rows", await table.list().values(), expected)
        await table.clear()
        return expected.map(({ id }) => String(id))
      })
    }
  },

  "contended-rows": {
    hasOwnData: true,
    run: async ({ db, name, size, together }) => {
      const value = unchecked<{ id: number; visits: number }>()
      const options = { key: [Number], keyFields: ["id"], generate: "serial", groupCommit: true, value } as const
      const pages = db.in(collection(name, options))
      const burst = db.in(collection(`${name}-burst`, { key: [Number], value: unchecked<number>() }))
      await together(async (round) => {
        const created = await Promise.all([pages.create({ visits: 0 }), pages.create({ visits: 0 })])
        same("serial ids", new Set(created.map(({ id }) => id)), new Set(numbers(2, 2 * round + 1)))
        const visit = () => pages.update(created[0].id, (page) => ({ ...page, visits: page.visits + 1 }))
        const visits = (await Promise.all(numbers(size.count).map(visit))).map((page) => page?.visits)
        same("updates in the order of their calls", visits, numbers(size.count, 1))
        // Only writes of different rows start at once, and so make later calls wait in groups.
        await Promise.all(numbers(size.count).map((id) => burst.put(id, round + id)))
        same("rows of a burst", await burst.getMany(numbers(size.count)), numbers(size.count, round))
        await burst.clear()
        return visits.map(String)
      })
    }
  }
}
