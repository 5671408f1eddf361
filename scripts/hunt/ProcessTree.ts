/** All processes that a job has started, so that none of them outlives it. */
import { readdirSync, readFileSync } from "node:fs"

const watchIntervalMs = 2_000
/** Between SIGTERM and SIGKILL, for processes that must remove a mount or a network namespace. */
const graceMs = 3_000
/** A process that waits for a disk cannot be killed. */
const killWaitMsMax = 30_000
const pollMs = 50

interface Entry {
  readonly pid: number
  readonly parent: number
  readonly session: number
}

const isGone = (error: unknown): boolean =>
  error instanceof Error && "code" in error && (error.code === "ENOENT" || error.code === "ESRCH")

const entryOf = (pid: string): ReadonlyArray<Entry> => {
  try {
    // The fields follow the program's name, which can contain anything: proc_pid_stat(5).
    const stat = readFileSync(`/proc/${pid}/stat`, "latin1")
    const [state, parent, , session] = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
    return state === "Z" ? [] : [{ pid: Number(pid), parent: Number(parent), session: Number(session) }]
  } catch (error) {
    if (isGone(error)) return []
    throw error
  }
}

/** False if the process or group no longer exists. */
const send = (pid: number, signal: NodeJS.Signals | 0): boolean => {
  try {
    return process.kill(pid, signal)
  } catch (error) {
    if (isGone(error)) return false
    throw error
  }
}

/**
 * A process stays in its session when its parent ends. Some tests begin further sessions, so on Linux the tree looks for
 * these while their parents live. On other systems it has only the leader's process group.
 */
export class ProcessTree {
  readonly #leader: number
  #sessions: ReadonlySet<number>
  readonly #timer = setInterval(() => this.#members(), watchIntervalMs)

  /** `leader` was spawned with `detached`, and so leads a session. */
  constructor(leader: number) {
    this.#leader = leader
    this.#sessions = new Set([leader])
  }

  #members(): ReadonlyArray<number> {
    if (process.platform !== "linux") {
      const group = process.platform === "win32" ? this.#leader : -this.#leader
      return send(group, 0) ? [group] : []
    }
    const all = readdirSync("/proc")
      .filter((name) => /^\d+$/.test(name))
      .flatMap(entryOf)
    const members = new Set(all.filter(({ session }) => this.#sessions.has(session)))
    for (const { pid } of members) for (const entry of all) if (entry.parent === pid) members.add(entry)
    // The id of an empty session is forgotten, because another process can get it.
    this.#sessions = new Set(Array.from(members, ({ session }) => session))
    return Array.from(members, ({ pid }) => pid)
  }

  /** Resolves when no process is left. */
  async end(): Promise<void> {
    clearInterval(this.#timer)
    const startMs = performance.now()
    for (const pid of this.#members()) send(pid, "SIGTERM")
    for (let left = this.#members(); left.length > 0; left = this.#members()) {
      const waitedMs = performance.now() - startMs
      if (waitedMs > killWaitMsMax) throw new Error(`the processes ${left.join(", ")} have survived SIGKILL`)
      if (waitedMs > graceMs) for (const pid of left) send(pid, "SIGKILL")
      await Bun.sleep(pollMs)
    }
  }
}
