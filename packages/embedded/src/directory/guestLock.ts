/**
 * Each guest holds the lock of an empty file `scheduler/guest-<id>.lock`. The operating system releases it when the guest
 * exits, but not while the guest is busy or stopped. So a new owner knows which guests will reconnect, also from other containers.
 *
 * A guest also locks `guest-<id>.alive`, in case the `*.lock` files are deleted.
 */
import { rmSync } from "node:fs"
import { EngineError } from "@reefkv/engine"
import { takeLock } from "@reefkv/engine-sqlite"
import { Result } from "effect"
import { guestLockPaths, makeGuestId } from "./guestFiles.ts"

export interface GuestLock {
  readonly id: string
  readonly end: () => void
}

/**
 * The number of attempts to create a lock file. Before a guest has locked its new file, an owner can mistake it for a
 * dead guest's file and lock it.
 */
const attemptsMax = 3

const isHeld = (error: unknown): boolean => error instanceof EngineError && error.reason === "locked"

/** Throws if another process holds the lock. */
const takeGuestLock = (directory: string, id: string): GuestLock => {
  const held = new Map<string, () => void>()
  const end = (): void => {
    for (const [path, release] of held) {
      release()
      // Ignore a failed removal, because the next owner removes leftover files.
      Result.try(() => rmSync(path, { force: true }))
    }
  }
  try {
    for (const path of guestLockPaths(directory, id)) held.set(path, takeLock(path).release)
  } catch (error) {
    end()
    throw error
  }
  return { id, end }
}

/** Throws if the file cannot be created. */
export const createGuestLock = (directory: string): GuestLock => {
  for (let attempt = 1; ; attempt++) {
    try {
      return takeGuestLock(directory, makeGuestId())
    } catch (error) {
      if (!isHeld(error) || attempt === attemptsMax) throw error
    }
  }
}

/**
 * True if the guest still holds its lock. The lock file of a dead guest is removed. A guest whose lock cannot be tested
 * counts as dead, so its writes are not replayed.
 */
export const isAlive = (directory: string, id: string): boolean => {
  try {
    takeGuestLock(directory, id).end()
    return false
  } catch (error) {
    return isHeld(error)
  }
}
