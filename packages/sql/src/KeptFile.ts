/**
 * Chooses and locks the file of a copy with the option `directory`. The directory has these files:
 *
 *   reefkv-sql-LAYOUTS-N.sqlite   a copy, with SQLite's log beside it. LAYOUTS is a hash of its tables and columns
 *   reefkv-sql-LAYOUTS-N.lock     its lock. Copies that are open at the same time take the numbers 1, 2 and so on
 *
 * The lock file is created first and deleted last. So a copy is ours only if its lock file exists, and any other file is
 * neither opened nor deleted. SQLite's own lock is not enough: a process loses it by reading the file, as a backup does.
 */
import { createHash } from "node:crypto"
import { appendFileSync, chmodSync, lstatSync, mkdirSync, readdirSync, statSync } from "node:fs"
import { rm } from "node:fs/promises"
import { join, resolve } from "node:path"
import { codeOf, expandHome } from "@reefkv/base"
import { errorIn, shown, textOf } from "@reefkv/database"
import type { takeLock } from "@reefkv/engine-sqlite/embedded"
import { filesOfKept, type Layout } from "./protocol.ts"
import { checkRuntime } from "./SqlThread.ts"

/** The most files for one set of layouts. Further copies are temporary. */
const filesMax = 64
const lockName = /^(reefkv-sql-[0-9a-f]{16})-\d+\.lock$/

/** The open copies of this process. Their files are not outdated, even if their first query has not locked them yet. */
const openCopies = new Set<KeptFile>()

type Lock = ReturnType<typeof takeLock>

const isOurs = (stem: string): boolean => {
  const [lock, ...files] = [...filesOfKept(`${stem}.sqlite`), `${stem}.lock`]
    .map((path) => lstatSync(path, { throwIfNoEntry: false }))
    .reverse()
  return lock === undefined ? files.every((one) => !one) : [lock, ...files].every((one) => one?.isFile() ?? true)
}

/** Creates the directory if necessary. Throws if another user could replace its files, and so change the indexes. */
const checkDirectory = (directory: string): void => {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
  } catch (error) {
    throw codeOf(error) === "EEXIST" ? new Error("it is not a directory") : error
  }
  if (process.platform === "win32") return
  const { mode, uid } = statSync(directory)
  if ((mode & 0o022) !== 0 || (uid !== 0 && uid !== process.geteuid?.()))
    throw new Error("other users can write to it. Name a new directory inside it, or change its owner or mode")
}

export class KeptFile {
  private readonly directory: string
  private readonly prefix: string
  private takeLock: typeof takeLock | undefined
  private preparing: Promise<void> | undefined
  private lock: Lock | undefined

  constructor(directory: string, layouts: ReadonlyArray<Layout>) {
    if (typeof directory !== "string" || directory === "" || directory.includes("\0"))
      throw errorIn("openSql", `directory must be a path, got ${shown(directory)}`)
    this.directory = resolve(expandHome(directory))
    this.prefix = `reefkv-sql-${createHash("sha256").update(JSON.stringify(layouts)).digest("hex").slice(0, 16)}`
    openCopies.add(this)
  }

  /** Checks the directory, and deletes the unused files of other layouts. It must have ended before `claim`. */
  prepare(): Promise<void> {
    checkRuntime()
    this.preparing ??= this.removeOutdated()
      .catch((error) => Promise.reject(this.refusal(error)))
      .finally(() => {
        this.preparing = undefined
      })
    return this.preparing
  }

  /** Locks the first free file, instead of the one that was locked before. Returns undefined if all are in use. */
  claim(): string | undefined {
    this.unlock()
    try {
      for (let number = 1; number <= filesMax; number++) {
        const stem = join(this.directory, `${this.prefix}-${number}`)
        this.lock = this.tryLock(stem)
        if (this.lock === undefined) continue
        // Create the file here, because SQLite would let others read it. Its log gets the same mode.
        const path = `${stem}.sqlite`
        if (lstatSync(path, { throwIfNoEntry: false }) === undefined) appendFileSync(path, "", { mode: 0o600 })
        for (const one of [path, `${stem}.lock`]) chmodSync(one, 0o600)
        return path
      }
      return undefined
    } catch (error) {
      this.unlock()
      throw this.refusal(error)
    }
  }

  close(): void {
    this.unlock()
    openCopies.delete(this)
  }

  private async removeOutdated(): Promise<void> {
    checkDirectory(this.directory)
    this.takeLock ??= (await import("@reefkv/engine-sqlite/embedded")).takeLock
    for (const name of readdirSync(this.directory)) {
      const prefix = lockName.exec(name)?.[1]
      if (prefix === undefined || openCopies.values().some((one) => one.prefix === prefix)) continue
      const stem = join(this.directory, name.slice(0, -".lock".length))
      const lock = this.tryLock(stem)
      if (lock === undefined) continue
      try {
        for (const path of filesOfKept(`${stem}.sqlite`)) await rm(path, { force: true })
        // Windows cannot delete a locked file. Elsewhere it must be deleted while it is locked.
        if (process.platform === "win32") lock.release()
        await rm(`${stem}.lock`, { force: true })
      } finally {
        lock.release()
      }
    }
  }

  /** Returns undefined if the files are in use, or are not ours. */
  private tryLock(stem: string): Lock | undefined {
    try {
      return isOurs(stem) ? this.takeLock!(`${stem}.lock`) : undefined
    } catch (error) {
      if ((error as { readonly reason?: unknown }).reason === "locked") return undefined
      throw error
    }
  }

  private unlock(): void {
    this.lock?.release()
    this.lock = undefined
  }

  private refusal(cause: unknown): Error {
    const problem = cause instanceof Error ? cause.message : textOf(cause)
    return Object.assign(errorIn("sql", `cannot keep the copy in ${this.directory}: ${problem}`, "refused"), { cause })
  }
}
