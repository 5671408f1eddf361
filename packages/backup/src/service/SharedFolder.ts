/**
 * Finds the processes of a cluster that have another folder under the path of its backup. It writes nothing.
 *
 * 1. The leader describes the newest object of its log.
 * 2. Another process looks for that object in its own folder.
 * 3. If it is missing there, the leader checks that its own folder and object have not changed since step 1.
 *
 * One folder cannot have an object and lack it at the same time. An archive that was emptied, moved or replaced fails step 3.
 */
import { createHash } from "node:crypto"
import { opendir, stat } from "node:fs/promises"
import { dirname, join } from "node:path"
import { type Archive, makeFolderArchive } from "@reefkv/archive/internal"
import { backupSilentMs, type FolderCheck, type FolderSample } from "@reefkv/wire/internal/backupReport"
import { Clock, Effect } from "effect"
import { logName } from "../log/readLog.ts"

/** An object begins with the random ids of its log and run, or with a random salt. */
const comparedBytes = 4_096
const findingsMax = 16
/** An SMB client caches the attributes of a folder for this long. */
const secondLookMs = 1_000

/** `folder` has no keys, so that a wrong key does not look like another folder. */
const checksumIn = Effect.fnUntraced(function* (folder: Archive, number: number) {
  const start = yield* (yield* folder.read(logName(number))) ?? Effect.undefined
  return start && createHash("sha256").update(start.subarray(0, comparedBytes)).digest("hex")
}, Effect.scoped)

/** An NFS client caches that a name is missing, until the folder above that name is opened. */
const revalidate = async (path: string): Promise<void> => {
  if (dirname(path) !== path) await revalidate(dirname(path))
  // The read that follows finds a folder that is missing or unreadable.
  await Promise.allSettled([opendir(path).then((folder) => folder.close())])
}

/** Step 2. */
export const hasSample = Effect.fnUntraced(function* (path: string, { checksum, number }: FolderSample) {
  if ((yield* checksumIn(makeFolderArchive(path), number)) === checksum) return true
  yield* Effect.sleep(secondLookMs)
  yield* Effect.promise(() => revalidate(dirname(join(path, logName(number)))))
  return (yield* checksumIn(makeFolderArchive(path), number)) === checksum
})

/** The leader's part, for one term. `newest` is the number of the last object of its log. */
export const makeSharedFolder = Effect.fnUntraced(function* (path: string, newest: () => number | undefined) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const folder = makeFolderArchive(path)
  /** When each process has last lacked an object. */
  const findings = new Map<string, number>()

  const sampleOf = Effect.fnUntraced(
    function* (number: number) {
      const checksum = yield* checksumIn(folder, number)
      if (checksum === undefined) return undefined
      const paths = [path, join(path, logName(number))]
      const found = yield* Effect.tryPromise(() => Promise.all(paths.map((one) => stat(one))))
      return { number, checksum, version: found.map(({ ctimeMs, ino }) => `${ino}:${ctimeMs}`).join() }
    },
    // A folder that the leader cannot read proves nothing, and its writer reports that.
    Effect.orElseSucceed(() => undefined)
  )

  return {
    /** Step 1, or step 3 if the request has a result. */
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
    /** The addresses of the processes with another folder. One that has stopped, or was removed, drops out. */
    withOtherFolder: (): ReadonlyArray<string> => {
      for (const [address, atMs] of findings) if (nowMs() - atMs > backupSilentMs) findings.delete(address)
      return [...findings.keys()].sort()
    }
  }
})
