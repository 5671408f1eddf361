/** Four collections with each kind of reference, the same tables in SQLite, and random writes in both languages. */
import type { Database as Sqlite } from "bun:sqlite"
import type { Rng } from "@reefkv/sim"
import { collection, unchecked } from "../../../packages/reefkv/src/index.ts"

export const schema = `
  pragma foreign_keys = on;
  create table shops (shop primary key, note, expires);
  create table goods (shop references shops, id, note, expires, primary key (shop, id));
  create table shelves (shop, id, above, note, expires, primary key (shop, id),
    foreign key (shop, above) references shelves);
  create table orders (shop, id, shelf, first, second, note, expires, primary key (shop, id),
    foreign key (shop, shelf) references shelves,
    foreign key (shop, first) references goods,
    foreign key (shop, second) references goods);`

export const names = ["shops", "goods", "shelves", "orders"] as const
export type Name = (typeof names)[number]
type Columns = Record<string, string | number | null>

export const ttlMs = 600_000

export const keyFieldsOf = (name: Name): Array<string> => (name === "shops" ? ["shop"] : ["shop", "id"])

const define = (name: Name, options = {}) =>
  collection(name, {
    key: name === "shops" ? [String] : [String, Number],
    keyFields: keyFieldsOf(name),
    value: unchecked(),
    ...options
  })

const shops = define("shops")
const goods = define("goods", { references: [{ on: "shop", to: shops }] })
const shelves = define("shelves", { index: [["shop", "above"]], references: [{ on: ["shop", "above"], to: "self" }] })
const orders = define("orders", {
  groupCommit: true,
  // An order without a note must still be found as a child.
  unique: [["shop", "shelf", "note", "id"]],
  index: [["shop", "lines[].good"]],
  references: [
    { on: ["shop", "shelf"], to: shelves },
    { on: ["shop", "lines[].good"], to: goods }
  ]
})

export const declared = { shops, goods, shelves, orders }
/** The definitions of a script that knows neither references nor indexes. */
export const bare = Object.fromEntries(names.map((name) => [name, define(name)]))

/** Two columns stand for an array, and a null `shelf` for an absent field. */
export const valueFrom = ({ expires: _, first, second, shelf = null, ...others }: Columns) => ({
  ...others,
  ...(shelf !== null && { shelf }),
  ...(first !== undefined && { lines: [{ good: first }, { good: second }] })
})

export const drawRow = (rng: Rng, name: Name): Columns => {
  const link = () => (rng.chance(0.4) ? null : rng.below(4))
  return {
    // One key is a prefix of the other.
    shop: rng.pick(["a", "ab"]),
    note: link(),
    ...(name !== "shops" && { id: rng.below(4) }),
    ...(name === "shelves" && { above: link() }),
    ...(name === "orders" && { shelf: link(), first: link(), second: link() })
  }
}

export interface Call {
  readonly name: Name
  readonly text: string
  readonly onTable: (table) => Promise<unknown>
  /** Both sides answer with a number of rows, "done", or the reason of the error. */
  readonly onSqlite: (sqlite: Sqlite) => unknown
}

const literals = (values: ReadonlyArray<unknown>): string =>
  `(${values.map((value) => (typeof value === "string" ? `'${value}'` : String(value)))})`

/** Each method, with the statements that mean the same. */
const methodsFor = (name: Name, drawn: ReadonlyArray<Columns>) => {
  const keyOf = (row: Columns) => keyFieldsOf(name).map((field) => row[field])
  const rows = [...new Map(drawn.map((row) => [`${keyOf(row)}`, row])).values()]
  const [row] = rows
  const entries = rows.map((one) => [keyOf(one), valueFrom(one)])
  const [[key, value]] = entries
  const columns = [...Object.keys(row), "expires"]
  const insert = (some: ReadonlyArray<Columns>, expires = false) =>
    `insert into ${name} (${columns}) values ${some.map((one) => literals([...Object.values(one), expires]))}`
  const replacing = (some: ReadonlyArray<string>) =>
    ` on conflict do update set ${some.map((column) => `${column} = excluded.${column}`)}`
  const put = (some: ReadonlyArray<Columns>, expires = false) => insert(some, expires) + replacing(columns)
  const among = (some: ReadonlyArray<Columns>) =>
    `where (${keyFieldsOf(name)}) in (values ${some.map(keyOf).map(literals)})`
  const { id: _, shop, ...change } = row
  const update = `update ${name} set (${Object.keys(change)}) = ${literals(Object.values(change))}`
  const changed = ({ shelf: _, ...stored }) => ({ ...stored, ...valueFrom(change) })
  const [inShop, range] = [`where shop = '${shop}'`, { prefix: [shop] }]
  const expires = name === "orders"
  return {
    put: [(table) => table.put(key, value), put([row])],
    putWithTtl: [(table) => table.put(key, value, expires ? { ttl: `${ttlMs}ms` } : {}), put([row], expires)],
    putMany: [(table) => table.putMany(entries), put(rows)],
    insert: [(table) => table.insert(key, value), insert([row])],
    insertMany: [(table) => table.insertMany(entries), insert(rows)],
    create: [(table) => table.create(value), insert([row])],
    createMany: [(table) => table.createMany(rows.map(valueFrom)), insert(rows)],
    upsert: [(table) => table.upsert(key, () => value), insert([row]) + replacing(Object.keys(row))],
    load: [(table) => table.load(entries, { overwrite: true }), ...rows.map((one) => put([one]))],
    update: [(table) => table.update(key, changed), `${update} ${among([row])}`],
    patch: [(table) => table.patch(key, { note: row.note }), `update ${name} set note = ${row.note} ${among([row])}`],
    expire: [(table) => table.expire(key, null), `update ${name} set expires = false ${among([row])}`],
    listUpdate: [(table) => table.list(range).update(changed), `${update} ${inShop}`],
    delete: [(table) => table.delete(key), `delete from ${name} ${among([row])}`],
    deleteMany: [(table) => table.deleteMany(rows.map(keyOf)), `delete from ${name} ${among(rows)}`],
    clear: [(table) => table.clear(range), `delete from ${name} ${inShop}`],
    listDelete: [(table) => table.list(range).delete(), `delete from ${name} ${inShop}`]
  }
}

export const methods = Object.keys(methodsFor("shops", [{ shop: "a" }]))

export const callOf = (name: Name, method: string, rows: ReadonlyArray<Columns>): Call => {
  const [call, ...statements] = methodsFor(name, rows)[method]
  const isCounted = !statements[0].startsWith("insert")
  const reasons = {
    SQLITE_CONSTRAINT_PRIMARYKEY: "exists",
    SQLITE_CONSTRAINT_FOREIGNKEY: statements[0].startsWith("delete") ? "has-children" : "missing-parent"
  }
  return {
    name,
    text: `${method}: ${statements.join("; ")}`,
    onTable: (table) =>
      call(table).then(
        (result) => (isCounted ? (typeof result === "number" ? result : Number(Boolean(result))) : "done"),
        (error) => (Object.values(reasons).includes(error.reason) ? error.reason : Promise.reject(error))
      ),
    onSqlite: (sqlite) => {
      try {
        const [{ changes }] = statements.map((statement) => sqlite.run(statement))
        return isCounted ? changes : "done"
      } catch (error) {
        if (error.code in reasons) return reasons[error.code]
        throw error
      }
    }
  }
}
