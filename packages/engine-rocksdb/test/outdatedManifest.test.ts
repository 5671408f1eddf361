import { expect, spyOn, test } from "bun:test"
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, copyRunningStore, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { loadBinding } from "../src/binding.ts"
import { writeDurableBatch } from "../src/durableBatch.ts"
import { manifestOf } from "../src/manifestOf.ts"
import { refuseOutdatedManifest } from "../src/outdatedManifest.ts"
import { makeRocksdbEngine } from "../src/store.ts"
import { newPath } from "./temporary.ts"

test("an open that is refused for an outdated MANIFEST deletes no table", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const batch = new WriteBatch().put("default", new Uint8Array(400).fill(1), bytes(2))
      yield* Effect.scoped(Effect.flatMap(makeRocksdbEngine({ directory }), (one) => one.write(batch, { sync: true })))
      const manifest = join(directory, "data", readFileSync(join(directory, "data/CURRENT"), "latin1").trim())
      truncateSync(manifest, statSync(manifest).size - 100)
      expect((yield* Effect.flip(makeRocksdbEngine({ directory }))).message).toContain("batch 1 was durable")
      expect(readdirSync(join(directory, "data")).filter((name) => name.endsWith(".sst"))).toHaveLength(1)
    })
  ))

test("a start whose MANIFEST lists every table needs no read-only open", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      using opens = spyOn((yield* loadBinding()).RocksDatabase, "open")
      for (const n of [1, 2, 3]) {
        const batch = new WriteBatch().put("default", bytes(n), bytes(2))
        yield* Effect.scoped(
          Effect.flatMap(makeRocksdbEngine({ directory }), (one) => one.write(batch, { sync: true }))
        )
      }
      const readOnly = opens.mock.calls.map(([, options]) => options.readOnly)
      expect([...new Set(readOnly)]).toEqual([false])
    })
  ))

test("a store that was killed during a flush opens without its IDENTITY file", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, killed] = [yield* newPath, yield* newPath]
      const engine = yield* makeRocksdbEngine({ directory })
      yield* engine.write(new WriteBatch().put("default", bytes(1), bytes(2)), { sync: true })
      copyRunningStore(directory, killed)
      writeFileSync(join(killed, "data/000099.sst"), "unfinished")
      rmSync(join(killed, "data/IDENTITY"))
      expect((yield* makeRocksdbEngine({ directory: killed })).latest.get("default", bytes(1))).toEqual(bytes(2))
    })
  ))

test("among many tables, an unlisted newest one is noticed", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, binding] = [yield* newPath, yield* loadBinding()]
      const folder = join(directory, "data")
      mkdirSync(folder, { recursive: true })
      writeDurableBatch(directory, 1)
      const tables = Array.from({ length: 40 }, (_, i) => ({ number: 1_000 + i, bytes: 300 }))
      for (const table of tables) writeFileSync(join(folder, `00${table.number}.sst`), Buffer.alloc(table.bytes))
      writeFileSync(join(folder, "CURRENT"), "MANIFEST-000001\n")
      const startWith = (listed) => () => {
        writeFileSync(join(folder, "MANIFEST-000001"), manifestOf(listed, []))
        refuseOutdatedManifest(binding, directory)
      }
      // RocksDB cannot open these files, so the call fails exactly if it tries the read-only open.
      startWith(tables)()
      expect(startWith(tables.slice(0, -1))).toThrow("opening RocksDB")
    })
  ))
