/**
 * Runs in a fresh process: imports a library, opens a new store and writes one row. Prints the times as JSON. Arguments: the library, a
 * directory, the module of reefkv.
 */
import { libraries, libraryNames } from "./libraries.ts"
import { rowOf } from "./tasks.ts"

export interface FirstWriteTimes {
  /** From before the import until the first write has ended. */
  readonly ms: number
  readonly cpuMs: number
  /** The import alone. A library can load more of its code when it opens a store. */
  readonly importMs: number
  /** From `open` to the first write of another new store, when all code is loaded: what each further test of a suite takes. */
  readonly againMs: number
}

const [wanted, directory, reefkvModule] = process.argv.slice(2)
const name = libraryNames.find((one) => one === wanted)
if (name === undefined || directory === undefined || reefkvModule === undefined) {
  throw new Error("expected a library, a directory and a module")
}

const now = () => {
  const { system, user } = process.cpuUsage()
  return { ms: performance.now(), cpuMs: (system + user) / 1000 }
}
const started = now()
const open = await libraries[name](reefkvModule)
const imported = now()
const store = await open(directory)
await store.put(1, rowOf(1))
const written = now()
// Not imported above: that would load a part of what the libraries need before their time is taken.
process.getBuiltinModule("node:fs").mkdirSync(`${directory}/again`)
const another = await open(`${directory}/again`)
await another.put(1, rowOf(1))
const times: FirstWriteTimes = {
  ms: written.ms - started.ms,
  cpuMs: written.cpuMs - started.cpuMs,
  importMs: imported.ms - started.ms,
  againMs: now().ms - written.ms
}
await store.close()
await another.close()
console.log(JSON.stringify(times))
// Node saves its cache of compiled code at the exit.
process.exit()
