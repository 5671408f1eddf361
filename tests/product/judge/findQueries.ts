/** Random rows, sets of indexes and queries for `judgeFind`. Each query comes with the same question in SQL. */
import type { Rng } from "@reefkv/sim"
import { z } from "zod"

export const older = z.object({
  shop: z.int(),
  id: z.int(),
  level: z.int().nullish(),
  price: z.number(),
  at: z.date().optional(),
  isPaid: z.boolean(),
  name: z.string().nullish(),
  code: z.string().optional(),
  tags: z.array(z.string()),
  place: z.object({ city: z.string().optional() }).optional()
})
export const newer = older.extend({ state: z.string().default("open") })
export type Sale = z.input<typeof newer>

const texts = ["", "a", "A", "ab", "aB", "abc", "b", "é", "É"]

/** Fields with few values give large groups of ties. */
const valuesOf = (rng: Rng, rows: number) => ({
  shop: () => rng.below(3),
  id: () => rng.below(rows),
  level: () => rng.between(-1, 1),
  price: () => rng.between(-rows, rows) / 4,
  at: () => new Date(1_000 * rng.between(-5, 20)),
  isPaid: () => rng.chance(0.8),
  name: () => rng.pick(texts),
  code: () => `c${rng.below(rows)}`,
  state: () => rng.pick(["open", "paid", "done"]),
  "tags[]": () => rng.pick(texts),
  "place.city": () => rng.pick(texts)
})
const textFields = ["name", "code", "state", "tags[]", "place.city"]
const hasOneValue = (field: string): boolean => !field.includes("[]")

/** Dates are numbers in SQLite. */
export const jsonOf = (sale: Sale): string => JSON.stringify({ state: "open", ...sale, at: sale.at?.getTime() })
const literalOf = (value: unknown): string =>
  value === null ? "null" : typeof value === "string" ? `'${value}'` : `${Number(value)}`
const columnOf = (field: string): string => `(sale ->> '$.${field}')`

/** An empty array counts as one null. */
const elements = "json_each(iif(sale -> 'tags' = '[]', '[null]', sale -> 'tags'))"

export type Query = ReturnType<FindDraw["query"]>

export class FindDraw {
  readonly keyColumns: Array<string>
  private readonly rng: Rng
  private readonly rows: number
  private readonly values: ReturnType<typeof valuesOf>
  /** Indexes and queries prefer these, so that they often fit each other. */
  private readonly favourites: Array<string>

  constructor(rng: Rng, rows: number) {
    this.rng = rng
    this.rows = rows
    this.values = valuesOf(rng, rows)
    this.favourites = rng.shuffle(Object.keys(this.values)).slice(0, 4)
    this.keyColumns = rng.pick([["id"], ["shop", "id"]])
  }

  private fields(count: number): Array<string> {
    const one = () => this.rng.pick(this.rng.chance(0.8) ? this.favourites : Object.keys(this.values))
    return [...new Set(Array.from({ length: count }, one))]
  }

  sale(id: number, hasState: boolean): Sale {
    const { rng, values } = this
    const nullish = (field: string) => rng.chance(0.9) && { [field]: rng.chance(0.1) ? null : values[field]() }
    return {
      shop: id % 3,
      id,
      price: values.price(),
      isPaid: values.isPaid(),
      tags: Array.from({ length: rng.below(4) }, values["tags[]"]),
      ...nullish("level"),
      ...nullish("name"),
      ...(rng.chance(0.9) && { at: values.at() }),
      ...(rng.chance(0.7) && { code: `c${id}` }),
      ...(rng.chance(0.8) && { place: rng.chance(0.8) ? { city: values["place.city"]() } : {} }),
      ...(hasState && { state: values.state() })
    }
  }

  /** With `folds`, most indexes get `ignoreCaseIn`, which is drawn from that stream. */
  indexes(folds?: Rng) {
    const { rng } = this
    const drawn = Array.from({ length: rng.below(7) }, () => this.fields(rng.between(1, 3)))
    const all = { index: [], unique: [] }
    for (const fields of new Map(drawn.map((one) => [one.join(), one])).values()) {
      const isUnique = (fields.includes("id") || fields.includes("code")) && rng.chance(0.6)
      const index = {
        on: fields.length === 1 ? fields[0] : fields,
        nulls: rng.chance(0.4),
        ignoreCase: fields.some((field) => textFields.includes(field)) && rng.chance(0.25)
      }
      const folded = fields.filter((field) => folds?.chance(textFields.includes(field) ? 0.7 : 0.2))
      const ignoreCaseIn = folded.length === 0 && index.ignoreCase && fields.length > 1 ? fields : folded
      all[isUnique ? "unique" : "index"].push(
        ignoreCaseIn.length === 0 ? index : { ...index, ignoreCase: false, ignoreCaseIn }
      )
    }
    return all
  }

  /** Adds one to three operators on the field to `operators`, and returns their condition in SQL. */
  private condition(field: string, operators: Record<string, object>): string {
    const { rng } = this
    const column = field === "tags[]" ? "value" : columnOf(field)
    const value = this.values[field]
    const nullable = () => (rng.chance(0.12) ? null : value())
    const is = (given) => `${column} is ${literalOf(given)}`
    const kinds = {
      equals: [nullable, is],
      optional: [() => (rng.chance(0.3) ? undefined : nullable()), (given) => (given === undefined ? "1" : is(given))],
      anyOf: [
        () => Array.from({ length: rng.pick([0, 1, 2, 2, 3, 3, 5, 40]) }, nullable),
        (given) => `(${["0", ...given.map(is)].join(" or ")})`
      ],
      from: [value, (given) => `${column} >= ${literalOf(given)}`],
      to: [value, (given) => `${column} < ${literalOf(given)}`],
      ...(textFields.includes(field) && {
        startsWith: [() => value().slice(0, rng.below(3)), (given) => `${column} glob '${given}*'`]
      })
    }
    const chosen = rng.shuffle(Object.entries(kinds)).slice(0, rng.pick([1, 1, 1, 1, 2, 3]))
    const tests = chosen.map(([operator, [draw, sqlOf]]) => {
      const given = draw()
      operators[operator] = { ...operators[operator], [field]: given }
      return sqlOf(given)
    })
    const all = tests.join(" and ")
    return field === "tags[]" ? `exists (select 1 from ${elements} where ${all})` : all
  }

  query() {
    const { rng } = this
    const operators: Record<string, object> = {}
    const tests = this.fields(rng.pick([0, 1, 1, 1, 2, 2, 3])).map((field) => this.condition(field, operators))
    const { equals = {}, ...conditions } = operators
    const sort = [...this.fields(rng.below(4)), ...(rng.chance(0.2) ? this.keyColumns : [])]
      .filter(hasOneValue)
      .map((on) => ({ on, reverse: rng.chance(0.5) }))
    const order = sort.map(({ on, reverse }) => `${columnOf(on)} ${reverse ? "desc" : "asc"}`)
    const hasWhere = rng.chance(0.15)
    return {
      equals,
      conditions: { ...conditions, ...(hasWhere && { where: ({ id }) => id % 5 < 2 }) },
      order: sort.length > 0 ? { sort } : {},
      paging: {
        ...(rng.chance(0.85) && { limit: rng.pick([1, 1, 2, 3, 10, 70]) }),
        ...(rng.chance(0.3) && { offset: rng.below(rng.pick([4, this.rows >> 1])) })
      },
      /** The first cursor comes from this many rows of a list without the conditions. */
      passed: rng.chance(0.3) ? rng.between(1, this.rows >> 1) : 0,
      /** All ids in their order, and whether each matches. */
      sql: `select id, ${[hasWhere ? "id % 5 < 2" : "1", ...tests].join(" and ")} from sales
        order by ${[...order, ...this.keyColumns.map(columnOf)]}`
    }
  }
}
