/** Runs with the preload twoCopies.ts, from twoCopies.system.test.ts. */
import { expect, test } from "bun:test"
import { z } from "zod"
import { CollectionError, collection, KvError, open, queue, UnrecoverableError } from "../src/index.ts"
import { openSql } from "../src/sql.ts"
import { advanceClock } from "../src/testing.ts"

const notes = collection("notes", { key: [Number], value: z.object({ text: z.string() }), unique: ["text"] })

test("openSql names the setting that leaves one copy", async () => {
  await using db = await open()
  expect(() => openSql(db, [notes])).toThrow('serverExternalPackages: ["reefkv"]')
  expect(() => openSql(Promise.resolve(db), [notes])).toThrow(/same copy of reefkv$/)
})

test("advanceClock expires a row", async () => {
  await using db = await open()
  await db.in(notes).put(1, { text: "tea" }, { ttl: "1h" })
  advanceClock(db, "2h")
  expect(await db.in(notes).get(1)).toBeUndefined()
})

test("errors are instances of the second copy's classes", async () => {
  const db = await open()
  await db.in(notes).put(1, { text: "tea" })
  await expect(db.in(notes).put(2, { text: "tea" })).rejects.toBeInstanceOf(CollectionError)
  await db.close()
  await expect(db.in(notes).get(1)).rejects.toBeInstanceOf(KvError)
})

test("an UnrecoverableError makes a dead letter at the first attempt", async () => {
  const died = Promise.withResolvers()
  await using db = await open({ onEvent: (event) => event.type === "job-dead" && died.resolve() })
  const mails = db.in(queue("mails", { value: z.string() }))
  await mails.send("tea")
  mails.consume(() => Promise.reject(new UnrecoverableError("no address")))
  await died.promise
  expect(await Array.fromAsync(mails.dead())).toMatchObject([{ value: "tea", attempts: 1 }])
})
