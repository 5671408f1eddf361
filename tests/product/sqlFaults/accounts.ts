/** The collections of the comparison in two versions of a program, and random writes to them. */
import { z } from "zod"
import { collection, type Database } from "../../../packages/reefkv/src/index.ts"
import type { Rng } from "../../../packages/sim/src/world/Rng.ts"

export const keyCount = 40
const account = z.object({ cents: z.int(), note: z.string() })
const up = ({ cents, note }) => ({ cents: 10 * cents, note })
const down = ({ cents, note }) => ({ cents: cents / 10, note })

export const checking = collection("checking", { key: [Number], value: account, index: ["note"] })
export const savings = collection("savings", { key: [Number], value: account })
export const newSavings = collection("savings", {
  key: [Number],
  value: account.extend({ plan: z.string().default("free") }),
  migrations: [{ up, down }]
})

const noteOf = (rng: Rng): string => `w${rng.below(4)} w${rng.below(4)}`
const rowOf = (rng: Rng) => ({ cents: rng.below(1_000_000), note: noteOf(rng) })
export const rowsOf = (rng: Rng, count: number) => Array.from({ length: count }, (_, key) => [key, rowOf(rng)] as const)

/** What a kill, a deploy or another writer can cause. */
const expectedReasons = ["unavailable", "undetermined", "conflict", "other-shape"]

export const writeSomething = (db: Database, rng: Rng): Promise<unknown> => {
  const [table, key, row] = [db.in(rng.pick([checking, savings])), rng.below(keyCount), rowOf(rng)]
  const writeBoth = () =>
    db.transaction(async (tx) => {
      await tx.in(checking).put(key, row)
      await tx.in(savings).put(key, row)
    })
  return rng
    .weighted<() => Promise<unknown>>([
      [writeBoth, 12],
      [() => table.put(key, row), 3],
      [() => table.put(key, row, { ttl: `${rng.between(1, 500)}ms` }), 4],
      // The stores keep a long value apart from its commit.
      [() => table.put(key, { ...row, note: row.note.padEnd(3_000) }), 2],
      [() => table.delete(key), 3],
      [() => table.expire(key, rng.pick([null, "100ms"] as const)), 2],
      [() => table.load(rowsOf(rng, key), { overwrite: true }), 1],
      [() => table.clear({ from: [key], to: [key + 5] }), 1]
    ])()
    .catch((error) => {
      if (!expectedReasons.includes(error.reason)) throw error
    })
}
