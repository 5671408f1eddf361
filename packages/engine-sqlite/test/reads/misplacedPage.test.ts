/** The disk has written one leaf over another. Each row still passes its checksum. */
import { expect, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { type EngineError, type EngineService, type ScanOptions, WriteBatch } from "@reefkv/engine"
import { everything, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeSqliteStore } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

const pageBytes = 4_096
const indexLeaf = 10
const rows = 600
const keyOf = (n: number) => Buffer.from(`key ${String(n).padStart(3, "0")}`.padEnd(100))

const withEngine = (directory: string, use: (engine: EngineService) => Effect.Effect<void, EngineError>) =>
  Effect.scoped(
    Effect.flatMap(makeSqliteStore({ directory, checkpointWorker: false, syncThread: false }), ({ engine }) =>
      use(engine)
    )
  )

const leafWith = (file: Buffer, n: number): Buffer =>
  Array.from({ length: file.length / pageBytes }, (_, page) =>
    file.subarray(page * pageBytes, (page + 1) * pageBytes)
  ).find((page) => page[0] === indexLeaf && page.includes(keyOf(n))) ?? expect.unreachable()

test.each([
  ["write", 50, 300],
  ["write", 550, 300],
  ["default", 50, 300],
  ["default", 550, 300]
] as const)("in %s, a scan fails at the leaf of row %d in the place of row %d", (cf, from, to) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const batch = new WriteBatch()
      for (let n = 0; n < rows; n++) batch.put(cf, keyOf(n), Buffer.from("value"))
      yield* withEngine(directory, (engine) => engine.write(batch, { sync: true }))
      const path = join(directory, "data.db")
      const file = readFileSync(path)
      leafWith(file, from).copy(leafWith(file, to))
      writeFileSync(path, file)

      yield* withEngine(directory, (engine) =>
        Effect.sync(() => {
          const scan = (options: Partial<ScanOptions>) => {
            const keys: Array<Buffer> = []
            engine.latest.scan(cf, { ...everything, limit: 2 * rows, ...options }, (key) => {
              keys.push(Buffer.from(key))
            })
            return keys
          }
          for (const reverse of [false, true]) {
            for (const keyOnly of [false, true])
              expect(() => scan({ reverse, keyOnly })).toThrow("the order of the keys")
          }
          expect(scan({ end: keyOf(200) })).toEqual(Array.from({ length: 200 }, (_, n) => keyOf(n)))
        })
      )
    })
  )
)
