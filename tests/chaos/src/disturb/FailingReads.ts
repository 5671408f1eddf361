/** strace attaches to one process of the cluster, and fails its reads of some files with EIO. No byte of a file changes. */
import { readdirSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import type { Subprocess } from "bun"
import { within } from "../Cluster.ts"
import type { Member } from "../Member.ts"

const attachTimeoutMs = 60_000
const calls = "read,pread64,preadv"

export interface ReadFault {
  /** The files of the Raft log, or all other files of the store. */
  readonly of: "data" | "log"
  /** The first read that fails, counted from 1 in each thread. */
  readonly first: number
  /** If true, all later reads fail too. */
  readonly isOutage: boolean
}

export class FailingReads {
  private readonly strace: Subprocess
  private readonly tracePath: string

  private constructor(strace: Subprocess, tracePath: string) {
    this.strace = strace
    this.tracePath = tracePath
  }

  /** Resolves when strace has attached. It ends with the process, so a restart ends the fault too. */
  static async begin(
    { logPath, name, pid }: Member,
    directory: string,
    { first, isOutage, of }: ReadFault
  ): Promise<FailingReads> {
    const names = readdirSync(directory, { recursive: true, encoding: "utf8" })
    // SQLite deletes its WAL when it closes a file, and creates it at the next start.
    const files = [...names, ...names.filter((one) => one.endsWith(".db")).map((one) => `${one}-wal`)]
    const tracePath = `${logPath}.strace`
    rmSync(tracePath, { force: true })
    const strace = Bun.spawn(
      [
        ...["strace", "--follow-forks", `--attach=${pid}`, `--trace=${calls}`, "--failed-only", "--signal=none"],
        `--inject=${calls}:error=EIO:when=${first}${isOutage ? "+" : ""}`,
        ...files
          .filter((one) => one.startsWith("raft") === (of === "log"))
          .flatMap((one) => ["-P", join(directory, one)])
      ],
      { stderr: Bun.file(tracePath) }
    )
    await within(attachTimeoutMs, `strace attaches to ${name}`, () => {
      const text = readFileSync(tracePath, "utf8")
      if (!text.includes(`Process ${pid} attached`)) throw new Error(text)
      return true
    })
    return new FailingReads(strace, tracePath)
  }

  /** The number of reads that have failed so far. */
  get failed(): number {
    return readFileSync(this.tracePath, "utf8").split("(INJECTED)").length - 1
  }

  async end(): Promise<void> {
    this.strace.kill()
    await this.strace.exited
  }
}
