/**
 * Judges `find` on skewed data, with the indexes declared in each order. A transaction and a live query must give
 * SQLite's answer, and read about as many rows as `db` does.
 */
import { Database } from "bun:sqlite"
import { Rng } from "@reefkv/sim"
import { CallMeter, startWith } from "../../../packages/database/src/calls/CallMeter.ts"
import { collection, unchecked } from "../../../packages/reefkv/src/index.ts"
import { virtualStore } from "../virtualStore.ts"
import { differenceOf } from "./judge.ts"

/** The first plan reads whole pages until it has rejected enough rows. */
const trialRowsMax = 700
/** Plans minimize time, and a row by an index costs as much as three rows of a scan. */
const factorMax = 3

const ordersOf = (items) =>
  items.length === 0
    ? [[]]
    : items.flatMap((item, at) => ordersOf(items.toSpliced(at, 1)).map((rest) => [item, ...rest]))

const sumOf = (ids) => ids.reduce((sum, id) => sum + id, 0)
const idsOf = ({ rows }) => rows.map(([, { id }]) => id)
/** Each call, and its answer from the ids of the page and of all matching rows. */
const calls = {
  page: [(list) => list.page().then(idsOf), (ids) => ids],
  total: [
    (list) => list.page({ total: true }).then((page) => [idsOf(page), page.total]),
    (ids, all) => [ids, all.length]
  ],
  count: [(list) => list.count(), (ids) => ids.length],
  sum: [(list) => list.sum("id"), sumOf],
  groupBy: [(list) => list.groupBy(() => ({})), ({ length }) => (length === 0 ? [] : [{ count: length }])]
}

const drawQuery = (rng: Rng) => {
  const [customer, day] = [rng.below(100), rng.below(50)]
  const wide = [
    ["optional", "tenant", 0, "= 0"],
    rng.pick([
      ["optional", "status", 0, "= 0"],
      ["anyOf", "status", [0, 1], "in (0, 1)"]
    ]),
    ["from", "day", 2, ">= 2"]
  ]
  const narrow = rng.pick([
    ["optional", "customer", customer, `= ${customer}`],
    ["anyOf", "customer", [customer, 3], `in (${customer}, 3)`],
    ["to", "customer", 5, "< 5"],
    ["optional", "day", day, `= ${day}`]
  ])
  const conditions = [narrow, ...rng.shuffle(wide).slice(0, rng.between(1, 2))]
  const sort = rng
    .pick([[], [], ["day"], ["status", "customer"], ["id"]])
    .map((on) => ({ on, reverse: rng.chance(0.5) }))
  const options = { sort, limit: rng.pick([undefined, undefined, 3, 20]), offset: rng.pick([0, 0, 0, 4]) }
  for (const [operator, field, value] of conditions) options[operator] = { ...options[operator], [field]: value }
  const tests = conditions.map(([, field, , test]) => `${field} ${test}`).join(" and ")
  const order = [...sort.map(({ on, reverse }) => `${on} ${reverse ? "desc" : "asc"}`), "tenant", "id"]
  return { options, sql: `select id from sales where ${tests} order by ${order}` }
}

/** Asks `queries` questions for each order of the indexes. Returns all failures. */
export const judgePlans = async (seed: number, rows: number, queries: number): Promise<Array<string>> => {
  const rng = new Rng(`plans ${seed} ${rows}`)
  await using world = await virtualStore()
  using sqlite = new Database(":memory:")
  const db = world.process()
  const mostlyZero = () => (rng.chance(0.9) ? 0 : rng.between(1, 3))
  const sales = Array.from({ length: rows }, (_, id) => ({
    tenant: mostlyZero(),
    id,
    status: mostlyZero(),
    customer: rng.below(100),
    day: Math.floor((50 * id) / rows)
  }))
  const definitions = ordersOf(["status", "customer", "day"]).map((index) =>
    collection("sales", { key: [Number, Number], keyFields: ["tenant", "id"], value: unchecked(), index })
  )
  await db.in(definitions[0]).createMany(sales)
  sqlite.run("create table sales (tenant, id, status, customer, day)")
  for (const sale of sales) sqlite.query("insert into sales values (?, ?, ?, ?, ?)").run(...Object.values(sale))

  const places = {
    db: (ask) => ask(db),
    transaction: (ask) => db.transaction(ask, { isolation: "serializable" }),
    "transaction that has written": (ask, definition) =>
      db.transaction(async (tx) => {
        const sale = rng.pick(sales)
        await tx.in(definition).put([sale.tenant, sale.id], sale)
        return ask(tx)
      }),
    "live query": async (ask) => {
      for await (const result of db.live(ask)) return result
    }
  }
  const failures: Array<string> = []
  for (let i = 0; i < queries * definitions.length; i++) {
    const definition = definitions[i % definitions.length]
    const [name, [call, expectedOf]] = rng.pick(Object.entries(calls))
    const { options, sql } = drawQuery(rng)
    const all = sqlite.prepare(sql).values().flat()
    const expected = expectedOf(all.slice(options.offset).slice(0, options.limit), all)
    const ask = async (view) => {
      const meter = new CallMeter()
      const answer = await startWith(meter, () => call(view.in(definition).find({}, options)))
      return { answer, rowsRead: meter.rowsRead }
    }
    let readByDb: number | undefined
    for (const [place, run] of Object.entries(places)) {
      const { answer, rowsRead } = await run(ask, definition)
      readByDb ??= rowsRead
      const problem =
        rowsRead > factorMax * readByDb + trialRowsMax
          ? `${name} read ${rowsRead} rows, and ${readByDb} through db`
          : differenceOf(answer, expected, name)
      if (problem === undefined) continue
      const query = JSON.stringify({ index: definition.index, ...options })
      failures.push(`judgePlans(${seed}, ${rows}, ${queries}), ${place}: ${problem}: ${query}`)
    }
  }
  return failures
}
