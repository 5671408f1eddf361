/** KvRead: keys, a range and the rows that its entries name. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { encodeMemcomparable, kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import { kvRead, readKeysMax } from "../../src/txn/read.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes, text } from "../support/world.ts"

const onePhase = { tryOnePc: true }
const long = "B".repeat(1_000)
const search = { keys: [bytes("shape")], startKey: bytes("i/"), endKey: bytes("i0"), limit: 9, rowPrefix: bytes("r/") }
let world: TxnWorld

beforeEach(async () => {
  world = await makeTxnWorld({ replyMaxBytes: 4_000, scanSliceEntries: 32 })
  await world.prewrite(10, { shape: "s", "i/1": "a", "i/2": "gone", "i/3": "b", "r/a": "", "r/b": long }, onePhase)
})
afterEach(() => world.close())

const ask = (part: Partial<kvrpcpb.ReadRequest>) =>
  world.call(kvRead, kvrpcpb.ReadRequest.create({ version: 50n, ...part }))
const read = async (part: Partial<kvrpcpb.ReadRequest>) => {
  const { absent, error, values, version } = await ask(part)
  if (version === 0n) return error?.abort ?? "declined"
  return values.map((value, at) => (absent.includes(at) ? null : text(value)))
}

test("it returns the keys and the rows of the entries, as they were at its timestamp", async () => {
  await world.prewrite(60, { "i/1": undefined, "r/b": "new" }, onePhase)
  expect(await read(search)).toEqual(["s", "", null, long])
  expect(await read({ ...search, version: 70n })).toEqual(["s", null, "new"])
  expect(await read({ ...search, startKey: search.endKey, endKey: search.startKey, reverse: true, limit: 1 })).toEqual([
    "s",
    long
  ])
  const unique = (entry: string) => read({ keys: [entry, "shape"].map(bytes), rowPrefix: search.rowPrefix })
  expect([await unique("i/3"), await unique("i/4")]).toEqual([
    ["b", "s", long],
    [null, "s"]
  ])
})

test("the store takes a timestamp if it can, and later commits sort after it", async () => {
  expect(await read({ ...search, version: 0n })).toBe("declined")
  for (const [ts, part] of [
    [80n, { keys: search.keys }],
    [90n, { ...search, keys: [], rowPrefix: bytes("") }]
  ] as const) {
    world.clock.timestamp = ts
    expect((await ask({ ...part, version: 0n })).version).toBe(ts)
    expect((await world.prewrite(Number(ts) - 5, { shape: "t" }, onePhase)).onePcCommitTs).toBe(ts + 1n)
  }
})

for (const [key, left] of [
  ["r/b", ["s"]],
  ["shape", []],
  ["i/4", "declined"]
] as const) {
  test(`it ends before ${key} while that is being committed, or is locked`, async () => {
    world.router.hold()
    const written = world.prewrite(20, { [key]: "a" }, onePhase)
    expect(await read(search)).toEqual(left)
    world.router.release()
    await written
    await world.prewrite(30, { [key]: "b" })
    expect(await read(search)).toEqual(left)
  })
}

test("it has the limits of a scan", async () => {
  await world.prewrite(20, { "r/a": long.repeat(3) }, onePhase)
  expect(await read(search)).toEqual(["s"])
  expect(await read({ startKey: bytes("r/"), limit: 9 })).toBe("declined")
  await world.prewrite(60, Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`i/0${i}`, "a"])), onePhase)
  expect(await read(search)).toBe("declined")
})

test("a malformed request gets an error", async () => {
  const huge = new Uint8Array(100_000)
  expect(await read({})).toBe("a read needs a key or a range")
  expect(await read({ ...search, limit: 0 })).toBe("the range of a read needs a limit")
  expect(await read({ ...search, limit: readKeysMax + 1 })).toContain("up to 2048 keys")
  expect(await read({ ...search, version: TIMESTAMP_MAX })).toContain("only a single key")
  for (const part of [{ keys: [huge] }, { rowPrefix: huge }, { endKey: huge }])
    expect(await read({ ...search, ...part })).toContain("100000")
})

test("a prefix cannot leave the choice of the keyspace to an entry", async () => {
  await world.close()
  world = await makeTxnWorld({ apiVersion: "V2" })
  const context = kvrpcpb.Context.create({ apiVersion: kvrpcpb.APIVersion.V2 })
  expect(await read({ context, keys: [bytes("x\0\0\0a")], rowPrefix: bytes("x") })).toContain("keyspace id")
})

test("it declines a range that leaves its region, because the lease covers no more", async () => {
  world.router.split(1, [encodeMemcomparable(bytes("i/2"))])
  expect(await read(search)).toBe("declined")
  expect(await read({ ...search, endKey: bytes("i/2") })).toEqual(["s", ""])
})

test("a single key is returned, or reported as absent, unless it is being committed, is locked or is too large", async () => {
  const one = (key: string) => read({ keys: [bytes(key)] })
  await world.prewrite(20, { large: "x".repeat(4_000) }, onePhase)
  await world.prewrite(30, { locked: "a" })
  await world.prewrite(60, { shape: "later" }, onePhase)
  world.router.hold()
  const written = world.prewrite(40, { held: "a" }, onePhase)
  expect(await Promise.all(["shape", "r/a", "r/b", "none"].map(one))).toEqual([["s"], [""], [long], [null]])
  expect(await Promise.all(["held", "locked", "large"].map(one))).toEqual([[], [], []])
  world.router.release()
  await written
})
