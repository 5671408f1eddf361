/** Lost and misplaced writes in RocksDB's files, and missing or old files. Each is an error, or changes no row. */
import { expect, test } from "bun:test"
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { EngineError, WriteBatch } from "@reefkv/engine"
import { dumpView, runScoped } from "@reefkv/engine/testing"
import { Cause, Effect, Exit } from "effect"
import { sampleOf } from "../../../scripts/sample.ts"
import { loadBinding } from "../src/binding.ts"
import { rocksdbRemains } from "../src/remains.ts"
import { makeRocksdbEngine } from "../src/store.ts"
import { newPath } from "./temporary.ts"

const blockBytes = 4_096

const writeRound = (engine, round: number) => {
  const batch = new WriteBatch()
  for (let n = round; n < 300; n += 2) {
    // Every 100th value is so large that RocksDB stores it in a blob file.
    const text = Array.from({ length: n % 100 < 2 ? 300 : 4 }, (_, i) => Bun.hash(`${round} ${n} ${i}`)).join()
    batch.put("default", Buffer.from(`key ${1000 + n}`), Buffer.from(text))
  }
  return engine.write(batch, { sync: true })
}

const filesOf = (directory: string): Map<string, Buffer> =>
  new Map(
    readdirSync(directory, { recursive: true, encoding: "utf8" })
      .filter((name) => statSync(join(directory, name)).isFile() && !/lock$|LOG|LOCK|OPTIONS/.test(name))
      .map((name) => [name, readFileSync(join(directory, name))])
  )

const withBlock = (content: Buffer, at: number, block: Buffer): Buffer => {
  const changed = Buffer.from(content)
  block.copy(changed, at, 0, blockBytes)
  return changed
}

/** Yields the file's content after each kind of fault. Undefined means a missing file. */
function* accidentsOf(name: string, files: Map<string, Buffer>, old: Map<string, Buffer>) {
  const content = files.get(name)!
  const kindOf = (file: string) => file.replace(/\d+/, "")
  const others = [...old, ...files].filter(([other, bytes]) => kindOf(other) === kindOf(name) && !bytes.equals(content))
  yield ["missing", undefined] as const
  yield ["empty", Buffer.alloc(0)] as const
  for (const [other, bytes] of others.filter(() => !name.includes("journal")))
    yield [`replaced by ${other}`, bytes] as const
  for (let at = 0; at < content.length; at += blockBytes) {
    if (name.includes("journal") && at > 0) break
    yield [`zeros at ${at}`, withBlock(content, at, Buffer.alloc(blockBytes))] as const
    yield [`next block at ${at}`, withBlock(content, at, content.subarray(at + blockBytes))] as const
    for (const [other, bytes] of others.slice(-1))
      yield [`block of ${other} at ${at}`, withBlock(content, at, bytes.subarray(at))] as const
  }
  if (!name.includes("MANIFEST")) return
  // A record has a checksum, two bytes of length and a type.
  for (let at = 0; at < content.length; at += 7 + content.readUInt16LE(at + 4)) {
    yield [`cut at ${at}`, content.subarray(0, at)] as const
    yield [`type of a recycled log at ${at}`, Buffer.from(content).fill(5, at + 6, at + 7)] as const
    yield [`zeros from ${at}`, Buffer.from(content).fill(0, at)] as const
  }
}

test.each(sampleOf(["closed", "killed"], (state) => state === "killed"))(
  "no fault in a file of a %s store goes unnoticed",
  (state) =>
    runScoped(
      Effect.gen(function* () {
        const [directory, whole, copy] = [yield* newPath, yield* newPath, yield* newPath]
        const withEngine = (path: string, use) =>
          Effect.scoped(Effect.flatMap(makeRocksdbEngine({ directory: path }), use))
        yield* withEngine(directory, (engine) => writeRound(engine, 0))
        const old = filesOf(directory)
        yield* withEngine(directory, (engine) => writeRound(engine, 1))
        const expected = yield* withEngine(directory, (engine) =>
          Effect.gen(function* () {
            yield* writeRound(engine, 2)
            cpSync(directory, whole, { recursive: true })
            return dumpView(engine.latest).join()
          })
        )
        const source = state === "killed" ? whole : directory
        const files = filesOf(source)
        const silent: Array<string> = []
        for (const name of files.keys()) {
          for (const [accident, content] of accidentsOf(name, files, old)) {
            if (content?.equals(files.get(name)!)) continue
            rmSync(copy, { recursive: true, force: true })
            cpSync(source, copy, { recursive: true })
            if (content === undefined) rmSync(join(copy, name))
            else writeFileSync(join(copy, name), content)
            const exit = yield* Effect.exit(
              withEngine(copy, (engine) => Effect.sync(() => dumpView(engine.latest).join()))
            )
            if (Exit.isFailure(exit)) expect(Cause.squash(exit.cause)).toBeInstanceOf(EngineError)
            else if (exit.value !== expected) silent.push(`${name}: ${accident}`)
          }
        }
        expect(silent).toEqual([])
      })
    ),
  300_000
)

test("a salvage doubts a closed store with an outdated MANIFEST", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const binding = yield* loadBinding()
      const run = (round: number) =>
        Effect.scoped(Effect.flatMap(makeRocksdbEngine({ directory }), (engine) => writeRound(engine, round)))
      const manifest = () => [...filesOf(directory)].find(([name]) => name.includes("MANIFEST"))!
      const doubt = () => {
        const remains = rocksdbRemains(binding, directory)
        remains.close()
        return remains.doubt
      }
      yield* run(0)
      const [, old] = manifest()
      const oldTables = [...filesOf(directory)].filter(([name]) => /\.(sst|blob)$/.test(name))
      yield* run(1)
      expect(doubt()).toBeUndefined()
      writeFileSync(join(directory, manifest()[0]), old)
      // A compaction may have replaced these tables. Without them, the salvage would notice the missing files first.
      for (const [name, content] of oldTables) writeFileSync(join(directory, name), content)
      expect(doubt()).toBe("RocksDB's MANIFEST is outdated")
    })
  ))
