/**
 * Runs in a fresh process: writes one row, waits, and then measures a time without calls. Prints the result as JSON. Arguments: the
 * module of reefkv, a directory, the milliseconds of the wait and those of the measurement.
 */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { libraries } from "./libraries.ts"
import { rowOf } from "./tasks.ts"

export interface IdleRun {
  readonly cpuMs: number
  /** As Linux counts them for the disk, in whole pages. They are 0 on other systems, and in a file system in memory. */
  readonly writtenBytes: number
  readonly changedFiles: number
}

const [reefkvModule, directory, settleMs, measureMs] = process.argv.slice(2)
if (reefkvModule === undefined || directory === undefined || measureMs === undefined) {
  throw new Error("expected a module, a directory and two times")
}

const counters = "/proc/self/io"
const writtenBytes = (): number =>
  existsSync(counters) ? Number(/^write_bytes: (\d+)/m.exec(readFileSync(counters, "utf8"))?.[1]) : 0
const fileStates = (): ReadonlyArray<string> =>
  readdirSync(directory, { recursive: true, encoding: "utf8" }).map(
    (name) => `${name} ${statSync(join(directory, name)).mtimeMs}`
  )

const store = await (await libraries["reefkv, files"](reefkvModule))(directory)
await store.put(1, rowOf(1))
await sleep(Number(settleMs))
const before = { files: new Set(fileStates()), bytes: writtenBytes(), cpu: process.cpuUsage() }
await sleep(Number(measureMs))
const { system, user } = process.cpuUsage(before.cpu)
const run: IdleRun = {
  cpuMs: (system + user) / 1000,
  writtenBytes: writtenBytes() - before.bytes,
  changedFiles: fileStates().filter((state) => !before.files.has(state)).length
}
await store.put(2, rowOf(2))
if ((await store.list(3)).length !== 2) throw new Error("the store has lost a row")
await store.close()
console.log(JSON.stringify(run))
