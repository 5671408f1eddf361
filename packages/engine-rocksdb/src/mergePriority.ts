/**
 * Lowers the CPU priority of RocksDB's compaction threads, so that requests come first. A delayed compaction takes more
 * files at once, which is less work in total. If compactions fall too far behind, RocksDB delays writes. This imitates
 * RocksDB's `Env::LowerThreadPoolCPUPriority`, which the binding does not offer.
 */
import { readdirSync, readFileSync } from "node:fs"
import { constants, setPriority } from "node:os"

const threads = "/proc/self/task"
const mergeThreadName = "rocksdb:low"

/**
 * Lowers the priority of the compaction threads, which exist once a database is open. Does nothing except on Linux,
 * where each thread has its own priority.
 */
export const lowerMergePriority = (): void => {
  if (process.platform !== "linux") return
  for (const id of attempt(() => readdirSync(threads)) ?? []) {
    attempt(() => {
      if (readFileSync(`${threads}/${id}/comm`, "utf8").startsWith(mergeThreadName))
        setPriority(Number(id), constants.priority.PRIORITY_BELOW_NORMAL)
    })
  }
}

/**
 * Runs `call` and ignores errors, because a thread may have ended, or a sandbox may forbid the call. Compactions then
 * keep their priority, which only makes requests slower.
 */
const attempt = <A>(call: () => A): A | undefined => {
  try {
    return call()
  } catch {
    return undefined
  }
}
