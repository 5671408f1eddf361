/** After a power loss, the new CURRENT file exists, but the MANIFEST that it names has no directory entry. */
import { expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { loadBinding } from "../src/binding.ts"
import { useEarlierManifest } from "../src/earlierManifest.ts"
import { peekRocksdb } from "../src/peek.ts"
import { rocksdbRemains } from "../src/remains.ts"
import { makeRocksdbStore } from "../src/store.ts"
import { newPath } from "./temporary.ts"

const withoutManifest = Effect.gen(function* () {
  const directory = yield* newPath
  const write = ({ engine }) => engine.write(new WriteBatch().put("default", bytes(1), bytes(2)), { sync: true })
  yield* Effect.scoped(Effect.flatMap(makeRocksdbStore({ directory }), write))
  writeFileSync(join(directory, "data/CURRENT"), "MANIFEST-000050\n")
  return directory
})
const filesIn = (directory: string) =>
  readdirSync(join(directory, "data"))
    .filter((name) => !name.startsWith("LOG"))
    .sort()
    .map((name) => `${name} ${Bun.hash(readFileSync(join(directory, "data", name)))}`)
const valueIn = (directory: string) =>
  Effect.scoped(Effect.map(makeRocksdbStore({ directory }), ({ engine }) => engine.latest.get("default", bytes(1))))

test("a peek changes nothing, and the store opens from the earlier MANIFEST", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* withoutManifest
      const before = filesIn(directory)
      const peeked = yield* Effect.scoped(Effect.map(peekRocksdb(directory), (peek) => peek.get("default", bytes(1))))
      expect(peeked).toEqual(bytes(2))
      expect(filesIn(directory)).toEqual(before)
      expect([yield* valueIn(directory), yield* valueIn(directory)]).toEqual([bytes(2), bytes(2)])
    })
  ))

const newerFiles = ["000051.sst", "000051.blob", "OPTIONS-000052"]

test.each(newerFiles)("a store with %s, which is newer than the missing MANIFEST, is refused unchanged", (name) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* withoutManifest
      writeFileSync(join(directory, "data", name), "rows")
      const before = filesIn(directory)
      expect(yield* Effect.flip(valueIn(directory))).toMatchObject({
        reason: "corrupt",
        message: expect.stringContaining("data/MANIFEST-000050 is missing")
      })
      expect(filesIn(directory)).toEqual(before)
    })
  )
)

test("a copy with an outdated MANIFEST does not open from it when the one in use is deleted", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, mirror] = [yield* newPath, yield* newPath]
      for (const value of [1, 2, 3]) {
        const batch = new WriteBatch().put("default", bytes(1), bytes(value))
        // The last start writes no table.
        const write = ({ engine }) => (value === 3 ? Effect.void : engine.write(batch, { sync: true }))
        yield* Effect.scoped(Effect.flatMap(makeRocksdbStore({ directory }), write))
        if (value !== 2) cpSync(directory, mirror, { recursive: true })
      }
      rmSync(join(mirror, "data", readFileSync(join(mirror, "data/CURRENT"), "latin1").trim()))
      // Release 0.6 does not write this file.
      rmSync(join(mirror, "data.durable"))
      const before = filesIn(mirror)
      expect((yield* Effect.flip(valueIn(mirror))).reason).toBe("corrupt")
      expect(filesIn(mirror)).toEqual(before)
    })
  ))

test("a salvage reads from the earlier MANIFEST, and changes nothing", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* withoutManifest
      const before = filesIn(directory)
      const remains = rocksdbRemains(yield* loadBinding(), directory)
      const rows = Array.from(remains.read("default"), ({ value }) => [...value])
      remains.close()
      expect(rows).toEqual([[2]])
      expect(filesIn(directory)).toEqual(before)
    })
  ))

test("CURRENT is not changed if there is a later MANIFEST than the missing one", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* withoutManifest
      writeFileSync(join(directory, "data/MANIFEST-000051"), "")
      const before = filesIn(directory)
      useEarlierManifest(join(directory, "data"))
      expect(filesIn(directory)).toEqual(before)
    })
  ))

test("undoing the repair keeps a CURRENT that RocksDB has written since", () =>
  runScoped(
    Effect.gen(function* () {
      const folder = join(yield* withoutManifest, "data")
      const undo = useEarlierManifest(folder)!
      writeFileSync(join(folder, "CURRENT"), "MANIFEST-000060\n")
      undo()
      expect(readFileSync(join(folder, "CURRENT"), "latin1")).toBe("MANIFEST-000060\n")
    })
  ))

test("a failed sync of the folder during the repair does not delete CURRENT", () =>
  runScoped(
    Effect.gen(function* () {
      const folder = join(yield* withoutManifest, "data")
      const { fsyncSync } = fs
      using _sync = spyOn(fs, "fsyncSync").mockImplementation((fd) => {
        if (fs.fstatSync(fd).isDirectory()) throw Object.assign(new Error("EIO"), { code: "EIO", syscall: "fsync" })
        fsyncSync(fd)
      })
      expect(() => useEarlierManifest(folder)).toThrow("EIO")
      expect(readdirSync(folder)).toContain("CURRENT")
    })
  ))

test("the folder is synced after CURRENT was replaced, in the repair and in its undoing", () =>
  runScoped(
    Effect.gen(function* () {
      const folder = join(yield* withoutManifest, "data")
      const current = () => readFileSync(join(folder, "CURRENT"), "latin1")
      const { fsyncSync } = fs
      let durable = current()
      using _sync = spyOn(fs, "fsyncSync").mockImplementation((fd) => {
        fsyncSync(fd)
        if (fs.fstatSync(fd).isDirectory()) durable = current()
      })
      const undo = useEarlierManifest(folder)!
      expect(durable).not.toBe("MANIFEST-000050\n")
      undo()
      expect(durable).toBe("MANIFEST-000050\n")
    })
  ))
