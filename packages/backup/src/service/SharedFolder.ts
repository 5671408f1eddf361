/**
 * Detects that the path of a cluster's backup is not the same shared folder on all its machines. The check writes
 * nothing.
 *
 * 1. The leader describes the newest object of its log.
 * 2. Another process looks for that object in its own folder.
 * 3. If it is missing there, the leader checks that its own folder and object have not changed since step 1.
 *
 * If step 3 succeeds, the folders must differ, because one folder cannot both have and lack an object. An archive that
 * was emptied, moved or replaced meanwhile fails step 3, and so causes no false alarm.
 */
import { createHash } from "node:crypto"
import { opendir, stat } from "node:fs/promises"
import { dirname, join } from "node:path"
import { backupSilentMs, type FolderCheck, type FolderSample } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { makeFolderArchive } from "../archive/folder/folderArchive.ts"
import { logName } from "../log/readLog.ts"

/**
 * The number of leading bytes that identify an object. They suffice because an object begins with the random ids of its
 * log and run, or with a random salt.
 */
const comparedBytes = 4_096
const findingsMax = 16
/**
 * The pause before looking for a missing object again. An SMB client caches the attributes of a folder for this long.
 */
const secondLookMs = 1_000

/**
 * Returns a checksum of the start of a log object, or undefined if it is missing. `folder` must be opened without
 * encryption keys, so that a wrong key does not look like a different folder.
 */
const checksumIn = Effect.fnUntraced(function* (folder: Archive, number: number) {
  const start = yield* (yield* folder.read(logName(number))) ?? Effect.undefined
  return start && createHash("sha256").update(start.subarray(0, comparedBytes)).digest("hex")
}, Effect.scoped)

/**
 * Opens each folder of the path, to refresh the cache of an NFS client. The client remembers that a name is missing
 * until its parent folder is opened.
 */
const revalidate = async (path: string): Promise<void> => {
  if (dirname(path) !== path) await revalidate(dirname(path))
  // Ignore errors here. The read that follows reports a folder that is missing or unreadable.
  await Promise.allSettled([opendir(path).then((folder) => folder.close())])
}

/** Step 2 of the check: true if this process's folder has the object that the leader has described. */
export const hasSample = Effect.fnUntraced(function* (path: string, { checksum, number }: FolderSample) {
  if ((yield* checksumIn(makeFolderArchive(path), number)) === checksum) return true
  yield* Effect.sleep(secondLookMs)
  yield* Effect.promise(() => revalidate(dirname(join(path, logName(number)))))
  return (yield* checksumIn(makeFolderArchive(path), number)) === checksum
})

/**
 * Makes the leader's side of the check, for one term. `newest` returns the number of the last object of the leader's
 * log.
 */
export const makeSharedFolder = Effect.fnUntraced(function* (path: string, newest: () => number | undefined) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const folder = makeFolderArchive(path)
  /** Maps each process's address to the last time that its folder was proven to lack an object. */
  const findings = new Map<string, number>()

  const sampleOf = Effect.fnUntraced(
    function* (number: number) {
      const checksum = yield* checksumIn(folder, number)
      if (checksum === undefined) return undefined
      const paths = [path, join(path, logName(number))]
      const found = yield* Effect.tryPromise(() => Promise.all(paths.map((one) => stat(one))))
      return { number, checksum, version: found.map(({ ctimeMs, ino }) => `${ino}:${ctimeMs}`).join() }
    },
    // Skip the check if the leader cannot read its folder. That proves nothing about the other processes, and the
    // writer reports it anyway.
    Effect.orElseSucceed(() => undefined)
  )

  return {
    /**
     * Handles a process's request: describes the newest object (step 1), or confirms a missing object if the request
     * has a result (step 3).
     */
    check: Effect.fnUntraced(function* ({ address, result, to }: FolderCheck) {
      const number = newest()
      if (to !== path || result === "found") findings.delete(address)
      else if (result === undefined) return number === undefined ? undefined : yield* sampleOf(number)
      else {
        const own = yield* sampleOf(result.number)
        const isProven = own?.checksum === result.checksum && own.version === result.version
        if (isProven && (findings.has(address) || findings.size < findingsMax)) findings.set(address, nowMs())
      }
      return undefined
    }),
    /**
     * Returns the addresses of the processes that have a different folder. A process that has stopped or was removed
     * drops out of the list after a while.
     */
    withOtherFolder: (): ReadonlyArray<string> => {
      for (const [address, atMs] of findings) if (nowMs() - atMs > backupSilentMs) findings.delete(address)
      return [...findings.keys()].sort()
    }
  }
})
