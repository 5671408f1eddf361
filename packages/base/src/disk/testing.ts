/** Watches the syncs of `node:fs` on this thread, and makes chosen ones fail. SQLite's and RocksDB's own syncs are not seen. */
import { spyOn } from "bun:test"
import * as fs from "node:fs"

interface Sync {
  readonly path: string
  readonly fd: number
  readonly isWritable: boolean
}

export interface WatchedSyncs extends Disposable {
  /** All syncs so far, including the failed syncs. */
  readonly all: ReadonlyArray<Sync>
  readonly failed: ReadonlyArray<Sync>
  /** Makes the next matching sync fail. Later syncs succeed again, as they do on Linux. */
  readonly failOnce: (matches: (sync: Sync) => boolean, code?: string) => void
}

const isWritable = (flags: fs.OpenMode = "r"): boolean =>
  typeof flags === "number" ? (flags & (fs.constants.O_WRONLY | fs.constants.O_RDWR)) !== 0 : flags !== "r"

/** Starts recording syncs. Paths are known only for files that are opened after this call. */
export const watchSyncs = (): WatchedSyncs => {
  const { fdatasync, fdatasyncSync, fsyncSync, openSync } = fs
  const opened = new Map<number, Sync>()
  const all: Array<Sync> = []
  const failed: Array<Sync> = []
  let fault: { readonly matches: (sync: Sync) => boolean; readonly code: string } | undefined
  const errorOf = (fd: number): Error | undefined => {
    const sync = opened.get(fd) ?? { path: "", fd, isWritable: true }
    all.push(sync)
    if (fault?.matches(sync) !== true) return undefined
    const { code } = fault
    fault = undefined
    failed.push(sync)
    return Object.assign(new Error(`${code}: the sync failed`), { code })
  }
  const now = (sync: (fd: number) => void) => (fd: number) => {
    const error = errorOf(fd)
    if (error !== undefined) throw error
    sync(fd)
  }
  const later = (fd: number, done: fs.NoParamCallback) => {
    const error = errorOf(fd)
    fdatasync(fd, (cause) => done(error ?? cause))
  }
  const spies = [
    spyOn(fs, "openSync").mockImplementation((path, flags, mode) => {
      const fd = openSync(path, flags, mode)
      opened.set(fd, { path: String(path), fd, isWritable: isWritable(flags) })
      return fd
    }),
    spyOn(fs, "fsyncSync").mockImplementation(now(fsyncSync)),
    spyOn(fs, "fdatasyncSync").mockImplementation(now(fdatasyncSync)),
    spyOn(fs, "fdatasync").mockImplementation(later as typeof fdatasync)
  ]
  return {
    all,
    failed,
    failOnce: (matches, code = "EIO") => {
      fault = { matches, code }
    },
    [Symbol.dispose]: () => {
      for (const spy of spies) spy.mockRestore()
    }
  }
}
