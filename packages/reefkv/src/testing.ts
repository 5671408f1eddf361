/** `reefkv/testing`: an empty database for each test, a way to move its clock, and a simulated cluster with faults. */

import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { join, resolve } from "node:path"
import { type Database, type Duration, embeddedOf, KvError, millisOf } from "@reefkv/database"
import { inMemory, type OpenOptions } from "./open/OpenOptions.ts"
import { open } from "./open.ts"

export type {
  FaultOptions,
  ProcessContext,
  ProcessFunction,
  SimulateOptions,
  SimulationReport
} from "./simulation/SimulateOptions.ts"
export { SimulationError, type SimulationErrorReason } from "./simulation/SimulationError.ts"
export { simulate } from "./simulation/simulate.ts"

type Hook = (body: () => Promise<void>) => unknown

/** The hooks of your test runner. Bun, vitest, jest and `node:test` all export them. */
export interface TestHooks {
  readonly beforeEach: Hook
  readonly afterEach: Hook
}

interface Running {
  database?: Database
  folder?: string
}

/**
 * Opens an empty database before each test and closes it afterwards. The returned object always stands for the
 * database of the running test:
 *
 *    const db = databaseForEachTest({ beforeEach, afterEach })
 *    test("…", async () => { await db.in(users).insert([1], ada) })
 *
 * The data is in memory. With the option `directory`, each test gets a new folder in that directory. The folder is
 * removed after the test.
 *
 * For tests that run concurrently in one file, call `open()` in each of them instead.
 */
export const databaseForEachTest = ({ afterEach, beforeEach }: TestHooks, options?: OpenOptions): Database => {
  // A stack of the running tests, with the innermost test last. `node:test` also runs the hooks for subtests, while
  // their parent is still running.
  const running: Array<Running> = []
  beforeEach(async () => {
    const entry: Running = {}
    running.push(entry)
    // An empty path is passed on unchanged, so that `open` refuses it.
    if (options?.directory && options.directory !== inMemory) {
      mkdirSync(options.directory, { recursive: true })
      entry.folder = mkdtempSync(join(resolve(options.directory), "test-"))
    }
    entry.database = await open(entry.folder === undefined ? (options ?? {}) : { ...options, directory: entry.folder })
  })
  afterEach(async () => {
    const entry = running.pop()
    await entry?.database?.close()
    if (entry?.folder !== undefined) rmSync(entry.folder, { recursive: true, force: true })
  })
  const find = (_: object, name: string | symbol): unknown => {
    const current = running.at(-1)?.database
    if (current !== undefined) return Reflect.get(current, name)
    const message = `there is a database during a test only; ${String(name)} was used before or after it`
    throw new KvError({ reason: "closed", message })
  }
  // The cast is safe, because the proxy forwards every member to the current database.
  return new Proxy({}, { get: find }) as Database
}

/**
 * Moves the clock of an embedded database forward. Rows, raw keys and leases expire, and delayed messages and retries
 * become due. Consumers get their messages a moment later. `Date` and the program's timers are not affected. A data
 * directory keeps the advanced time. Throws KvError for a cluster, and for a directory that another process owns.
 *
 *    await db.in(sessions).put(["ada"], session, { ttl: "1h" })
 *    advanceClock(db, "61m")
 */
export const advanceClock = (db: Database, duration: Duration): void => {
  const ms = millisOf("advanceClock: the duration", duration, 0)
  const embedded = embeddedOf(db)
  if (embedded?.advanceClock(ms) === true) return
  const why =
    embedded === undefined
      ? "it needs a database from `open`, without a cluster"
      : "another process or thread owns the directory; give each test a directory of its own"
  throw new KvError({ reason: "refused", message: `advanceClock: ${why}` })
}
