/** Compares `find` with SQLite on a collection with random indexes. SQLite has none, so no plan can change its answers. */
import { Database } from "bun:sqlite"
import { spyOn } from "bun:test"
import { Rng } from "@reefkv/sim"
import { collection } from "../../../packages/reefkv/src/index.ts"
import { virtualStore } from "../virtualStore.ts"
import { FindDraw, jsonOf, newer, older, type Query } from "./findQueries.ts"
import { differenceOf } from "./judge.ts"

const pagesMax = 3

const isRefusedAsContradictory = (find: () => unknown): boolean => {
  try {
    find()
    return false
  } catch (error) {
    if (String(error).includes("no single element can meet")) return true
    throw error
  }
}

const compare = async (table, sqlite: Database, query: Query): Promise<string | undefined> => {
  const { conditions, equals, order, paging, passed, sql } = query
  const { limit = Infinity, offset = 0 } = paging
  const all = sqlite.prepare(sql).values()
  const idsOf = (rows) => rows.filter(([, matches]) => matches).map(([id]) => id)
  const matching = new Set(idsOf(all))
  // `find` may refuse conditions on an array that no element can meet. If a row matches, the refusal is a difference.
  if (matching.size === 0 && isRefusedAsContradictory(() => table.find(equals, conditions))) return undefined
  let cursor = passed === 0 ? undefined : (await table.list({ ...order, limit: passed }).page()).cursor
  let rest = idsOf(cursor === undefined ? all : all.slice(passed))
  for (let page = 1; page <= pagesMax; page++) {
    const options = { ...order, ...paging, cursor }
    const found = () => table.find(equals, { ...conditions, ...options })
    const ids = rest.slice(offset, offset + limit)
    rest = rest.slice(offset + limit)
    // SQLite has no cursors, so `list` supplies their text.
    const listed = await table.list({ ...options, where: ({ id }) => matching.has(id) }).page()
    const [plain, counted] = [await found().page(), await found().page({ total: true })]
    const answers = {
      keys: [(await found().keys()).map((key) => key.at(-1)), ids],
      count: [await found().count(), ids.length],
      sum: [await found().sum("id"), ids.reduce((sum, id) => sum + id, 0)],
      first: [(await found().first())?.[1].id, ids[0]],
      page: [
        [plain.rows, plain.cursor],
        [listed.rows, listed.cursor]
      ],
      "page with a total": [
        [counted.rows, counted.cursor, counted.total],
        [listed.rows, listed.cursor, matching.size]
      ],
      "ids of the page": [plain.rows.map(([, { id }]) => id), ids]
    }
    for (const [name, [got, expected]] of Object.entries(answers)) {
      const difference = differenceOf(got, expected, name)
      if (difference !== undefined) return `on page ${page}, ${difference} (${(await found().explain()).page})`
    }
    cursor = listed.cursor
    if (cursor === undefined) break
  }
  return undefined
}

/** Asks `queries` questions in each of five states. Returns the first difference, if there is one. */
export const judgeFind = async (
  seed: number,
  rows: number,
  queries: number,
  hasLists = false
): Promise<string | undefined> => {
  const rng = new Rng(`find ${seed} ${rows}`)
  const pauses = new Rng(`pauses ${seed}`)
  using _random = spyOn(Math, "random").mockImplementation(() => pauses.double())
  await using world = await virtualStore()
  using sqlite = new Database(":memory:")
  sqlite.run("create table sales (id integer primary key, sale)")
  const db = world.process()
  const draw = new FindDraw(rng, rows)
  const { keyColumns } = draw
  const keys = { key: keyColumns.map(() => Number), ...(rng.chance(0.7) && { keyFields: keyColumns }) }
  const options = { ...keys, ...draw.indexes(hasLists ? new Rng(`folds ${seed}`) : undefined) }
  const before = collection("sales", { ...keys, value: older })
  const sales = collection("sales", { ...options, value: newer })

  const keyOf = (sale) => keyColumns.map((column) => sale[column])
  const someIds = (share: number) => Array.from({ length: rows }, (_, id) => id).filter(() => rng.chance(share))
  const replace = async (scope, definition, ids: Array<number>) => {
    const drawn = ids.map((id) => draw.sale(id, definition === sales))
    const kept = drawn.filter(() => rng.chance(0.9))
    await scope.in(definition).deleteMany(drawn.map(keyOf))
    await scope.in(definition).insertMany(kept.map((sale) => [keyOf(sale), sale]))
    sqlite.run(`delete from sales where id in (${ids})`)
    for (const sale of kept) sqlite.query("insert into sales values (?, ?)").run(sale.id, jsonOf(sale))
  }
  let failure: string | undefined
  const ask = async (state: string, scope) => {
    for (let i = 0; i < queries && failure === undefined; i++) {
      const query = draw.query()
      const difference = await compare(scope.in(sales), sqlite, query).catch(String)
      if (difference === undefined) continue
      const call = `judgeFind(${seed}, ${rows}, ${queries}, ${hasLists})`
      failure = `${call}, ${state}: ${difference}\n  ${JSON.stringify(options)}\n  ${JSON.stringify(query)}`
    }
  }

  await replace(db, before, someIds(1))
  await replace(db, sales, someIds(0.5))
  await ask("just after the indexes were added", db)
  await db.indexed(sales)
  await ask("with filled indexes", db)
  await replace(db, before, someIds(0.2))
  await ask("after writes of an older program", db)
  // Background work would conflict with the transaction, and SQLite's side cannot run twice.
  await db.checkIndexes(sales, { repair: true })
  await db.transaction(
    async (tx) => {
      await replace(tx, sales, someIds(0.2))
      await ask("in a transaction that has written", tx)
    },
    { isolation: rng.pick(["serializable", "snapshot"]) }
  )
  const snapshot = db.snapshot()
  await snapshot.timestamp()
  await db.in(sales).clear()
  await ask("in a snapshot of deleted rows", snapshot)
  return failure
}
