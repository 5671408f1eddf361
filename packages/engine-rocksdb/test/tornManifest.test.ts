import { expect, test } from "bun:test"
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, dumpView, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { checkManifest } from "../src/checkManifest.ts"
import { makeRocksdbEngine } from "../src/index.ts"
import { newPath } from "./temporary.ts"

const sectorBytes = 512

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
