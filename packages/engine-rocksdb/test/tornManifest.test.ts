import { expect, test } from "bun:test"
import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, copyRunningStore, dumpView, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { checkManifest, headersIn } from "../src/checkManifest.ts"
import { checksumOf, encode } from "../src/manifestOf.ts"
import { peekRocksdb } from "../src/peek.ts"
import { makeRocksdbEngine, makeRocksdbStore } from "../src/store.ts"
import { newPath } from "./temporary.ts"

const sectorBytes = 512
const blockBytes = 32_768

test("the engine opens if a power loss has kept only the last sector of an unsynced record of the MANIFEST", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const batch = new WriteBatch().put("default", bytes(1), bytes(2))
      yield* Effect.scoped(Effect.flatMap(makeRocksdbEngine({ directory }), (one) => one.write(batch, { sync: true })))
      const manifest = join(directory, "data", readFileSync(join(directory, "data/CURRENT"), "latin1").trim())
      const lost = Buffer.alloc(2 * sectorBytes - (readFileSync(manifest).length % sectorBytes))
      // The middle of a record can have any bytes. These look like the type of a recycled log.
      appendFileSync(manifest, Buffer.concat([lost, Buffer.alloc(40, 5)]))
      expect(dumpView((yield* makeRocksdbEngine({ directory })).latest)).toEqual(["default 01 02"])
    })
  ))

test("an empty header in the MANIFEST does not hide a corrupt record type in the next block", () =>
  runScoped(
    Effect.gen(function* () {
      const folder = yield* newPath
      mkdirSync(folder, { recursive: true })
      writeFileSync(join(folder, "CURRENT"), "MANIFEST-000001\n")
      writeFileSync(join(folder, "MANIFEST-000001"), Buffer.concat([Buffer.alloc(32_768), Buffer.alloc(40, 5)]))
      expect(() => checkManifest(folder)).toThrow("a record of MANIFEST-000001")
    })
  ))

test("a header that has lost the first byte of its length does not make its record's content look corrupt", () =>
  runScoped(
    Effect.gen(function* () {
      const folder = yield* newPath
      mkdirSync(folder, { recursive: true })
      writeFileSync(join(folder, "CURRENT"), "MANIFEST-000001\n")
      // The content looks like the type of a recycled log, and the torn length points into it.
      const record = Buffer.alloc(7 + 300, 5)
      record.writeUInt16LE(300, 4)
      record[6] = 1
      writeFileSync(join(folder, "MANIFEST-000001"), record.fill(0, 0, 5))
      expect(() => checkManifest(folder)).not.toThrow()
    })
  ))

/** A closed store with one row. The MANIFEST's last record but one adds its table, and has the row's key. */
const storeWith = Effect.fnUntraced(function* (key: Uint8Array) {
  const directory = yield* newPath
  const write = ({ engine }) => engine.write(new WriteBatch().put("default", key, bytes(2)), { sync: true })
  yield* Effect.scoped(Effect.flatMap(makeRocksdbStore({ directory }), write))
  const folder = join(directory, "data")
  const files = () =>
    readdirSync(folder)
      .filter((name) => !name.startsWith("LOG"))
      .sort()
      .map((name) => `${name} ${Bun.hash(readFileSync(join(folder, name)))}`)
  const read = Effect.scoped(
    Effect.map(makeRocksdbStore({ directory }), ({ engine }) => engine.latest.get("default", key))
  )
  return { directory, files, read, manifest: join(folder, readFileSync(join(folder, "CURRENT"), "latin1").trim()) }
})

/** Appends a record of several sectors, of which one was lost. */
const appendTorn = (manifest: string, lostSector: number) => {
  const record = Buffer.alloc(3 * sectorBytes, 9)
  record.writeUInt16LE(record.length - 7, 4)
  record[6] = 1
  record.writeUInt32LE(checksumOf(record.subarray(6)))
  const from = lostSector * sectorBytes - (readFileSync(manifest).length % sectorBytes)
  appendFileSync(manifest, record.fill(0, from, Math.min(record.length, from + sectorBytes)))
}

test.each([1, 3])("the store opens if a power loss has lost sector %d of an unsynced record of the MANIFEST", (lost) =>
  runScoped(
    Effect.gen(function* () {
      const { directory, files, manifest, read } = yield* storeWith(bytes(1))
      appendTorn(manifest, lost)
      const before = files()
      const peeked = yield* Effect.scoped(Effect.map(peekRocksdb(directory), (peek) => peek.get("default", bytes(1))))
      expect([peeked, files()]).toEqual([bytes(2), before])
      expect([yield* read, yield* read]).toEqual([bytes(2), bytes(2)])
    })
  )
)

test.each([true, false])("a lost sector of a needed record is refused unchanged (data.durable: %p)", (hasDurable) =>
  runScoped(
    Effect.gen(function* () {
      const { directory, files, manifest, read } = yield* storeWith(new Uint8Array(2_000).fill(9))
      const content = readFileSync(manifest)
      const last = [...headersIn(content)].at(-2)!
      const from = last - (last % sectorBytes) + 2 * sectorBytes
      writeFileSync(manifest, content.fill(0, from, from + sectorBytes))
      if (!hasDurable) rmSync(join(directory, "data.durable"))
      const before = files()
      expect((yield* Effect.flip(read)).reason).toBe("corrupt")
      expect(files()).toEqual(before)
    })
  )
)

test("an intact record with a sector of zeros is kept", () =>
  runScoped(
    Effect.gen(function* () {
      const { manifest, read } = yield* storeWith(new Uint8Array(2_000))
      expect(readFileSync(manifest).includes(Buffer.alloc(2 * sectorBytes))).toBe(true)
      expect(yield* read).toEqual(bytes(2))
    })
  ))

/** A copy of a running store whose journal has the second of two rows. A table has the first row, with `key`. */
const killedWith = Effect.fnUntraced(function* (key: Uint8Array) {
  const [{ directory, manifest }, killed] = [yield* storeWith(key), yield* newPath]
  const afterFlush = readFileSync(manifest)
  const { engine } = yield* makeRocksdbStore({ directory })
  yield* engine.write(new WriteBatch().put("default", bytes(3), bytes(4)), { sync: true })
  copyRunningStore(directory, killed)
  return {
    afterFlush,
    killed,
    manifest: join(killed, "data", readFileSync(join(killed, "data/CURRENT"), "latin1").trim())
  }
})

test("a killed store without data.durable opens after a torn record, because its journal vouches for it", () =>
  runScoped(
    Effect.gen(function* () {
      const { killed, manifest } = yield* killedWith(bytes(1))
      rmSync(join(killed, "data.durable"))
      appendTorn(manifest, 1)
      const { engine } = yield* makeRocksdbStore({ directory: killed })
      expect(dumpView(engine.latest)).toEqual(["default 01 02", "default 03 04"])
    })
  ))

test("the refusal of a killed store with a lost sector in a needed record names the MANIFEST", () =>
  runScoped(
    Effect.gen(function* () {
      const { afterFlush, killed, manifest } = yield* killedWith(new Uint8Array(2_000).fill(9))
      // A start rewrites the MANIFEST. Put back the one that ends with the flush, as in a store that has kept running.
      const last = [...headersIn(afterFlush)].at(-2)!
      const from = last - (last % sectorBytes) + 2 * sectorBytes
      writeFileSync(manifest, afterFlush.fill(0, from, from + sectorBytes))
      const { message, reason } = yield* Effect.flip(makeRocksdbStore({ directory: killed }))
      expect(reason).toBe("corrupt")
      expect(message).toStartWith(`a record of ${basename(manifest)} is corrupt`)
      expect(message).toContain("batch 2 was durable")
    })
  ))

test("the store opens if a power loss has lost a sector in the first of a record's three blocks", () =>
  runScoped(
    Effect.gen(function* () {
      const { manifest, read } = yield* storeWith(bytes(1))
      const start = readFileSync(manifest).length
      const fragments = [blockBytes - start, blockBytes, 100].map((length, i) => {
        const fragment = Buffer.alloc(length, 9)
        fragment.writeUInt16LE(length - 7, 4)
        fragment[6] = 2 + i
        fragment.writeUInt32LE(checksumOf(fragment.subarray(6)))
        return fragment
      })
      fragments[0].fill(0, blockBytes - start - sectorBytes)
      appendFileSync(manifest, Buffer.concat(fragments))
      expect(yield* read).toEqual(bytes(2))
    })
  ))

/** A tag that RocksDB may ignore. */
const unknownTag = 8_192 + 99

/** Appends a valid record with `length` bytes of content, in as many fragments as the blocks require. */
const withRecord = (manifest: Buffer, length: number): Buffer => {
  const field = [...encode(unknownTag), ...encode(length - 4)]
  let [all, rest] = [manifest, Buffer.concat([Buffer.from(field), Buffer.alloc(length - field.length, 5)])]
  for (let isFirst = true; rest.length > 0; isFirst = false) {
    const content = rest.subarray(0, blockBytes - (all.length % blockBytes) - 7)
    rest = rest.subarray(content.length)
    const fragment = Buffer.concat([Buffer.alloc(7), content])
    fragment.writeUInt16LE(content.length, 4)
    fragment[6] = rest.length === 0 ? (isFirst ? 1 : 4) : isFirst ? 2 : 3
    fragment.writeUInt32LE(checksumOf(fragment.subarray(6)))
    all = Buffer.concat([all, fragment])
  }
  return all
}

test.each([...[1, 4, 5, 6].map((before) => [before, 8 * sectorBytes]), [7, blockBytes], [600, blockBytes]])(
  "the store opens after the loss of either side of a record that begins %d bytes before byte %d",
  (before, boundary) =>
    runScoped(
      Effect.gen(function* () {
        for (const side of ["first", "second"]) {
          const { manifest, read } = yield* storeWith(bytes(1))
          const [old, start] = [readFileSync(manifest), boundary - before]
          // Records of at most 16 KiB have a length of two bytes, as `withRecord` assumes.
          const fills = boundary === blockBytes ? [12_000, 12_000] : []
          const filled = fills.reduce(withRecord, old)
          const content = withRecord(withRecord(filled, start - filled.length - 7), 2_000)
          if (side === "first") content.fill(0, start, boundary)
          else content.fill(0, boundary, boundary + sectorBytes)
          writeFileSync(manifest, content)
          expect([side, yield* read]).toEqual([side, bytes(2)])
        }
      })
    )
)
