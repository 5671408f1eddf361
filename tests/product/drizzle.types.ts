/** Checked by the compiler alone: the types of `reefkv/drizzle`. */
import { eq } from "drizzle-orm"
import { z } from "zod"
import { drizzleOf, tablesOf } from "../../packages/reefkv/src/drizzle.ts"
import { collection, unchecked } from "../../packages/reefkv/src/index.ts"
import type { Sql } from "../../packages/reefkv/src/sql.ts"
import { schema, t } from "./drizzle/shop.ts"

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
type User = { id: number; name: string; vip: boolean | null }
type Log = Array<{ at: string; cents: string; weight: number }>

export const queries = async (sql: Sql) => {
  const reader = drizzleOf(sql, { schema })
  const joined = await reader
    .select({ user: t.users, status: t.orders.status })
    .from(t.users)
    .leftJoin(t.orders, eq(t.orders.userId, t.users.id))
  true satisfies Same<typeof joined, Array<{ user: User; status: "new" | "paid" | null }>>
  const nested = await reader.query.users.findMany({
    with: { orders: { columns: { at: true, cents: true, log: true }, with: { user: true } } }
  })
  true satisfies Same<(typeof nested)[0]["orders"], Array<{ at: Date; cents: bigint; log: Log; user: User }>>
  eq(t.orders._key, Uint8Array.of(1))
  // @ts-expect-error: the key is the field id
  t.users._key
  // @ts-expect-error: no such status
  eq(t.orders.status, "payed")
  // @ts-expect-error: SQL only reads
  reader.insert(t.users)
}

interface Note {
  at: Date
  text: Date
  either: boolean | string
  secret: string
}
const key = [Number] as const
const more = tablesOf({
  scalar: collection("a", { key: [String, BigInt], value: z.date() }),
  record: collection("b", { key, value: z.record(z.string(), z.bigint()) }),
  loose: collection("c", { key, value: z.looseObject({ tags: z.set(z.string()) }) }),
  union: collection("d", { key, value: z.union([z.object({ a: z.int() }), z.object({ a: z.int(), b: z.date() })]) }),
  typed: {
    collection: collection("e", { key, value: unchecked<Note>() }),
    columns: { at: "date", text: "string", either: "any", secret: false }
  },
  untyped: { collection: collection("f", { key, value: unchecked() }), columns: { n: "integer" } }
})
type Row<Name extends keyof typeof more> = (typeof more)[Name]["$inferSelect"]
true satisfies Same<Row<"scalar">, { _key0: string; _key1: bigint; value: Date }>
true satisfies Same<Row<"record">, { _key: number; value: { [name: string]: string } }>
true satisfies Same<Row<"loose">, { _key: number; tags: Array<string> }>
true satisfies Same<Row<"union">, { _key: number; a: number; b: Date | null }>
true satisfies Same<Row<"typed">, { _key: number; at: Date; text: string; either: number | string }>
true satisfies Same<Row<"untyped">, { _key: number; n: number | null }>
