import { expect, test } from "bun:test"
import { appendTimestamp, hex, WireError } from "@reefkv/wire"
import * as fc from "fast-check"
import { decodeLock, encodeLock, type LockRecord } from "../../src/mvcc/LockRecord.ts"
import { mvccKey } from "../../src/mvcc/MvccKey.ts"
import { decodeWrite, encodeWrite, rollbackRecord, type WriteRecord } from "../../src/mvcc/WriteRecord.ts"
import { bytes } from "../support/world.ts"

const spaced = (value: Uint8Array): string => hex(value).replace(/..(?=.)/g, "$& ")
const ts = fc.bigInt({ min: 1n, max: 0xffff_ffff_ffff_ffffn })
const key = fc.uint8Array({ minLength: 1, maxLength: 40 })
const shortValue = fc.option(
  fc
    .constantFrom(0, 1, 100, 255, 256, 257, 511, 2_048)
    .chain((length) => fc.nat(255).map((byte) => new Uint8Array(length).fill(byte))),
  { nil: undefined }
)

test("the bytes are those of docs/internals/formats.md", async () => {
  const { stored } = mvccKey(bytes("ab"))
  const lock: LockRecord = {
    type: "put",
    primary: bytes("ab"),
    startTs: 10n,
    ttlMs: 3_000,
    shortValue: bytes("v"),
    forUpdateTs: 0n,
    txnSize: 0n,
    minCommitTs: 11n
  }
  const page = await Bun.file(new URL("../../../../docs/internals/formats.md", import.meta.url)).text()
  for (const value of [
    stored,
    encodeLock(lock),
    appendTimestamp(stored, 20n),
    encodeWrite({ type: "put", startTs: 10n, shortValue: bytes("v") }),
    encodeWrite(rollbackRecord(10n, true))
  ]) {
    expect(page).toContain(`   ${spaced(value)}\n`)
  }
})

test("a lock is decoded as it was encoded", async () => {
  const lock = fc.record<LockRecord>({
    type: fc.constantFrom("put", "delete", "lock", "pessimistic"),
    primary: key,
    startTs: ts,
    ttlMs: fc.nat(),
    shortValue,
    forUpdateTs: fc.oneof(fc.constant(0n), ts),
    txnSize: fc.oneof(fc.constant(0n), ts),
    minCommitTs: fc.oneof(fc.constant(0n), ts),
    secondaries: fc.option(fc.array(key, { maxLength: 5 }), { nil: undefined }),
    rollbacks: fc.array(ts, { minLength: 1, maxLength: 3 }),
    hasConflict: fc.constant(true),
    generation: fc.option(fc.nat(), { nil: undefined })
  })
  await fc.assert(fc.property(lock, (one) => expect(decodeLock(encodeLock(one))).toEqual(one)))
})

test("a write record is decoded as it was encoded", async () => {
  const write = fc.record<WriteRecord>({
    type: fc.constantFrom("put", "delete", "lock", "rollback"),
    startTs: ts,
    shortValue,
    hasOverlappedRollback: fc.boolean()
  })
  await fc.assert(fc.property(write, (one) => expect(decodeWrite(encodeWrite(one))).toEqual(one)))
})

test("other bytes are a WireError, not a record", () => {
  for (const decode of [decodeLock, decodeWrite]) {
    for (const wrong of ["", "X", "P", "P\x04ab\n\x01x"]) expect(() => decode(bytes(wrong))).toThrow(WireError)
  }
})
