/** What `bench embedded` does with each store. Every task checks what it reads, so that a fast wrong answer is not a result. */

import { sized } from "../tiny.ts"
import type { EmbeddedStore, Row } from "./libraries.ts"

/** Rows in each store before the first task; no task changes their number. */
export const rowsInStore = sized(10_000, 1_000)
const fillAtOnce = 500
const gets = sized(10_000, 10)
const listed = 1_000

export interface Task {
  readonly name: string
  run(store: EmbeddedStore, id: () => number): Promise<void>
}

export const rowOf = (id: number): Row => ({ name: `User ${id}`, email: `user-${id}@example.org`, cents: id * 7 })

export const fill = async (store: EmbeddedStore): Promise<void> => {
  for (let from = 0; from < rowsInStore; from += fillAtOnce) {
    await Promise.all(Array.from({ length: fillAtOnce }, (_, i) => store.put(from + i, rowOf(from + i))))
  }
}

const inARow = async (count: number, call: () => Promise<unknown>): Promise<void> => {
  for (let i = 0; i < sized(count, 2); i++) await call()
}

const raise = (store: EmbeddedStore, id: number): Promise<unknown> =>
  store.update(id, (row) => ({ name: row.name, email: row.email, cents: row.cents + 1 }))

export const tasks: ReadonlyArray<Task> = [
  {
    name: "10,000 gets in a row",
    run: async (store, id) => {
      for (let i = 0; i < gets; i++) {
        const found = store.get(id())
        // Waiting for a row that is already there would cost lmdb more than the read.
        const row = found instanceof Promise ? await found : found
        if (row?.name === undefined) throw new Error("a row is missing")
      }
    }
  },
  {
    name: "300 read-modify-writes in a row",
    run: (store, id) => inARow(300, () => raise(store, id()))
  },
  {
    name: "320 read-modify-writes of 16 callers",
    run: async (store, id) => {
      await Promise.all(Array.from({ length: 16 }, () => inARow(20, () => raise(store, id()))))
    }
  },
  {
    name: "1,000 durable puts in a row",
    run: (store, id) =>
      inARow(1_000, () => {
        const one = id()
        return store.put(one, rowOf(one))
      })
  },
  {
    name: "100 puts at once",
    run: async (store, id) => {
      const ids = Array.from({ length: 100 }, id)
      await Promise.all(ids.map((one) => store.put(one, rowOf(one))))
    }
  },
  {
    name: "a list of 1,000 rows",
    run: async (store) => {
      const rows = await store.list(listed)
      if (rows.length !== listed || rows[1]?.name !== "User 1") throw new Error("the list is wrong")
    }
  }
]
