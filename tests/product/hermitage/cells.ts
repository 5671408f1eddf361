/**
 * The ways to store and read a few numbered cells, each with a small number. A cell that does not exist is 0. A read asks for one
 * cell, or for one of the pairs 1, 2 and 3, 4. Each case of a test has its own cells, under its number `run`.
 */
import type { DatabaseTransaction } from "../../../packages/database/src/database/Database.ts"
import { collection, unchecked } from "../../../packages/reefkv/src/index.ts"

export interface Cells {
  read(tx: DatabaseTransaction, ids: ReadonlyArray<number>): Promise<Array<number>>
  write(tx: DatabaseTransaction, id: number, value: number, options?: { ttl: string }): Promise<unknown>
}

const rows = collection("rows", {
  key: [Number, Number],
  value: unchecked<{ run: number; id: number; name: string; tags: Array<string>; value: number }>(),
  index: ["tags[]", ["run", "id"]],
  unique: ["name"]
})
const units = collection("units", { key: [Number, Number, Number], value: unchecked<true>() })
export const collections = [rows, units]
const valueMax = 3

const pairOf = (id: number) => (id % 2 === 1 ? [id, id + 1] : [id - 1, id])
const boundsOf = (run, ids) => ({ from: [run, ids[0]] as const, to: [run, ids.at(-1) + 1] as const })

/** `find` returns the rows that exist. */
const inRows =
  (find, always?: { ttl: string }) =>
  (run: number): Cells => ({
    read: async (tx, ids) => {
      const found = await find(tx.in(rows), run, ids)
      return ids.map((id) => found.find((row) => row?.id === id)?.value ?? 0)
    },
    write: (tx, id, value, options = always) => {
      const row = { run, id, name: `${run}/${id}`, tags: [`${run}/${id}`, `${run}/${pairOf(id)}`], value }
      return value === 0 ? tx.in(rows).delete(run, id) : tx.in(rows).put([run, id], row, options)
    }
  })
const valuesOf = async (list) => (await list.toArray()).map(([, row]) => row)
const get = (table, run, ids) => Promise.all(ids.map((id) => table.get(run, id)))

/** A cell is as many rows as its value. */
const counted = (run: number): Cells => ({
  read: (tx, ids) => Promise.all(ids.map((id) => tx.in(units).count({ prefix: [run, id] }))),
  write: async (tx, id, value, options) => {
    for (let i = 0; i < valueMax; i++) {
      await (i < value ? tx.in(units).put([run, id, i], true, options) : tx.in(units).delete(run, id, i))
    }
  }
})

/** A counter can only be added to. The first `add` locks it and returns its newest total. */
const inCounters =
  (always?: { ttl: string }) =>
  (run: number): Cells => ({
    read: (tx, ids) => Promise.all(ids.map(async (id) => Number(await tx.total([run, id])))),
    write: async (tx, id, value, options = always) =>
      tx.add([run, id], BigInt(value) - (await tx.add([run, id], 0n, options)))
  })

const anHour = { ttl: "1h" }

export const ways: Record<string, (run: number) => Cells> = {
  get: inRows(get),
  getMany: inRows((table, run, ids) => table.getMany(ids.map((id) => [run, id]))),
  getBy: inRows((table, run, ids) =>
    Promise.all(ids.map(async (id) => (await table.getBy("name", `${run}/${id}`))?.[1]))
  ),
  list: inRows((table, run, ids) => valuesOf(table.list(boundsOf(run, ids)))),
  "list in reverse with a limit": inRows((table, run, ids) =>
    valuesOf(table.list({ ...boundsOf(run, ids), reverse: true, limit: ids.length }))
  ),
  count: counted,
  by: inRows((table, run, ids) => valuesOf(table.by("tags[]", `${run}/${ids}`))),
  listBy: inRows((table, run, ids) => valuesOf(table.listBy(["run", "id"], boundsOf(run, ids)))),
  sort: inRows((table, run, ids) =>
    valuesOf(table.list({ ...boundsOf(run, ids), sort: ["value"], limit: ids.length }))
  ),
  groupBy: inRows((table, run, ids) =>
    table.listBy(["run", "id"], boundsOf(run, ids)).groupBy(({ id }) => ({ id }), { sum: ["value"] })
  ),
  "rows that expire": inRows(get, anHour),
  counters: inCounters(),
  "counters that expire": inCounters(anHour)
}
