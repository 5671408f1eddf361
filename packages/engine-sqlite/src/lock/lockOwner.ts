/**
 * A fallback lock for a Linux process that holds only a POSIX lock, which is easily lost. The process writes a
 * `*.owner` file that contains its process id and the number of a descriptor that it holds on this same file. The claim
 * is valid as long as `/proc` shows that descriptor. It therefore ends with the process, and a copy of the file claims
 * nothing. Processes of another user or container do not see the claim.
 */

import { closeSync, constants, existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { ensureFile, openNoFollow } from "@reefkv/base"

const ownerPath = (lockPath: string): string => `${lockPath.replace(/\.lock$/, "")}.owner`

export const isLockClaimed = (lockPath: string): boolean => {
  const path = ownerPath(lockPath)
  if (!existsSync(path)) return false
  try {
    const [pid, fd] = readFileSync(path, "utf8").split(" ").map(Number)
    const [file, held] = [statSync(path), statSync(`/proc/${pid}/fd/${fd}`)]
    return file.dev === held.dev && file.ino === held.ino
  } catch {
    // The process has ended, or cannot be seen from here.
    return false
  }
}

/** Writes the `*.owner` file, and returns the function that ends the claim. The caller must hold the POSIX lock. */
export const claimLock = (lockPath: string): (() => void) => {
  if (process.platform !== "linux") return () => undefined
  const path = ownerPath(lockPath)
  rmSync(path, { force: true })
  ensureFile(path)
  const fd = openNoFollow(path, constants.O_WRONLY)
  const end = () => {
    rmSync(path, { force: true })
    closeSync(fd)
  }
  try {
    writeFileSync(fd, `${process.pid} ${fd}\n`)
  } catch (cause) {
    end()
    throw cause
  }
  return end
}
