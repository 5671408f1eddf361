/** Checked by the compiler with the installed package alone. */
import { type Collection, CollectionError, collection, type Database, KvError, open, unchecked } from "reefkv"
import { defineEngine, type PlainEngine } from "reefkv/engine"
import { testEngine } from "reefkv/engine/testing"
import { keyvStore } from "reefkv/keyv"
import { serveKvConnect } from "reefkv/kv-connect"
import { openSql } from "reefkv/sql"
import { databaseForEachTest, simulate } from "reefkv/testing"
import driver from "reefkv/unstorage"

interface User {
  name: string
  age?: number
}
const users = collection("users", { key: [Number], value: unchecked<User>(), index: ["age"] })

export const names = (db: Database): Promise<Array<User>> =>
  openSql(db, [{ collection: users, columns: { name: "string" } }])<User>`select name from users`

export const use = async (db: Database): Promise<string | undefined> => {
  const shape: Collection<[number], User, User, "age"> = users
  // @ts-expect-error: the key is a number
  await db.in(shape).get("1")
  // @ts-expect-error: there is no index of names
  db.in(users).by("name", "Ada")
  for await (const change of db.in(users).watch({ signal: AbortSignal.abort() })) {
    const name: string | undefined = change.value?.name
    if (name !== undefined) return name
  }
  const user = await db.in(users).get(1)
  return user?.name
}

interface Order {
  number: number
  address?: { city: string }
  tags: Set<string>
  parts: Array<Order>
}
const orders = collection("orders", {
  key: [String],
  value: unchecked<Order>(),
  unique: ["number"],
  index: ["address.city", "parts[].parts[].number", ["address.city", "tags[]"]]
})

export const search = async (db: Database): Promise<readonly [[string], Order] | undefined> => {
  db.in(orders).by(["address.city", "tags[]"], ["Oslo", "new"])
  db.in(orders).listBy("parts[].parts[].number", { from: 1 })
  // @ts-expect-error: the city is a string
  db.in(orders).by("address.city", 1)
  // @ts-expect-error: the index is not unique
  await db.in(orders).getBy("address.city", "Oslo")
  // @ts-expect-error: the elements of a Set are tags[]
  collection("orders", { key: [String], value: unchecked<Order>(), index: ["tags"] })
  return db.in(orders).getBy("number", 7)
}

/** Each of many fields leads to the same type again, so there are far too many paths to list them all. */
type Linked = { [Name in `link${0 | 1}${0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9}`]?: Linked } & { id: number; json: Json }
type Json = string | number | Array<Json> | { [name: string]: Json }
const linked = collection("linked", {
  key: [Number],
  value: unchecked<Linked>(),
  index: ["id", "link00.link19.id", "link01.link02.link03.link04.id"]
})
export const far = (db: Database) => db.in(linked).by("link01.link02.link03.link04.id", 1)

export const findIn = <Value, Field extends string & keyof Value>(
  db: Database,
  rows: Collection<[number], Value, Value, Field>,
  field: Field,
  value: NonNullable<Value[Field]>
) => db.in(rows).by(field, value)

export const reasonOf = (error: unknown): string | undefined =>
  error instanceof KvError || error instanceof CollectionError ? error.reason : undefined
export const others = [keyvStore, serveKvConnect, databaseForEachTest, driver]

export const simulated = () =>
  simulate({
    state: () => ({ mails: [] as Array<string> }),
    processes: { ada: (db, { name, state }) => db.add(["mails"], BigInt(state.mails.push(name))) }
  })

export const onOwnEngine = (plain: PlainEngine): Promise<Database> => {
  // @ts-expect-error: reads are synchronous
  defineEngine({ kind: "own", durable: true, open: () => ({ ...plain, get: async () => undefined }) })
  const engine = defineEngine({ kind: "own", durable: true, open: async () => plain })
  testEngine(engine, { test: (_name, body) => body() })
  return open("data", { engine })
}

/** The compiler can write this declaration only if the package exports the types that it names. */
export const inferred = (db: Database) => ({
  database: { ...db },
  table: { ...db.in(users) },
  results: [db.raw.compareAndSwap("a", "b", "c"), db.raw.checksum(), db.raw.scan().toArray()] as const
})
