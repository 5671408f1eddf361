/** Checked by the compiler alone: `keyFields`, `generate` and the calls that write one row. */
import { z } from "zod"
import { type Collection, collection, type Database, type Table, unchecked } from "../../packages/reefkv/src/index.ts"

const user = z.object({ id: z.number(), name: z.string(), plan: z.string().default("free") })
const users = collection("users", {
  key: [Number],
  keyFields: ["id"],
  generate: "serial",
  value: user,
  index: ["name"]
})
const plain = collection("users", { key: [Number], value: user })
const likes = collection("likes", { key: [String, Number], keyFields: ["name", "id"], value: user })
const loose = z.looseObject({ id: z.string(), text: z.string() })
const notes = collection("notes", { key: [String], keyFields: ["id"], generate: "uuidv7", value: loose })
export const untyped = collection("any", { key: [String], keyFields: ["id"], generate: "uuidv7", value: unchecked() })

export const calls = async (db: Database) => {
  const created: { id: number; name: string; plan: string } = await db.in(users).create({ name: "Ada" })
  db.transaction((tx) => tx.in(users).create({ id: 7, name: "Ada" }))
  db.in(notes).create({ text: "a" })
  db.in(untyped).create({ text: "a" })
  db.in(likes).create(created)
  db.in(users).load([created, [[1], created]])
  db.in(users).load([{ name: "Ada" }])
  db.in(notes).load([{ text: "a" }])
  db.in(plain).load([[[1], created]])
  db.in(plain).upsert([1], (old) => ({ id: 1, name: old?.name ?? "" }))
  db.in(plain).patch([1], { name: "Eve" })
  // @ts-expect-error: only the generated field can be left out
  db.in(notes).create({})
  // @ts-expect-error: nothing is generated
  db.in(likes).create({ name: "Ada" })
  // @ts-expect-error: it has no keyFields
  db.in(plain).create(created)
  // @ts-expect-error: it has no keyFields
  db.in(plain).load([created])
  // @ts-expect-error: a misspelt field
  db.in(plain).patch([1], { nmae: "Eve" })
}

export const wrongOptions = () => [
  // @ts-expect-error: the field has another type than the key
  collection("c", { key: [Number], value: user, keyFields: ["name"] }),
  // @ts-expect-error: one field is missing
  collection("c", { key: [String, Number], value: user, keyFields: ["name"] }),
  // @ts-expect-error: a UUID is a string
  collection("c", { key: [Number], value: user, keyFields: ["id"], generate: "uuidv7" })
]

type Input = z.input<typeof user>
type Output = z.output<typeof user>
export const withFourArguments = (db: Database) => {
  const definition: Collection<[number], Input, Output, "name"> = users
  const table: Table<[number], Input, Output, "name", never> = db.in(users)
  return [definition, table, db.snapshot().in(users).expiresIn(1), db.indexed(users)]
}
