/** Wrong calls of programs without types, and files that are damaged. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { loseValues } from "../../packages/engine-sqlite/src/testingBlocks.ts"
import {
  CollectionError,
  collection,
  connect,
  type DatabaseEvent,
  KvError,
  open,
  queue,
  unchecked
} from "../../packages/reefkv/src/index.ts"

const users = collection("users", { key: [Number], value: unchecked<{ name: string }>(), index: ["name"] })
const mails = queue("mails", { value: unchecked<string>() })

// biome-ignore lint/suspicious/noExplicitAny: as in a program without types
const calls: ReadonlyArray<[string, (db: any) => unknown, string]> = [
  ["in('users')", (db) => db.in("users"), "in needs a definition from collection() or queue(), got string"],
  ["open(URL)", () => open(new URL("file:///x") as object), "got file:///x"],
  ["open(Promise)", () => open(Promise.resolve("x") as object), "got [object Promise]"],
  ["get()", (db) => db.in(users).get(), "too few parts for key [number]"],
  ["get('1')", (db) => db.in(users).get("1"), "expected a number, got string"],
  ["getMany(1)", (db) => db.in(users).getMany(1), "getMany needs an array of keys"],
  ["put([1])", (db) => db.in(users).put([1]), "undefined cannot be stored"],
  ["put(…, { ttlSeconds })", (db) => db.in(users).put([1], {}, { ttlSeconds: 1 }), "unknown option ttlSeconds"],
  ["put(…, { ttl: 5 })", (db) => db.in(users).put([1], {}, { ttl: 5 }), 'ttl must be a duration like "500ms"'],
  ["update([1], {})", (db) => db.in(users).update([1], {}), "update needs a function"],
  ["list('a')", (db) => db.in(users).list("a"), "the options must be an object with cursor"],
  ["list({ limit: -1 })", (db) => db.in(users).list({ limit: -1 }).toArray(), "limit must be a non-negative integer"],
  ["list({ cursor: 1 })", (db) => db.in(users).list({ cursor: 1 }), "the cursor"],
  ["by('name')", (db) => db.in(users).by("name"), "rows without name are not in its index"],
  ["add(['visits'])", (db) => db.add(["visits"]), "the amount must be a bigint, got undefined"],
  ["transaction()", (db) => db.transaction(), "transaction needs a function"],
  ["snapshot({ at })", (db) => db.snapshot({ at: 1n }), "unknown option at"],
  ["lock(['a'], fn)", (db) => db.lock(["a"], () => 1), "lock: the options must be an object with ttl"],
  ["consume()", (db) => db.in(mails).consume(), "consume needs a function"],
  ["send(…, { delay: 1 })", (db) => db.in(mails).send("a", { delay: 1 }), "delay must be a duration"],
  ["open(5)", () => open(5 as never), "open: the options must be an object with directory"],
  ["connect()", () => connect(undefined as never), "endpoints must be an address"]
]
test.each(calls)("%s is refused with the reason", async (_, call, message) => {
  await using db = await open()
  const error = await (async () => call(db))().then(
    () => "no error",
    (reason: unknown) => reason
  )
  expect(error instanceof KvError || error instanceof CollectionError || error).toBe(true)
  expect(String(error)).toContain(message)
  expect(await db.in(users).list().toArray()).toEqual([])
})

test("a row, a key or an indexed field that is too large is refused with the limit", async () => {
  await using db = await open()
  const files = collection("files", {
    key: [String],
    value: unchecked<{ data: string; name?: string }>(),
    index: ["name"]
  })
  const put = (key: string, value: { data: string; name?: string }) =>
    db
      .in(files)
      .put([key], value)
      .then(
        () => "stored",
        (reason: unknown) => reason
      )
  const most = 6 * 2 ** 20
  expect(await put("a", { data: "x".repeat(most - 100) })).toBe("stored")
  expect(await put("b", { data: "x".repeat(most) })).toMatchObject({
    reason: "invalid-value",
    key: ["b"],
    message: expect.stringMatching(/^files\["b"\]: the row takes \d+ bytes, and the limit is 6291456\. Divide it/)
  })
  expect(await put("c", { data: "", name: "n".repeat(4_080) })).toMatchObject({
    reason: "invalid-value",
    field: "name"
  })
  expect(await put("k".repeat(4_082), { data: "" })).toBe("stored")
  expect(await put("k".repeat(4_083), { data: "" })).toMatchObject({
    reason: "invalid-key",
    message: "files: the key takes 4093 bytes, and the limit is 4092"
  })
  expect(await db.in(files).list({ limit: 5 }).toArray()).toHaveLength(2)
})

test("a key that is too long for a counter, a lock or an expiry is a CollectionError", async () => {
  await using db = await open()
  const files = collection("files", { key: [String], value: unchecked<number>() })
  const long = ["k".repeat(4_088)]
  const calls = [
    () => db.add(long, 1n),
    () => db.total(long),
    () => db.transaction((tx) => tx.add(long, 1n)),
    () => db.lock(long, { ttl: "10s" }, () => {}),
    () => db.in(files).put(["k".repeat(4_082)], 1, { ttl: "1h" })
  ]
  for (const call of calls) {
    await expect(call()).rejects.toMatchObject({
      name: "CollectionError",
      reason: "invalid-key",
      message: expect.stringContaining("the limit is 4092")
    })
  }
  expect(await db.in(files).list().toArray()).toEqual([])
  expect(await db.add(["k".repeat(4_087)], 1n)).toBe(1n)
})

test("damaged files are reported to onEvent, and by the calls that need them", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-damaged-"))
  try {
    await (await open(directory)).close()
    await using filled = await open(directory)
    await filled.in(users).put([1], { name: "Ada" })
    await filled.close()
    loseValues(join(directory, "store", "data.db"), "Ada")

    const events: Array<DatabaseEvent> = []
    await using db = await open({ directory, onEvent: (event) => events.push(event) })
    const error: unknown = await db
      .in(users)
      .get(1)
      .catch((reason: unknown) => reason)
    expect(error).toBeInstanceOf(KvError)
    expect(String(error)).toContain("its checksum does not match")
    expect(events).toContainEqual({ type: "damaged", message: expect.stringContaining("its checksum does not match") })
  } finally {
    rmSync(directory, { recursive: true })
  }
})
