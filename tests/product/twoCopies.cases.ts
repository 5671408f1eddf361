/** Runs with the preload twoCopies.ts, from twoCopies.system.test.ts. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { z } from "zod"
import {
  CollectionError,
  collection,
  KvError,
  open,
  queue,
  UnrecoverableError
} from "../../packages/reefkv/src/index.ts"
import { openSql } from "../../packages/reefkv/src/sql.ts"
import { advanceClock } from "../../packages/reefkv/src/testing.ts"

const notes = collection("notes", { key: [Number], value: z.object({ text: z.string() }), unique: ["text"] })

/** The query avoids the preload's mock, so this is the second copy's `open`. */
const { open: openInSecond } = await import("../../packages/reefkv/src/open.ts?second")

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

test("a row from one copy's database keeps its undeclared nested field in the other's", async () => {
  const users = collection("users", { key: [Number], value: z.object({ account: z.object({}) }) })
  const newer = collection("users", { key: [Number], value: z.object({ account: z.object({ plan: z.string() }) }) })
  await using db = await open()
  await using other = await openInSecond()
  await db.in(newer).put(1, { account: { plan: "paid" } })
  await other.in(users).put(1, await db.in(users).get(1))
  expect(await other.in(newer).get(1)).toEqual({ account: { plan: "paid" } })
})

test("a job can send its own id through the other copy's database", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-copies-"))
  using _ = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) }
  await using db = await open(directory)
  await using other = await openInSecond(directory)
  const polls = queue("polls", { value: z.number() })
  const sent = Promise.withResolvers()
  await db.in(polls).send(1, { id: "poll" })
  db.in(polls).consume(async () => sent.resolve(await other.in(polls).send(2, { id: "poll", delay: "1h" })))
  await sent.promise
  expect(await Array.fromAsync(db.in(polls).delayed())).toMatchObject([{ id: "poll", value: 2 }])
})
