/** The binding leaves RocksDB open if one of its threads holds a reference while the last handle is closed. */
import { expect, mock, spyOn, test } from "bun:test"
import { cpSync, rmSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { loadBinding } from "../src/binding.ts"
import { closeDatabase } from "../src/closeDatabase.ts"
import { openRocksdbEngine } from "../src/RocksdbEngine.ts"
import { temporaryDirectory } from "./temporary.ts"

/** The first `closes` closes leave RocksDB open without a handle. A hidden handle stands for the thread's reference. */
const withBusyThread = (binding, closes) => {
  let hidden: { close(): void } | undefined
  class RocksDatabase extends binding.RocksDatabase {
    static open(...options) {
      hidden ??= binding.RocksDatabase.open(...options)
      const db = binding.RocksDatabase.open(...options)
      const close = db.close.bind(db)
      db.close = () => {
        if (closes-- === 0) hidden?.close()
        close()
      }
      return db
    }
  }
  const registryStatus = () => binding.registryStatus().map((entry) => ({ ...entry, closables: entry.closables - 1 }))
  return { ...binding, RocksDatabase, registryStatus }
}

test.each([0, 1, 3])(
  "files that replace a closed store are read, after %d closes that raced with a RocksDB thread",
  (closes) =>
    runScoped(
      Effect.gen(function* () {
        const binding = yield* loadBinding()
        const [directory, other] = [yield* temporaryDirectory, yield* temporaryDirectory]
        const fill = (library, directory, value) => {
          const engine = openRocksdbEngine(library, { directory })
          const written = engine.write(new WriteBatch().put("default", bytes(1), value), { sync: true })
          return Effect.andThen(written, engine.close)
        }
        yield* fill(binding, other, bytes(2))
        yield* fill(withBusyThread(binding, closes), directory, bytes(1))
        expect(binding.registryStatus().map(({ path }) => path)).not.toContain(join(directory, "data"))

        rmSync(directory, { recursive: true })
        cpSync(other, directory, { recursive: true })
        const engine = openRocksdbEngine(binding, { directory })
        yield* Effect.addFinalizer(() => engine.close)
        expect(engine.latest.get("default", bytes(1))).toEqual(bytes(2))
      })
    )
)

/** A binding in which the database at `path` stays open without a handle. */
const leftOpenAt = (path: string) => ({ registryStatus: () => [{ path, closables: 0 }] })
const handle = { close: () => undefined }

test("a close does not wait for another store that is open without a handle", () => {
  const attach = mock(() => handle)
  closeDatabase(leftOpenAt("other/data"), "own/data", handle, attach)
  expect(attach).not.toHaveBeenCalled()
})

test("a close fails if a thread never releases RocksDB", () => {
  using _wait = spyOn(Atomics, "wait").mockReturnValue("timed-out")
  expect(() => closeDatabase(leftOpenAt("data"), "data", handle, () => handle)).toThrow("still in use")
})
