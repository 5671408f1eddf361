/** The calls of tables and lists, with random arguments. Each takes the table of a database, transaction or snapshot. */
import { absent, inputsOf } from "../schemas/fields.ts"
import type { Model } from "../schemas/Model.ts"
import type { Program } from "../side/Program.ts"
import { brief } from "../side/way.ts"

/** Rows have the ids below this one, so that calls meet the rows of earlier calls. */
export const idCount = 4

export type Calls = Record<string, (table) => unknown>

/** A collection with its declared indexes. `unique` is one of them. */
export interface Subject {
  readonly model: Model
  readonly indexes: ReadonlyArray<string | Array<string>>
  readonly unique: string
}

/** Changes everything that a value holds. That must affect no stored row. */
export const scribble = (value: unknown): void => {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return
  if (value instanceof Date) value.setTime(666)
  else if (value instanceof Uint8Array) value.fill(66)
  else if (value instanceof Map || value instanceof Set) value.clear()
  else {
    for (const [name, part] of Object.entries(value)) {
      if (typeof part === "object") scribble(part)
      else value[name] = "scribbled"
    }
  }
}

export const idOf = (p: Program): number => p.rng.below(idCount)

const keyOf = (p: Program, id: number): unknown =>
  p.mistake(0.04) ? p.rng.pick([[], ["1"], [id, 1], undefined, Number.NaN, [null]]) : p.rng.pick([id, [id]])

const putOptions = (p: Program) =>
  p.mistake(0.03)
    ? p.rng.pick([{ ttl: 5 }, { tll: "1h" }])
    : p.some({ ttl: p.rng.pick(["1h", brief("3s")]), fresh: true }, 0.15)

const searchValue = (p: Program, { model }: Subject, index: string | Array<string>): unknown => {
  if (Array.isArray(index)) return index.map((one) => searchValue(p, { model }, one))
  if (p.mistake(0.05)) return p.rng.pick([null, undefined, {}, "1", 1])
  if (index === "name" || index === "title") return `${p.rng.pick(["a", "B", "b", "ab"])}${idOf(p)}`
  if (index === "team" || index === "lines[].id") return p.rng.below(3)
  if (!(index in model.kinds)) return p.rng.pick(["t", "a", "Oslo", "cash"])
  const value = p.rng.pick(inputsOf[model.kinds[index]]())
  return value === absent ? p.rng.pick([0, 5, null]) : value
}

const rangeOf = (p: Program) => p.some({ from: p.rng.below(2), to: [p.rng.between(2, idCount)], prefix: [] })

const findOptions = (p: Program, canSort: boolean) => {
  const where = (row, [id]) => row.team !== 1 || id === 0
  const options = p.some({ reverse: true, limit: p.rng.between(1, 3), offset: 1, where }, 0.2)
  if (p.mistake(0.04))
    return { ...options, ...p.rng.pick([{ limit: -1 }, { cursor: "x" }, { to: undefined }, { limt: 1 }]) }
  if (!p.rng.chance(0.3) || !canSort) return options
  const { reverse: _, ...others } = options
  return { ...others, sort: p.rng.pick([["team"], [{ on: "team", reverse: true }, "name"], [(row) => -row.id]]) }
}

/** The four ways to a list. Each returns a function, so that the same list can be read again from a cursor. */
const searches = (p: Program, subject: Subject, canSort: boolean) => {
  const index = p.rng.pick(subject.indexes)
  const [value, other] = [searchValue(p, subject, index), searchValue(p, subject, index)]
  const options = findOptions(p, canSort)
  const range = rangeOf(p)
  const bounds = Array.isArray(index) ? p.some({ prefix: value.slice(0, 1) }, 0.5) : p.some({ from: value, to: other })
  return {
    list: (table, more?) => table.list({ ...range, ...options, ...more }),
    by: (table, more?) => table.by(index, value, { ...options, ...more }),
    byAny: (table, more?) => table.byAny(index, [value, other], { ...options, ...more }),
    listBy: (table, more?) => table.listBy(index, { ...bounds, ...options, ...more })
  }
}

const anyList = (p: Program, subject: Subject, table, canSort = true) =>
  p.rng.pick(Object.values(searches(p, subject, canSort)))(table)

const paged = (p: Program, subject: Subject, search: string) => async (table) => {
  const make = searches(p, subject, true)[search]
  const first = make(table, { limit: 1 })
  const rows = await Array.fromAsync(first)
  const { cursor } = await make(table, { limit: 2, cursor: first.cursor }).page(p.some({ total: true }, 0.5))
  return [rows, await make(table, { cursor }).toArray()]
}

/** Returns a function, like `searches`. */
const query = (p: Program, subject: Subject) => {
  const field = p.rng.pick(subject.indexes.flat())
  const equals = p.mistake(0.4) ? { [field]: searchValue(p, subject, field) } : {}
  const { reverse: _, ...paging } = findOptions(p, true)
  const conditions = {
    optional: { team: p.mistake(0.5) ? p.rng.below(3) : undefined },
    anyOf: { team: [0, 1, searchValue(p, subject, "team")] },
    from: { id: p.rng.below(2) },
    to: { id: idCount },
    startsWith: { [subject.unique]: p.mistake(0.5) ? "a" : "" },
    ignoreCase: [subject.unique],
    sort: [{ on: "team", reverse: p.rng.chance(0.5) }]
  }
  const options = { ...p.some(conditions), ...paging }
  return (table, more?) => table.find(equals, { ...options, ...more })
}

const finds = (p: Program, subject: Subject): Calls => ({
  find: async (table) => {
    const find = query(p, subject)
    const first = find(table, { limit: 1, offset: 0 })
    const rows = await Array.fromAsync(first)
    await find(table, { limit: 2, cursor: first.cursor }).page(p.some({ total: true }, 0.5))
    for (const call of ["toArray", "first", "keys", "values"]) await find(table)[call]()
    return rows
  },
  "find: cursor": async (table) => {
    const list = table.find({}, { limit: 1 })
    return [await Array.fromAsync(list), list.cursor]
  },
  "find: totals": async (table) => {
    const find = query(p, subject)
    await find(table).count()
    await find(table).sum("team")
    await find(table).groupBy(({ team }) => ({ team }), { sum: ["id"] })
  },
  "find: explain": (table) => query(p, subject)(table).explain(p.some({ total: true }, 0.5))
})

export const reads = (p: Program, subject: Subject): Calls => ({
  get: async (table) => scribble(await table.get(keyOf(p, idOf(p)))),
  getMany: (table) => table.getMany([keyOf(p, idOf(p)), idOf(p), [idCount]]),
  getBy: async (table) => {
    const row = await table.get(idOf(p))
    await table.getBy(subject.unique, row?.[subject.unique] ?? "none")
    await table.getBy(subject.unique, searchValue(p, subject, subject.unique))
  },
  "listBy a prefix of text": (table) => table.listBy(subject.unique, { startsWith: p.rng.pick(["a", "b"]) }).toArray(),
  expiresIn: (table) => table.expiresIn(keyOf(p, idOf(p))),
  count: (table) => table.count(rangeOf(p)),
  cursor: async (table) => {
    const list = table.list({ limit: 1 })
    return [await Array.fromAsync(list), list.cursor]
  },
  ...Object.fromEntries(["list", "by", "byAny", "listBy"].map((search) => [search, paged(p, subject, search)])),
  "list.first": (table) => anyList(p, subject, table).first(),
  "list.keys": (table) => anyList(p, subject, table).keys(),
  "list.values": async (table) => scribble(await anyList(p, subject, table).values()),
  "list.count": (table) => anyList(p, subject, table).count(),
  ...finds(p, subject),
  "list.sum": (table) => anyList(p, subject, table).sum(p.mistake(0.5) ? p.rng.pick(subject.model.further) : "team"),
  "list.groupBy": (table) => {
    const field = p.mistake(0.5) ? p.rng.pick(subject.model.further) : "id"
    const options = { sum: ["id"], min: { low: field }, max: { high: field }, sort: [{ on: "count", reverse: true }] }
    return anyList(p, subject, table).groupBy(({ team }) => ({ team }), p.some(options, 0.6))
  },
  join: (table) => table.join([{ to: idOf(p) }, { to: p.mistake(0.2) ? "1" : null }], { on: "to", as: "row" })
})

export const writes = (p: Program, subject: Subject): Calls => {
  const { model } = subject
  /** Calls `write` with a key and an input. */
  const withInput = (write) => (table) => {
    const id = idOf(p)
    return write(table, keyOf(p, id), model.input(id), id)
  }
  /** Calls `write` with a row that it has read. */
  const withRow = (write) => async (table) => {
    const id = idOf(p)
    return write(table, id, (await table.get(id)) ?? model.input(id))
  }
  const twoRows = () =>
    p.rng
      .shuffle([0, 1, 2, 3])
      .slice(0, 2)
      .map((id) => [keyOf(p, id), model.input(id)])
  const change = () => {
    const fields = model.fields()
    return (row) => ({ ...row, ...fields })
  }
  const emptied = async (table, ids: ReadonlyArray<unknown>) => p.mistake(0.4) || table.deleteMany(ids)
  return {
    put: withInput((table, key, input) => table.put(key, input, putOptions(p))),
    "put, then change the input": withInput((table, key, input) => {
      const written = table.put(key, input)
      scribble(input)
      return written
    }),
    "put with undeclared fields": withInput((table, key, input) =>
      table.put(key, { ...input, ...model.undeclared(0.8) })
    ),
    "put what was read": withRow((table, id, row) =>
      table.put(id, Object.isFrozen(row) ? row : Object.assign(row, model.fields()), putOptions(p))
    ),
    "put a copy": withRow((table, id, row) => table.put(id, { ...row, ...model.fields() })),
    "put under another key": withRow((table, _, row) =>
      table.put(idCount + 1, p.rng.chance(0.5) ? row : { ...row, id: idCount + 1 })
    ),
    insert: withInput(async (table, key, input, id) => {
      await emptied(table, [id])
      await table.insert(key, input, putOptions(p))
    }),
    create: withInput(async (table, _, { id, ...input }, free) => {
      await emptied(table, [free])
      scribble(
        await table.create(p.traits.has("serial") && p.rng.chance(0.7) ? input : { id, ...input }, putOptions(p))
      )
    }),
    createMany: async (table) => {
      const ids = p.rng.shuffle([0, 1, 2, 3]).slice(0, 2)
      await emptied(table, ids)
      const inputs = ids.map((id) => model.input(id))
      for (const input of inputs) if (p.traits.has("serial") && p.rng.chance(0.5)) delete input.id
      scribble(await table.createMany(inputs, putOptions(p)))
    },
    putMany: (table) => table.putMany(twoRows(), putOptions(p)),
    insertMany: async (table) => {
      const rows = twoRows()
      await emptied(
        table,
        rows.map(([key]) => key)
      )
      await table.insertMany(rows, putOptions(p))
    },
    update: (table) => table.update(keyOf(p, idOf(p)), change()),
    "update to new input": withInput((table, key, input) => table.update(key, () => input)),
    "update in place": (table) =>
      table.update(idOf(p), (row) => {
        for (const name of model.further) if (row[name] instanceof Date) row[name].setTime(7000)
        row.tags?.push("pushed")
        return p.mistake(0.1) ? p.rng.pick([undefined, Promise.resolve(row)]) : row
      }),
    "update nested": (table) =>
      table.update(idOf(p), (row) => ({
        ...row,
        ...(row.nested && { nested: p.rng.pick([{ ...row.nested, city: "Kyiv" }, { city: "Kyiv" }]) }),
        ...(Array.isArray(row.lines) && { lines: row.lines.map(({ id }) => ({ id, count: 9 })).reverse() }),
        ...p.some({ extra: undefined })
      })),
    upsert: withInput((table, key, input) => {
      const changed = change()
      return table.upsert(key, (row) => (row === undefined ? input : changed(row)), putOptions(p))
    }),
    patch: (table) => table.patch(keyOf(p, idOf(p)), model.fields()),
    expire: (table) => table.expire(keyOf(p, idOf(p)), p.rng.pick(["1h", brief("1s"), null])),
    delete: (table) => table.delete(keyOf(p, idOf(p))),
    deleteMany: (table) => table.deleteMany([keyOf(p, idOf(p)), idCount + 1]),
    clear: (table) => table.clear({ from: idCount - 1, ...p.some({ to: idCount + 1 }) }),
    "list.update": (table) => anyList(p, subject, table, p.mistake(0.2)).update(change()),
    "list.patch": (table) => anyList(p, subject, table, false).patch(model.fields()),
    "list.delete": (table) => anyList(p, subject, table, false).delete()
  }
}
