import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Logger } from "effect"
import { DataFile } from "../../src/data/DataFile.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"

const threads = process.getBuiltinModule("node:worker_threads")
const { Worker } = threads

afterEach(() => mock.restore())

/** Returns the log of a store whose thread gets one request, and exits before the result is returned. */
const logWith = async (start: (...args) => InstanceType<typeof Worker>): Promise<Array<string>> => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-thread-"))
  const exits = []
  spyOn(threads, "Worker").mockImplementation((...args) => {
    const worker = start(...args)
    exits.push(new Promise((resolve) => worker.on("exit", resolve)))
    return worker
  })
  const lines: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => void lines.push(`${logLevel} ${message}`))
  const use = Effect.gen(function* () {
    const reading = spyOn(DataFile.prototype, "beginRead")
    const { latest } = yield* makeSqliteEngine({ directory })
    latest.get("default", new Uint8Array(1))
    const { worker } = reading.mock.contexts[0]
    return yield* Effect.promise(() => new Promise((done) => worker.request({ type: "checkpoint" }, done)))
  })
  try {
    const answer = await Effect.runPromise(use.pipe(Effect.scoped, Effect.provide(Logger.layer([logger]))))
    expect(answer).toMatchObject({ type: "done" })
    await Promise.all(exits)
    return lines
  } finally {
    rmSync(directory, { recursive: true })
  }
}

const refuse = () => {
  throw new Error("no threads here")
}

test.each([
  ["is refused", refuse, "no threads here"],
  ["cannot load its modules", () => new Worker('throw new Error("no such module")', { eval: true }), "no such module"],
  ["exits", () => new Worker("process.exit(7)", { eval: true }), "exit code 7"]
])("a thread that %s causes one warning with the reason", async (_, start, reason) => {
  const pattern = new RegExp(`^Warn the storage thread of .*data.db does not run.*${reason}`, "s")
  expect(await logWith(start)).toEqual([expect.stringMatching(pattern)])
})

test("a thread that ends with its store causes no warning", async () => {
  expect(await logWith((...args) => new Worker(...args))).toEqual([])
})
