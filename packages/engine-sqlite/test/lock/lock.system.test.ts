/** The locks of a store whose own process has read its files. Another process must look, because POSIX locks are per process. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { cpSync, existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import * as disk from "@reefkv/base"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeSqliteStore } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

afterEach(() => mock.restore())

/** Prints the value of `expression`, or the reason or code of its error. */
const inOtherProcess = (imports: string, expression: string): string => {
  const program = `${imports}; try { console.log(${expression}) } catch (error) { console.log(error.reason ?? error.code) }`
  const { stderr, stdout } = Bun.spawnSync([process.execPath, "-e", program], { cwd: import.meta.dir })
  return `${stdout}${stderr}`.trim()
}
const withSqlite = (path: string, calls: string) =>
  inOtherProcess(
    `import Database from "better-sqlite3"`,
    `new Database(${JSON.stringify(path)}, { timeout: 0 })${calls}`
  )
/** Ends without releasing the locks. */
const lockElsewhere = (...paths: ReadonlyArray<string>) =>
  inOtherProcess(
    `import { takeLock } from "../../src/lock/lockFile.ts"`,
    `${JSON.stringify(paths)}.map((path) => { try { return takeLock(path) && "taken" } catch (error) { return error.reason } }).join()`
  )

const copiedStore = Effect.gen(function* () {
  const [directory, copy] = [yield* newPath, yield* newPath]
  const { engine } = yield* makeSqliteStore({ directory, checkpointWorker: false })
  yield* engine.write(new WriteBatch().put("default", bytes(1), bytes(2)), { sync: true })
  yield* engine.flush
  cpSync(directory, copy, { recursive: true })
  return { directory, copy }
})

test("after a copy the store is still locked, also for earlier releases, and the copy opens", () =>
  runScoped(
    Effect.gen(function* () {
      const { copy, directory } = yield* copiedStore
      const locks = [join(directory, "data.lock"), join(directory, "raft.lock"), join(copy, "data.lock")]
      expect(lockElsewhere(...locks)).toBe("locked,locked,taken")
      expect(withSqlite(locks[0], `.exec("BEGIN EXCLUSIVE")`)).toBe("SQLITE_BUSY")
      const { engine } = yield* makeSqliteStore({ directory: copy })
      expect(engine.latest.get("default", bytes(1))).toEqual(Buffer.of(2))
    })
  ))

test("after a copy a SQLite tool that reads the store does not delete its write-ahead log", () =>
  runScoped(
    Effect.gen(function* () {
      const { directory } = yield* copiedStore
      expect(withSqlite(join(directory, "data.db"), `.exec("SELECT * FROM blocks").close().open`)).toBe("false")
      expect(readdirSync(directory)).toContainValues(["data.db-wal", "data.db-shm"])
    })
  ))

test.skipIf(process.platform !== "linux")(
  "without locks of descriptors the owner's file keeps other processes out",
  () =>
    runScoped(
      Effect.gen(function* () {
        spyOn(disk, "lockDescriptor").mockReturnValue("unavailable")
        const { copy, directory } = yield* copiedStore
        expect(existsSync(join(copy, "data.owner"))).toBe(true)
        expect(lockElsewhere(join(directory, "data.lock"), join(copy, "data.lock"))).toBe("locked,taken")
      })
    )
)

test.skipIf(process.platform !== "linux")("a lack of descriptors does not make a marker count as read-only", () => {
  const program = `import { openSync } from "node:fs"
    import { canLockMarker } from "@reefkv/engine"
    try { for (;;) openSync("/dev/null", "r") } catch {}
    try { console.log(canLockMarker(process.argv[1])) } catch (error) { console.log(error.code) }`
  const command = ["sh", "-c", 'ulimit -n 256 && exec "$@"', "sh", process.execPath, "-e", program, import.meta.path]
  expect(`${Bun.spawnSync(command, { cwd: import.meta.dir }).stdout}`).toBe("EMFILE\n")
})
