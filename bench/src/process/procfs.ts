/** CPU time and resident memory of other processes, from Linux's /proc. On other systems all values are 0. */
import { existsSync, readdirSync, readFileSync } from "node:fs"

/** USER_HZ, which is always 100 in Linux's interface to programs. */
const ticksPerSecond = 100

/** Sum of the CPU seconds (user and system) of these processes since their start. */
export const cpuSeconds = (pids: ReadonlyArray<number>): number =>
  pids.reduce((sum, pid) => {
    const fields = statFields(pid)
    return fields === undefined ? sum : sum + (Number(fields[11]) + Number(fields[12])) / ticksPerSecond
  }, 0)

/** The fields after the command's name, which may contain spaces. */
const statFields = (pid: number): ReadonlyArray<string> | undefined => {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, "latin1")
    return stat.slice(stat.lastIndexOf(")") + 2).split(" ")
  } catch {
    return undefined
  }
}

/** The CPU time of all descendants that have ended and been waited for, in steps of 10 ms. */
export const endedChildrenCpuMs = (pid: number): number => {
  const fields = statFields(pid)
  return fields === undefined ? 0 : ((Number(fields[13]) + Number(fields[14])) * 1000) / ticksPerSecond
}

/** The core on which this process has last run. */
export const currentCore = (): number => Number(statFields(process.pid)?.[36] ?? 0)

export interface Memory {
  readonly residentBytes: number
  /** Resident memory without file pages, so the process's own memory. */
  readonly anonymousBytes: number
  /** The highest resident memory since the start. */
  readonly peakBytes: number
}

export const memoryOf = (pid: number): Memory => {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "latin1")
    const kib = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, "m").exec(status)?.[1] ?? 0)
    return { residentBytes: kib("VmRSS") * 1024, anonymousBytes: kib("RssAnon") * 1024, peakBytes: kib("VmHWM") * 1024 }
  } catch {
    return { residentBytes: 0, anonymousBytes: 0, peakBytes: 0 }
  }
}

/** The sums over these processes. `residentMb` counts the pages of a shared executable once for each process. */
export const totalMemory = (pids: ReadonlyArray<number>) => {
  const sumMb = (field: keyof Memory) => pids.reduce((sum, pid) => sum + memoryOf(pid)[field], 0) / 1e6
  return { residentMb: sumMb("residentBytes"), anonymousMb: sumMb("anonymousBytes") }
}

const numberIn = (path: string, name: string): number => {
  try {
    return Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(readFileSync(path, "utf8"))?.[1] ?? 0)
  } catch {
    return 0
  }
}

/** How often a thread of the process has waited for something, since its start. */
export const threadWaits = (pid: number): number => {
  try {
    return readdirSync(`/proc/${pid}/task`).reduce(
      (sum, thread) => sum + numberIn(`/proc/${pid}/task/${thread}/status`, "voluntary_ctxt_switches"),
      0
    )
  } catch {
    return 0
  }
}

/** Bytes that the process has passed to the system, for files and sockets, since its start. */
export const writtenBytes = (pid: number): number => numberIn(`/proc/${pid}/io`, "wchar")

/**
 * Starts to count the bytes that this process writes to files. The count is undefined if the system has none. It is the larger of
 * two counters, because `wchar` misses writes to mapped files, and `write_bytes` misses file systems in memory.
 */
export const countWrittenBytes = (): (() => number | undefined) => {
  const path = "/proc/self/io"
  const counters = ["wchar", "write_bytes"].map((name) => ({ name, start: numberIn(path, name) }))
  return () =>
    existsSync(path) ? Math.max(...counters.map(({ name, start }) => numberIn(path, name) - start)) : undefined
}

/** The time for which the main thread has run or waited for a core, or undefined if the system does not count it. */
export const runnableMs = (): number | undefined => {
  if (!existsSync("/proc/self/schedstat")) return undefined
  const [runNanos, waitNanos] = readFileSync("/proc/self/schedstat", "latin1").split(" ")
  return (Number(runNanos) + Number(waitNanos)) / 1e6
}

/** Reads something of a process or a thread that may have ended meanwhile. */
const unlessEnded = (read: () => number): number => {
  try {
    return read()
  } catch (error) {
    const code = error instanceof Error && "code" in error ? error.code : undefined
    if (code === "ENOENT" || code === "ESRCH") return 0
    throw error
  }
}

/** The CPU time of a process and all its descendants. It is exact for running threads, while `cpuSeconds` has steps of 10 ms. */
export const treeCpuMs = (pid: number): number =>
  unlessEnded(() => {
    let sumMs = endedChildrenCpuMs(pid)
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      const read = (name: string) => readFileSync(`/proc/${pid}/task/${thread}/${name}`, "latin1").split(" ")
      sumMs += unlessEnded(() => Number(read("schedstat")[0]) / 1e6)
      sumMs += unlessEnded(() =>
        read("children").reduce((ms, child) => (child === "" ? ms : ms + treeCpuMs(Number(child))), 0)
      )
    }
    return sumMs
  })
