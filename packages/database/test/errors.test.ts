/** Errors that a program gets for its mistakes, and by bad luck, name what it knows. */
import { expect, test } from "bun:test"
import { chmodSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { CollectionError, collection, KvError, open, unchecked } from "../../reefkv/src/index.ts"

const users = collection("users", { key: [Number, String], value: unchecked<{ name: string }>(), index: ["name"] })

const failure = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => "no error",
    (reason: unknown) => reason
  )

test("a conflict names the row, and has the bytes of the key too", async () => {
  await using db = await open()
  await db.in(users).put([1, "a"], { name: "Ada" })
  const writing = db.transaction(
    async (tx) => {
      await tx.in(users).update([1, "a"], (user) => user)
      await db.outside(() => db.in(users).put([1, "a"], { name: "Bob" }))
    },
    { attempts: 1 }
  )
  const error = await failure(writing)
  expect(error).toBeInstanceOf(KvError)
  expect(error).toMatchObject({ reason: "conflict", message: expect.stringContaining('users[1, "a"] was changed') })
  expect((error as KvError).key).toBeInstanceOf(Uint8Array)
})

test("calls after close say that the client is closed", async () => {
  const db = await open()
  await db.in(users).put([1, "a"], { name: "Ada" })
  await db.close()
  const calls = [
    () => db.in(users).get(1, "a"),
    () => db.in(users).put([1, "a"], { name: "Bob" }),
    () => db.transaction(() => {}),
    () => db.raw.get("a")
  ]
  for (const call of calls) expect(await failure(call())).toMatchObject({ reason: "closed" })
})

test("definitions without types are refused with the reason", () => {
  const define = collection as unknown as (...args: ReadonlyArray<unknown>) => unknown
  expect(() => define("a")).toThrow("the options must be an object with key and value, got undefined")
  const options = { key: [Number], value: unchecked() }
  expect(() => define("a", { ...options, unique: "email" })).toThrow('arrays of fields, like ["email"]')
  expect(CollectionError.name).toBe("CollectionError")
})

test("a directory that cannot be read is a KvError with the advice", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-unreadable-"))
  // Root can read everything, so the test becomes another user for a moment.
  const isRoot = process.getuid?.() === 0
  chmodSync(directory, 0)
  if (isRoot) process.seteuid?.(65_534)
  try {
    const error = await failure(open(directory))
    expect(error).toBeInstanceOf(KvError)
    expect(error).toMatchObject({ reason: "refused", message: expect.stringContaining("make the directory readable") })
  } finally {
    if (isRoot) process.seteuid?.(0)
    rmSync(directory, { recursive: true })
  }
})
