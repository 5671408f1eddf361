/** Reads the collection in one snapshot. It compares the rows with the ledger, and each search with the rows. */
import { msOf } from "@reefkv/database"
import type { Database, List, TableReader } from "reefkv"
import type { ApplicationRun } from "../Application.ts"
import { below, oneOf } from "../calls.ts"
import { checkStored, type Stored } from "./checkStored.ts"
import type { Ledger } from "./Ledger.ts"
import { type Field, type Item, itemOf, type Program, type Value } from "./Program.ts"

export type Rows = ReadonlyArray<readonly [key: number, item: Item]>

export interface Audited extends Stored {
  readonly rows: Rows
}

export const audit = async (run: ApplicationRun, ledger: Ledger, db: Database, program: Program): Promise<Audited> => {
  const { definition, keys } = program
  const start = ledger.now()
  const snapshot = db.snapshot()
  const timestamp = await snapshot.timestamp()
  const table = snapshot.in(definition)
  const rows: Rows = (await table.list().toArray()).map(([[key], value]) => [key, itemOf(program, value)])
  const absent = Array.from({ length: keys }, (_, key) => [key, undefined] as const)
  ledger.check({ start, atMs: msOf(timestamp), rows: new Map([...absent, ...rows]) })
  const fields = [...definition.unique, ...definition.index]
  const [stored] = await Promise.all([
    checkStored(run, db, timestamp),
    ...fields.map((field) => checkSearches(run, table, field, rows))
  ])
  run.count("searches", fields.length)
  if (stored.changing > 0) run.count("searchesWhileFilling", fields.length)
  run.count("expiredRowsHidden", stored.expired)
  return { ...stored, rows }
}

/** Returns the keys of the rows whose email address also occurs in an earlier row. */
export const duplicatesIn = (rows: Rows): ReadonlyArray<number> =>
  rows.filter(([, { email }], at) => rows.findIndex(([, one]) => one.email === email) < at).map(([key]) => key)

const valuesAt = (field: Field, { email, tags, team }: Item): ReadonlyArray<string> =>
  field === "tags[]" ? tags.toSorted() : [field === "team" ? team : email]

const keysOf = async (list: List<[number], Value>): Promise<Array<number>> =>
  (await list.toArray()).map(([[key]]) => key)

/** Lists the whole index in two pages, and searches for one of its values. */
const checkSearches = async (
  run: ApplicationRun,
  table: TableReader<[number], Value, Field>,
  field: Field,
  rows: Rows
): Promise<void> => {
  const compare = (call: string, found: ReadonlyArray<number>, expected: ReadonlyArray<number>): void => {
    if (found.join() !== expected.join()) run.fail(`${call} returns the rows [${found}] instead of [${expected}]`)
  }
  const places = rows.flatMap(([key, item]) => valuesAt(field, item).map((value) => ({ key, value })))
  const sorted = places.toSorted((a, b) => (a.value === b.value ? a.key - b.key : a.value < b.value ? -1 : 1))
  const inOrder = [...new Set(sorted.map(({ key }) => key))]
  const reverse = below(2) === 0
  const listBy = (options: { limit?: number; cursor?: string }) =>
    field === "tags[]" ? table.listBy(field, { ...options, reverse }) : table.listBy(field, { ...options, reverse })
  const first = listBy({ limit: 1 + below(2 * rows.length) })
  const listed = await keysOf(first)
  if (first.cursor !== undefined) listed.push(...(await keysOf(listBy({ cursor: first.cursor }))))
  compare(`listBy("${field}")`, listed, reverse ? inOrder.toReversed() : inOrder)
  if (places.length === 0) return
  const { value } = oneOf(places)
  const found = await keysOf(field === "tags[]" ? table.by(field, value) : table.by(field, value))
  const expected = [...new Set(places.flatMap((one) => (one.value === value ? one.key : [])))]
  compare(`by("${field}", "${value}")`, found, expected)
  compare(`find({ "${field}": "${value}" })`, await keysOf(table.find({ [field]: value })), expected)
}
