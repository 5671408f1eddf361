/**
 * Lets RocksDB merge files with the CPU time that requests leave. A merge that waits takes more files at once, which is
 * less work in total. If merges fall too far behind, RocksDB delays writes. Source: rocksdb
 * `Env::LowerThreadPoolCPUPriority`, which the binding does not offer.
 */
import { readdirSync, readFileSync } from "node:fs"
import { constants, setPriority } from "node:os"

const threads = "/proc/self/task"
const mergeThreadName = "rocksdb:low"

/** Only on Linux, where each thread has a priority of its own. The threads exist once a database is open. */
export const lowerMergePriority = (): void => {
  if (process.platform !== "linux") return
  for (const id of attempt(() => readdirSync(threads)) ?? []) {
    attempt(() => {
      if (readFileSync(`${threads}/${id}/comm`, "utf8").startsWith(mergeThreadName))
        setPriority(Number(id), constants.priority.PRIORITY_BELOW_NORMAL)
    })
  }
}

/** A thread may have ended, and a sandbox may forbid these calls. Merges then keep their priority, which is only slower. */
const attempt = <A>(call: () => A): A | undefined => {
  try {
    return call()
  } catch {
    return undefined
  }
}
