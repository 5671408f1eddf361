import { expect, test } from "bun:test"
import { inspect } from "node:util"
import { Effect } from "effect"
import { CollectionError, KvError } from "../../../packages/reefkv/src/index.ts"

const taken = new CollectionError("taken", "the mail is taken", { collection: "users", field: "mail" })

test("Effect tells the two errors apart by their tags", () => {
  const handle = (error: CollectionError | KvError): string =>
    Effect.fail(error).pipe(
      Effect.catchTag("CollectionError", ({ field }) => Effect.succeed(`field ${field}`)),
      Effect.catchTag("KvError", ({ reason }) => Effect.succeed(reason)),
      Effect.runSync
    )
  expect([taken, new KvError({ reason: "closed", message: "closed" })].map(handle)).toEqual(["field mail", "closed"])
})

test("the tag of a CollectionError shows in no listing of its properties", () => {
  const keys: Array<string> = []
  for (const key in taken) keys.push(key)
  const listings = [
    keys,
    Reflect.ownKeys(taken),
    JSON.stringify(taken),
    inspect(taken),
    Bun.inspect(taken).split("\nCollectionError: ").at(-1)
  ]
  for (const listing of listings) expect(String(listing)).not.toContain("_tag")
})

test("a program can still give the error a tag of its own", () => {
  const error = new CollectionError("exists", "the row exists", { collection: "users" })
  expect<string>(Object.assign(error, { _tag: "Duplicate" })._tag).toBe("Duplicate")
})
