/** What programs without types get wrong, and programs that forget to close. */

import { describe, expect, test } from "bun:test"
import { join } from "node:path"
import { Effect } from "effect"
import { open } from "../../../embedded/src/clients/open.ts"
import { scaled } from "../../../node/src/testing/deadlines.ts"
import { KvError } from "../../src/contract/KvError.ts"
import type { KvTransaction } from "../../src/facade/ByteStore.ts"
import { connect } from "../../src/facade/connect.ts"
import { makeRealCluster } from "../RealCluster.ts"

/** The error of a call, thrown or rejected. */
const errorOf = async (call: () => unknown): Promise<unknown> => {
  try {
    await call()
  } catch (error) {
    return error
  }
  return "no error"
}

describe("a call from JavaScript with wrong arguments is refused, and changes nothing", () => {
  // biome-ignore lint/suspicious/noExplicitAny: as in a program without types
  const calls: ReadonlyArray<[string, (kv: any) => unknown, string]> = [
    ["scan('user/')", (kv) => kv.scan("user/"), "scan: the options must be an object with prefix, start, end, limit"],
    ["scan({ prefix: 1 })", (kv) => kv.scan({ prefix: 1 }).toArray(), "prefix must be a string or bytes, got number"],
    ["deleteRange()", (kv) => kv.deleteRange(), "deleteRange: the options must be an object with prefix, start, end"],
    ["deleteRange('a')", (kv) => kv.deleteRange("a"), 'got "a"'],
    ["deleteRange({ prefix: undefined })", (kv) => kv.deleteRange({ prefix: undefined }), "prefix is undefined"],
    ["putMany({})", (kv) => kv.putMany({}), "iterable of entries [key, value]"],
    ["putMany([{ key: 'a' }])", (kv) => kv.putMany([{ key: "a" }]), "an entry must be an array [key, value]"],
    [
      "put(…, { ttl: 1 })",
      (kv) => kv.put("a", "1", { ttl: 1 }),
      "put: unknown option ttl; valid options are ttlSeconds"
    ],
    ["put('a')", (kv) => kv.put("b"), "a value must be"],
    ["get()", (kv) => kv.get(), "a key must be"],
    ["a key with a lone surrogate", (kv) => kv.put("a\ud800", "2"), "a key has a lone surrogate"],
    [
      "a key with a lone surrogate in a transaction",
      (kv) => kv.transaction((txn: KvTransaction) => txn.put("a\udc00", "2")),
      "a key has a lone surrogate"
    ],
    ["a bound with a lone surrogate", (kv) => kv.deleteRange({ end: "b\ud800" }), "end has a lone surrogate"],
    ["getMany('a')", (kv) => kv.getMany("a"), "got a single key"],
    ["deleteMany()", (kv) => kv.deleteMany(), "expected an array or another iterable of keys"],
    ["transaction()", (kv) => kv.transaction(), "transaction needs a function"],
    [
      "snapshot({ ts: 1n })",
      (kv) => kv.snapshot({ ts: 1n }),
      "snapshot: unknown option ts; valid options are timestamp"
    ],
    ["collectGarbage()", (kv) => kv.collectGarbage(), "collectGarbage: the options must be an object with historyMs"],
    ["collectGarbage({ historyMs: -1 })", (kv) => kv.collectGarbage({ historyMs: -1 }), "historyMs must be"],
    ["open({ historyMs: '1h' })", () => open({ historyMs: "1h" } as object), "historyMs must be"],
    ["open({ dir })", () => open({ dir: "x" } as object), "open: unknown option dir; valid options are directory"],
    ["open(URL)", () => open(new URL("file:///x") as object), "got file:///x"],
    ["a path with NUL", () => open("a\0b"), "a path cannot contain a NUL character"],
    ["open(Promise)", () => open(Promise.resolve("x") as object), "got [object Promise]"],
    [
      "open({ directory: URL })",
      () => open({ directory: new URL("file:///x") } as object),
      "directory must be a string"
    ],
    ["connect(…, { timeout })", () => connect("a:1", { timeout: 1 } as object), "connect: unknown option timeout"],
    ["connect(…, key)", () => connect("a:1", Buffer.from("-----BEGIN") as never), "got a key or a token"],
    ["get(…, [no prototype])", (kv) => kv.get("a", [Object.create(null)]), "got an array"],
    ["get(…, { escape })", (kv) => kv.get("a", { "\u001b[2J": 1 }), "get: unknown option \\"],
    ["connect()", () => connect(undefined as never), "endpoints"]
  ]
  test.each(calls)("%s", async (_, call, message) => {
    await using kv = await open()
    await kv.put("a", "1")
    const error = await errorOf(() => call(kv))
    expect(error).toBeInstanceOf(KvError)
    expect(error).toMatchObject({ reason: "invalid-argument", message: expect.stringContaining(message) })
    expect(await Array.fromAsync(kv.scan().strings())).toEqual([["a", "1"]])
  })
})

describe("a program that forgets to close its store ends", () => {
  const run = async (opening: string): Promise<string> => {
    const program = `
      import { open } from "../embedded/src/clients/open.ts"
      import { connect } from "./src/index.ts"
      const kv = await ${opening}
      await kv.transaction((tx) => tx.put("a", "1"))
      console.log(await kv.snapshot().getString("a"))`
    const child = Bun.spawn([process.execPath, "-e", program], {
      cwd: join(import.meta.dir, "../.."),
      stdout: "pipe",
      timeout: scaled(60_000)
    })
    const output = await new Response(child.stdout).text()
    return `${output.trim()}, exit code ${await child.exited}`
  }

  test("embedded", async () => expect(await run("open()")).toBe("1, exit code 0"))

  test("connected to a cluster", () =>
    Effect.gen(function* () {
      const { address } = yield* makeRealCluster(1, { apiVersion: "V2" })
      const output = yield* Effect.promise(() => run(`connect("${address}", { apiVersion: "V2" })`))
      expect(output).toBe("1, exit code 0")
    }).pipe(Effect.scoped, Effect.runPromise))
})
