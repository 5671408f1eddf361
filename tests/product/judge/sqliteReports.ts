/** `ORDER BY`, `sum` and `GROUP BY` over the items with some ids. */
import type { Database } from "bun:sqlite"
import type { Column, Rows, Term } from "./Side.ts"

const sqlOf = (column: Column): string => (typeof column === "string" ? column : `(${column.sql})`)
const termOf = (term: Term) =>
  typeof term === "object" ? { sql: sqlOf(term.on), reverse: term.reverse } : { sql: sqlOf(term), reverse: false }
const orderOf = (terms: Array<Term>) =>
  terms.map(termOf).map(({ reverse, sql }) => `${sql} ${reverse ? "desc" : "asc"}`)

const chosen = "from items where id in (select value from json_each(?1))"

/** The rows after the cursor, which has the `place` of a row and its id. */
export const sortedItems = (db: Database, ids: Array<number>, sort: Array<Term>, cursor: string | undefined) => {
  const terms = sort.map(termOf)
  const isAfter = terms.reduceRight((rest, { reverse, sql }, i) => {
    const last = `(?2 -> 0 ->> ${i})`
    const [high, low] = reverse ? [last, sql] : [sql, last]
    return `iif(${sql} is ${last}, ${rest}, ${low} is null or ${high} > ${low})`
  }, "id > ?2 ->> 1")
  const sql = `select *, json_array(${terms.map(({ sql }) => sql)}) place ${chosen} and (?2 is null or ${isAfter})
    order by ${[...orderOf(sort), "id"]}`
  const found = db.prepare(sql).all(JSON.stringify(ids), cursor ?? null)
  return found.map((row) => ({ ...row, place: JSON.parse(row.place) }))
}

export const totalsOf = (db: Database, ids: () => Array<number>): Pick<Rows, "groupBy" | "sum"> => ({
  sum: async (column) => db.prepare(`select total(${sqlOf(column)}) ${chosen}`).values(JSON.stringify(ids()))[0][0],
  groupBy: async ({ fields }, { max, min, sort, sum }) => {
    const named = (call: string, columns: Record<string, Column>) =>
      Object.entries(columns).map(([name, column]) => `${call}(${sqlOf(column)}) ${name}`)
    const results = [
      ...named("", fields),
      "count(*) count",
      ...named("total", sum),
      ...named("min", min),
      ...named("max", max)
    ]
    // Without any field there is one group, unless there are no rows.
    const by = ["null", ...Object.keys(fields)]
    return db
      .prepare(`select ${results} ${chosen} group by ${by} order by ${[...orderOf(sort), ...by]}`)
      .all(JSON.stringify(ids()))
  }
})
