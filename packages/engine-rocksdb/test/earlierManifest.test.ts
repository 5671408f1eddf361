/** A power loss has kept a new CURRENT, but not the name of the MANIFEST that it points at. */
import { expect, test } from "bun:test"
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect, Exit } from "effect"
import { makeRocksdbStore } from "../src/index.ts"
import { peekRocksdb } from "../src/peek.ts"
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

test("a look changes nothing, and the store opens from the earlier MANIFEST", () =>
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

test("a store with a table that is newer than the missing MANIFEST is refused, and keeps that table", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* withoutManifest
      writeFileSync(join(directory, "data/000051.sst"), "rows")
      const before = filesIn(directory)
      expect(Exit.isFailure(yield* Effect.exit(valueIn(directory)))).toBe(true)
      expect(filesIn(directory)).toEqual(before)
    })
  ))
