/** Checked by the compiler alone: the types of `find`. */
import { z } from "zod"
import { collection, type Database, type List, type TableReader, unchecked } from "../../packages/reefkv/src/index.ts"

const value = z.object({
  status: z.enum(["new", "paid"]),
  at: z.date(),
  note: z.string().optional(),
  tags: z.array(z.string()),
  place: z.object({ city: z.string() })
})
const bookings = collection("bookings", { key: [Number], value, index: ["status"] })

export const conditions = (db: Database, status: "new" | undefined): List<[number], z.infer<typeof value>> => {
  const table = db.in(bookings)
  // @ts-expect-error: a misspelt field
  table.find({ statsu: "new" })
  // @ts-expect-error: a misspelt path
  table.find({}, { optional: { "place.town": "Oslo" } })
  // @ts-expect-error: no such status
  table.find({ status: "lost" })
  // @ts-expect-error: it may be undefined
  table.find({ status })
  // @ts-expect-error: an array is no value
  table.find({ tags: ["a"] })
  // @ts-expect-error: not a date
  table.find({}, { from: { at: "2027" } })
  // @ts-expect-error: a bound cannot be null
  table.find({}, { to: { at: null } })
  // @ts-expect-error: a date has no text
  table.find({}, { startsWith: { at: "2" } })
  // @ts-expect-error: not a list
  table.find({}, { anyOf: { note: "a" } })
  // @ts-expect-error: the list may be undefined
  table.find({}, { anyOf: { status: status && [status] } })
  table.find({}, { optional: { status: status && [status], note: new Set(["a"]), "tags[]": ["a", null] } })
  // @ts-expect-error: no such status
  table.find({}, { optional: { status: ["lost"] } })
  table.find({}, { allOf: { "tags[]": status && [status, "b"] } })
  // @ts-expect-error: not an array
  table.find({}, { allOf: { note: ["a"] } })
  // @ts-expect-error: not a string
  table.find({}, { allOf: { "tags[]": [1] } })
  // @ts-expect-error: the prefix may be undefined
  table.list({ prefix: status && [] })
  // @ts-expect-error: a date has no case
  table.find({}, { ignoreCase: ["at"] })
  // @ts-expect-error: a misspelt field
  table.find({}, { ignoreCase: ["nose"] })
  // @ts-expect-error: no such status
  table.find({}).patch({ status: "lost" })
  // @ts-expect-error: a snapshot is read-only
  db.snapshot().in(bookings).find({}).delete()
  table.find({}, { ignoreCase: ["note", "status", "tags[]", "place.city"] }).update((row) => ({ ...row, note: "" }))
  return table.find(
    { note: null, "tags[]": "a", "place.city": "Oslo" },
    { optional: { status }, anyOf: { note: new Set(["a"]) }, startsWith: { status: "n" }, sort: ["at"] }
  )
}

interface Filters {
  status?: "new"
}

export const namedFilters = (db: Database, filters: Filters) =>
  db.in(bookings).find({ "a.b.c.d": 1 }, { optional: filters })

export const otherRows = (db: Database) => {
  db.in(collection("any", { key: [Number], value: unchecked() })).find({ a: 1 }, { startsWith: { b: "x" } })
  db.in(collection("record", { key: [Number], value: unchecked<Record<string, unknown>>() })).find({ a: 1 })
  type Shape = { kind: "circle"; radius: number } | { kind: "square"; side: number }
  db.in(collection("shapes", { key: [Number], value: unchecked<Shape>() })).find({ kind: "circle", radius: 1 })
}

export const widerRows = (table: TableReader<[number], { a: 1; b: string }, never>) => {
  const wider: TableReader<[number], { b: string }, never> = table
  const widest: TableReader<[number], unknown, never> = table
  return [wider, widest]
}

export const paths = async (db: Database): Promise<[number, Date | null, string | null]> => {
  type Item = { price?: { cents: number; unit: string; since: Date }; parts: Array<{ cents: number }> }
  const table = db.in(collection("items", { key: [Number], value: unchecked<Item>() }))
  const list = table.find({}, { sort: ["price.unit", { on: "price.cents", reverse: true }] })
  // @ts-expect-error: a misspelt path
  table.list({ sort: ["price.cent"] })
  // @ts-expect-error: not a single value
  table.list({ sort: ["parts[].cents"] })
  // @ts-expect-error: not a number
  await list.sum("price.unit")
  await list.sum("price.cents")
  // @ts-expect-error: a join takes no path
  await table.join([{ item: { id: 1 } }], { on: "item.id", as: "found" })
  const [all] = await list.groupBy(() => ({}), {
    sum: ["price.cents"],
    min: { first: "price.since" },
    max: ["price.unit"]
  })
  // @ts-expect-error: it can be a date
  all!.first satisfies null
  return [all!["price.cents"], all!.first, all!["price.unit"]]
}
