/** The ways to read rows. Most read the lanes of the other features too. */
import type { TableReader } from "../../../../packages/reefkv/src/index.ts"
import { collection } from "../../salvage/product.ts"
import { type Features, ownOf, rewrite, sharedOptions, textsOf } from "../Feature.ts"
import { byKey, type Entry, type Key, type Row, same } from "../Model.ts"

const sumOf = (entries: ReadonlyArray<Entry>): number => entries.reduce((sum, [, { score }]) => sum + score, 0)

export const reads: Features = {
  "point-reads": {
    run: (side) =>
      side.together(async () => {
        const { model, table } = side
        const found: Array<Entry> = []
        for (const { name } of model.lanes) {
          const key: Key = [name, 0]
          const where = (entry: Entry) => Bun.deepEquals(entry[0], key)
          const get = () => table.get(key).then((row): Array<Entry> => (row === undefined ? [] : [[key, row]]))
          found.push(...(await model.read("get", get, { where })))
          const getBy = () => table.getBy("code", `${name}-0`).then((entry) => (entry === undefined ? [] : [entry]))
          await model.read("getBy", getBy, { where })
        }
        return textsOf(ownOf(side, found))
      })
  },

  "read-loop": {
    isSteady: true,
    run: ({ lane, table, together }) => {
      const [key, row] = lane.entries[0]!
      return together(async () => {
        same("get", await table.get(key), row)
        return [row.text]
      })
    }
  },

  lists: {
    run: (side) =>
      side.together(async () => {
        const { lane, model, size, table } = side
        const prefix: [string] = [lane.name]
        await model.read("list", () => Array.fromAsync(table.list()))
        await model.read("reverse list", () => table.list({ reverse: true }).toArray(), {
          order: (a, b) => byKey(b, a)
        })
        const own = await table.list({ prefix }).toArray()
        same("list of a prefix", own, lane.entries)
        const { cursor, rows, total } = await table.list({ prefix, limit: size.count - 1 }).page({ total: true })
        same("total of a page", total, size.count)
        const keys = [...rows.map(([key]) => key), ...(await table.list({ prefix, cursor }).keys())]
        same(
          "two pages",
          keys,
          own.map(([key]) => key)
        )
        return textsOf(own)
      })
  },

  searches: {
    run: (side) =>
      side.together(async () => {
        const { lane, model, table } = side
        const tags = ["a0", "b1"]
        await model.read("byAny", () => table.byAny("tag", tags).toArray(), {
          where: ([, { tag }]) => tags.includes(tag)
        })
        const found = await model.read("listBy", () => table.listBy("tag", { startsWith: lane.name }).toArray(), {
          where: ([[name]]) => name === lane.name,
          order: (a, b) => a[1].tag.localeCompare(b[1].tag) || byKey(a, b)
        })
        const tag = `${lane.name}1`
        same("count by an index", await table.by("tag", tag).count(), found.filter(([, row]) => row.tag === tag).length)
        const sort = [{ on: "tag", reverse: true }, "score"] as const
        const order = (a: Entry, b: Entry) => b[1].tag.localeCompare(a[1].tag) || a[1].score - b[1].score || byKey(a, b)
        // `TEST_CHECKOUT` can name a release without `find`.
        if ("find" in table) {
          await model.read("find", () => table.find({}, { anyOf: { tag: tags }, sort }).toArray(), {
            where: ([, { tag }]) => tags.includes(tag),
            order
          })
          const own = { startsWith: { tag: lane.name }, sort }
          const { cursor, rows, total } = await table.find({}, { ...own, limit: 1 }).page({ total: true })
          same("total of a find", total, found.length)
          const rest = cursor === undefined ? [] : await table.find({}, { ...own, cursor }).toArray()
          same("two pages of a find", [...rows, ...rest], found.toSorted(order))
        }
        return textsOf(found)
      })
  },

  reports: {
    run: (side) =>
      side.together(async () => {
        const { db, model, shared } = side
        let table: TableReader<Key, Row, "tag" | "code">
        const sorted = await model.read(
          "sort",
          () => {
            table = db.snapshot().in(shared)
            return table.list({ sort: [{ on: "score", reverse: true }] }).toArray()
          },
          { order: (a, b) => b[1].score - a[1].score || byKey(a, b) }
        )
        same("sum", await table.list().sum("score"), sumOf(sorted))
        const groups = await table.list().groupBy(({ tag }) => ({ tag }), { sum: ["score"] })
        const expected = Array.from(
          Map.groupBy(sorted, ([, { tag }]) => tag),
          ([tag, entries]) => ({ tag, count: entries.length, score: sumOf(entries) })
        )
        same("groupBy", new Set(groups), new Set(expected))
        const own = ownOf(side, sorted)
        const joined = await table.join(
          own.map(([[name, id]]) => ({ name, id })),
          { on: ["name", "id"], as: "row" }
        )
        same(
          "join",
          joined,
          own.map(([[name, id], row]) => ({ name, id, row }))
        )
        return textsOf(own)
      })
  },

  snapshots: {
    run: async (side) => {
      const { db, model, shared } = side
      const taken: Array<readonly [timestamp: bigint, entries: ReadonlyArray<Entry>]> = []
      await side.together(async () => {
        let timestamp = 0n
        const entries = await model.read("snapshot before a write", async () => {
          const before = side.lane.entries
          const snapshot = db.snapshot()
          timestamp = await snapshot.timestamp()
          await rewrite(side)
          const seen = await snapshot.in(shared).list().toArray()
          same("own rows in the snapshot", ownOf(side, seen), before)
          return seen
        })
        taken.push([timestamp, entries])
        return textsOf(ownOf(side, entries))
      })
      for (const [timestamp, entries] of taken) {
        same("the snapshot later", await db.snapshot({ timestamp }).in(shared).list().toArray(), entries)
      }
    }
  },

  "copy-from": {
    run: (side) =>
      side.together(async () => {
        const { db, model, name, shared } = side
        const copy = db.in(collection(name, sharedOptions))
        const entries = await model.read("copyFrom a snapshot", async () => {
          await copy.copyFrom(db.snapshot().in(shared))
          return copy.list().toArray()
        })
        same("rows of the copy", await copy.clear(), entries.length)
        return textsOf(ownOf(side, entries))
      })
  }
}
