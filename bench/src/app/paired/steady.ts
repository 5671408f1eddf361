/** Removes the sources of noise that alternating alone does not cancel. */
import { existsSync, statfsSync } from "node:fs"
import { tmpdir } from "node:os"
import { currentCore } from "../../process/procfs.ts"
import { isTiny } from "../../tiny.ts"

const v8Flags = [
  // Compiling and collecting then fall into the slice that has caused them.
  "--single-threaded",
  // These two start by V8's own clock, which cannot be stopped.
  "--no-memory-reducer",
  "--no-flush-bytecode",
  // V8 would size the heap by the speed that it observes.
  "--min-semi-space-size=16",
  "--max-semi-space-size=16",
  "--initial-old-space-size=1024",
  // The steps of a full collection are paced by that speed too.
  "--no-incremental-marking",
  "--random-seed=1",
  "--hash-seed=1",
  // Without it, 64 MB of buffers start a full collection, which two builds reach in different rows.
  "--external-memory-accounted-in-global-limit"
]

/** Freed memory stays in the process, because the cost of getting it back varies widely. */
export const steadyEnvironment = { MALLOC_TRIM_THRESHOLD_: String(2 ** 30) } as const

/** The command for all sides of a run. They share one core, because two cores can differ in speed. */
export const steadyNode = (node: ReadonlyArray<string>): ReadonlyArray<string> => {
  if (isTiny) return node
  const command = [...node, ...v8Flags]
  if (String(Bun.spawnSync([...command, "-p", "typeof Bun"]).stdout).trim() !== "undefined")
    throw new Error(`--paired needs Node, but ${node[0]} does not take V8's flags`)
  if (Bun.which("taskset") !== null) return ["taskset", "-c", String(currentCore()), ...command]
  console.error("taskset is not on the PATH, so the versions run on any core; expect more noise")
  return command
}

const sharedMemory = "/dev/shm"
const freeBytesMin = 2 ** 30

/** Some virtual machines soon drop unused files from the page cache, and a read from the disk costs more CPU time. */
export const directoryInMemory = (): string => {
  const space = existsSync(sharedMemory) ? statfsSync(sharedMemory) : undefined
  if (space !== undefined && space.bavail * space.bsize >= freeBytesMin) return sharedMemory
  console.error(`${sharedMemory} has less than 1 GiB free, so the data goes to ${tmpdir()}; expect more noise`)
  return tmpdir()
}
