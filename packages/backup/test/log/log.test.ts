import { expect, test } from "bun:test"
import { createHash } from "node:crypto"
import { inflateSync } from "node:zlib"
import { composeTimestamp } from "@reefkv/wire"
import { Effect, Result, Stream } from "effect"
import { makeMemoryArchive } from "../../src/archive/memory.ts"
import { encodeLogObject } from "../../src/log/LogObject.ts"
import { findLastNumber, logName, readLogObject } from "../../src/log/readLog.ts"
import { planRestore, restorableOf } from "../../src/log/Timeline.ts"

const fields = {
  ...{ number: 2, log: "l", cluster: "7", run: "r", previous: "p" },
  ...{ from: 1n, to: 2n ** 63n, logBytes: 35, baseLogBytes: 0, catalogAt: 1 }
}
const changes = [
  { commitTs: 5n, key: Uint8Array.of(0x61), value: Uint8Array.of(0x31) },
  { commitTs: 5n, key: Uint8Array.of(0x62), value: undefined },
  { commitTs: 2n ** 63n, key: Uint8Array.of(0), value: new Uint8Array() }
]

const read = (bytes: Uint8Array) =>
  Effect.runSync(Effect.result(readLogObject(makeMemoryArchive({ objects: new Map([[logName(2), bytes]]) }), 2)))

test("an object has the documented bytes, and tells an empty value from a delete", () => {
  const { bytes, head } = Effect.runSync(encodeLogObject(fields, changes))
  expect(Result.getOrThrow(read(bytes))).toEqual({ ...head, changes, rawChanges: [] })
  const start = `RKVL\0\0\0\x18{"format":2,"bytes":200}\0\0\0\xc8`
  expect(Buffer.from(bytes).toString("latin1")).toStartWith(start)
  expect(head.sha256.toLowerCase()).toBe(createHash("sha256").update(bytes.subarray(0, -32)).digest("hex"))
  const text = `{"number":2,"log":"l","cluster":"7","run":"r","previous":"p","from":"1","to":"9223372036854775808","logBytes":35,"baseLogBytes":0,"catalogAt":1}`
  expect(inflateSync(bytes.subarray(start.length + 4, -32)).toString("hex")).toBe(
    `${text.length.toString(16).padStart(8, "0")} ${Buffer.from(text).toString("hex")}
     0000000000000005 00000001 00000001 61 31
     0000000000000005 00000001 ffffffff 62
     8000000000000000 00000001 00000000 00`.replace(/\s/g, "")
  )
})

test("each cut, each changed byte, and an object under another name is noticed", async () => {
  const { bytes } = Effect.runSync(encodeLogObject(fields, changes))
  const refused = { failure: { _tag: "BackupError" } }
  for (let at = 0; at < bytes.length; at++) {
    expect(read(bytes.subarray(0, at))).toMatchObject(refused)
    expect(read(bytes.with(at, bytes[at]! ^ 1))).toMatchObject(refused)
  }
  const archive = makeMemoryArchive({ objects: new Map([[logName(3), bytes]]) })
  const errorOf = async (number: number) =>
    (await Effect.runPromise(Effect.flip(readLogObject(archive, number)))).message
  expect(await errorOf(3)).toContain("copy of object 2")
  expect(await errorOf(4)).toContain("is missing")
})

test.each([
  [1, 0],
  [1, 1],
  [1, 999],
  [1, 1_000],
  [1, 1_001],
  [1, 2_000],
  [1, 2_001],
  [7, 3_007],
  [40_000_000, 42_600_000]
])("the last of the objects %d to %d is found with few requests", async (first, last) => {
  let lists = 0
  const list = (prefix: string, options?: { readonly after?: string | undefined }) => {
    lists++
    if (prefix !== "log/") return Stream.empty
    const from = Math.max(first, Number(options?.after?.slice(-12)) + 1)
    const length = Math.max(0, Math.min(1_000, last - from + 1))
    return Stream.fromArray(Array.from({ length }, (_, i) => ({ name: logName(from + i), bytes: 1 })))
  }
  expect(await Effect.runPromise(findLastNumber({ ...makeMemoryArchive(), list }))).toBe(last === 0 ? undefined : last)
  expect(lists).toBeLessThan(30)
})

test("a restore accepts exactly the times that the status shows", () => {
  const at = (ms: number) => composeTimestamp(ms, 3)
  const base = (ms: number, endMs?: number) => ({
    ...{ timestamp: at(ms), sha256: "", content: "", firstLog: 1, bytes: 0, items: 0 },
    ...(endMs !== undefined && { end: { timestamp: at(endMs), reason: "of a test" } })
  })
  const bases = [base(10, 20), base(15, 20), base(25, 25), base(30), base(33)]
  const timeline = { last: { ...fields, sha256: "", to: at(40) }, bases }
  const intervals = restorableOf(timeline)
  expect(intervals).toEqual([
    { from: 10, until: 20 },
    { from: 25, until: 25 },
    { from: 30, until: 40 }
  ])
  for (let ms = 0; ms < 50; ms++) {
    const isAccepted = Result.isSuccess(Effect.runSync(Effect.result(planRestore(timeline, ms))))
    expect([ms, isAccepted]).toEqual([ms, intervals.some(({ from, until }) => from <= ms && ms <= until)])
  }
})
