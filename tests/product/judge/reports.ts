/** Random sorts, sums, groupings and joins. A function of a row carries the same expression in SQL, for sqliteReports.ts. */
import { type Call, search, shownRows } from "./calls.ts"
import { type Draw, type Item, shown, type Version } from "./items.ts"
import type { Column, Key, Term } from "./Side.ts"

const computed = (sql: string, compute: (item: Item, key: Key) => unknown): Column =>
  Object.assign(compute, { sql, toJSON: () => sql })

const numbers: Array<Column> = [
  "price",
  computed("json_array_length(tags)", ({ tags }) => tags.length),
  computed("id % 5", (_, [id]) => id % 5),
  computed("iif(email is null, null, price / 4.0)", ({ email, price }) => (email === undefined ? null : price / 4))
]
const texts: Array<Column> = ["email", "note", computed("tags ->> 0", ({ tags }) => tags[0])]

const columnsOf = (version: Version) => [...numbers, ...texts, ...(version === "older" ? [] : ["state"])]

const termsOf = ({ rng }: Draw, columns: Array<Column>): Array<Term> =>
  Array.from({ length: rng.below(4) }, () =>
    rng.chance(0.4) ? rng.pick(columns) : { on: rng.pick(columns), reverse: rng.chance(0.7) }
  )

const grouping = (draw: Draw, version: Version) => {
  const { rng } = draw
  const columns = columnsOf(version)
  const named = (prefix: string, choices: Array<Column>) =>
    Object.fromEntries(Array.from({ length: rng.below(3) }, (_, i) => [prefix + i, rng.pick(choices)]))
  const fields = named("field", columns)
  const by = (item: Item, key: Key) =>
    Object.fromEntries(
      Object.entries(fields).map(([name, on]) => [name, typeof on === "string" ? item[on] : on(item, key)])
    )
  const [sum, min, max] = [named("sum", numbers), named("min", columns), named("max", columns)]
  const sort = termsOf(draw, ["count", ...Object.keys({ ...fields, ...sum, ...min, ...max })])
  return { by: Object.assign(by, { fields }), options: { sum, min, max, sort } }
}

export const report = (draw: Draw): Call => {
  const { rng } = draw
  const version = rng.chance(0.1) ? "preview" : draw.version()
  const sorted = search(draw, version, termsOf(draw, columnsOf(version)))
  const any = rng.chance(0.3) ? sorted : search(draw, version)
  const [summed, { by, options }] = [rng.pick(numbers), grouping(draw, version)]
  const references = draw.ids().map((id, at) => ({ at, id: rng.chance(0.1) ? null : id + rng.below(3) }))
  const pages: Call["on"] = async (scope) => {
    const all: Array<unknown> = []
    for (let cursor: string | undefined; all.length < 3;) {
      const list = sorted.open(scope, cursor)
      const page = await list.page({ total: true })
      all.push([page.rows.map(([key, item]) => [key, shown(version, item)]), page.total, await list.count()])
      cursor = page.cursor
      if (cursor === undefined) break
    }
    return all
  }
  const grouped: Call = {
    text: `${any.text}.groupBy(${JSON.stringify([by.fields, options])})`,
    on: (scope) => any.open(scope).groupBy(by, options)
  }
  return rng.pick<Call>([
    { text: sorted.text, on: (scope) => shownRows(version, sorted.open(scope)) },
    { text: `${sorted.text}.keys()`, on: (scope) => sorted.open(scope).keys() },
    { text: `${sorted.text}.first()`, on: async (scope) => (await sorted.open(scope).first())?.[0] },
    { text: `pages of ${sorted.text}`, on: pages },
    { text: `${any.text}.sum(${JSON.stringify(summed)})`, on: (scope) => any.open(scope).sum(summed) },
    grouped,
    grouped,
    {
      text: `${version}.join(${references.length} objects)`,
      on: async (scope) => {
        const joined = await scope.items(version).join(references, { on: "id", as: "item" })
        return joined.map(({ at, id, item }) => [at, id, shown(version, item)])
      }
    }
  ])
}
