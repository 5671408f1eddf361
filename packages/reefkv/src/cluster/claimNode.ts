/**
 * Decides which process runs the node of a directory: the process that holds the lock on `.node.lock`. That process
 * reports the progress of the node's start to the other processes in the file `.node.json`. The engines' own locks
 * cannot make this decision, because a node needs several locks, and its ports as well.
 *
 * The process also locks the node's marker `.node`, so that it keeps the claim if `.node.lock` is deleted.
 */
import { existsSync, readFileSync, rmdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { codeOf, ensureFile, lockDescriptor, makeDirectory, writeWholeFile } from "@reefkv/base"
import { errorIn } from "@reefkv/database"
import { runtimeProblem } from "@reefkv/engine"

export interface NodeRecord {
  readonly host: string
  /** A hash of all flags. The flags themselves are not stored, because they may contain a private key. */
  readonly flags: string
  readonly waitsFor: string
  /** See `NodeThread`. Release 0.14 does not write this field. */
  readonly upgradeSteps?: number | undefined
  /** The addresses of the schedulers. Set once `open` can return. */
  readonly endpoints?: ReadonlyArray<string> | undefined
}

export interface NodeClaim {
  /** Throws if the file cannot be written. */
  readonly publish: (record: NodeRecord) => void
  /** Releases the claim. If `hasServed` is false, the start was refused, and the directory is left as it was before. */
  readonly release: (hasServed: boolean) => void
}

interface Lock {
  readonly release: () => void
  readonly abandon?: () => void
  readonly includeNewMarker?: () => void
}
type TakeLock = (path: string, marker: string) => Lock | undefined

const recordPath = (directory: string): string => join(directory, ".node.json")

/** Reads the owner's record. Returns undefined if no owner has published one, or if the owner has removed it. */
export const readRecord = (directory: string): NodeRecord | undefined => {
  try {
    const found: Partial<NodeRecord> | null = JSON.parse(readFileSync(recordPath(directory), "utf8"))
    const { endpoints, flags, host, upgradeSteps, waitsFor } = found ?? {}
    if (typeof host !== "string" || typeof flags !== "string" || typeof waitsFor !== "string") return undefined
    return { host, flags, waitsFor, upgradeSteps, endpoints: Array.isArray(endpoints) ? endpoints : undefined }
  } catch (error) {
    if (error instanceof SyntaxError || codeOf(error) === "ENOENT") return undefined
    throw error
  }
}

/**
 * Takes a lock on a file descriptor. This is the fallback without better-sqlite3, which a node with another engine does
 * not need.
 */
const takeDescriptorLock: TakeLock = (path) => {
  ensureFile(path)
  const lock = lockDescriptor(path, "exclusive")
  if (lock === "unavailable") throw new Error("the system has no locks of descriptors")
  return lock === "held" ? undefined : lock
}

const loadLock = (): Promise<TakeLock> =>
  import("@reefkv/engine-sqlite").then(
    ({ takeMarkedLock }): TakeLock => {
      // Check the runtime first, because this lock uses SQLite, which would crash an old runtime.
      const problem = runtimeProblem()
      if (problem !== undefined) throw errorIn("open", problem, "refused")
      return (path, marker) => {
        try {
          return takeMarkedLock(path, marker)
        } catch (error) {
          if (error instanceof Error && "reason" in error && error.reason === "locked") return undefined
          throw error
        }
      }
    },
    () => takeDescriptorLock
  )

/**
 * Returns a function that tries once to take the claim. That function returns undefined while another process or thread
 * has the claim.
 */
export const loadClaimNode = async (directory: string): Promise<() => NodeClaim | undefined> => {
  const takeLock = await loadLock()
  const withdraw = () => rmSync(recordPath(directory), { force: true })
  return () => {
    const isNew = !existsSync(directory)
    if (isNew) makeDirectory(directory)
    const lock = takeLock(join(directory, ".node.lock"), join(directory, ".node"))
    if (lock === undefined) return undefined
    return {
      publish: (record) => {
        writeWholeFile(recordPath(directory), JSON.stringify(record))
        // A new node writes its marker during the start.
        lock.includeNewMarker?.()
      },
      release: (hasServed) => {
        try {
          withdraw()
        } finally {
          ;(hasServed ? lock.release : (lock.abandon ?? lock.release))()
        }
        if (isNew && !hasServed) removeIfEmpty(directory)
      }
    }
  }
}

const removeIfEmpty = (directory: string): void => {
  try {
    rmdirSync(directory)
  } catch (error) {
    if (!["ENOTEMPTY", "EEXIST", "ENOENT"].includes(codeOf(error))) throw error
  }
}
