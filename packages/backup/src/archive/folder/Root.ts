/**
 * The top folder of an archive. It distinguishes a folder that does not exist yet from a folder whose volume has been
 * unmounted.
 */
import { readdirSync, statSync } from "node:fs"
import { statfs } from "node:fs/promises"
import { makeDirectory } from "@reefkv/base"
import { checkMounted } from "./mounts.ts"

/** A file system call that must reach the volume, because no cache on this machine can answer it. */
export type AskVolume = (path: string) => Promise<unknown>

export class Root {
  readonly path: string
  /** The device and the inode of the folder, once it has been seen. */
  private identity: string | undefined
  private readonly askVolume: AskVolume
  private asking: Promise<unknown> | undefined

  constructor(path: string, askVolume: AskVolume = statfs) {
    this.path = path
    this.askVolume = askVolume
  }

  /**
   * Resolves once the volume has answered. Await it before a synchronous call: on a network volume whose server is
   * unreachable, a synchronous call would block the thread, and with it the store. This probe waits in the thread pool
   * instead. Concurrent callers share one probe, so that it takes only one of the pool's threads.
   */
  answers(): Promise<unknown> {
    // An error counts as an answer too. The caller's next call reports it with its cause.
    this.asking ??= Promise.allSettled([this.askVolume(this.path)]).finally(() => {
      this.asking = undefined
    })
    return this.asking
  }

  /**
   * True if the folder exists. Throws if it has existed and is gone, or has been replaced by an empty folder, as when
   * its volume is unmounted. The folder must not be recreated then: it would receive the next log objects, which would
   * be hidden when the volume returns.
   */
  exists(): boolean {
    const found = statSync(this.path, { bigint: true, throwIfNoEntry: false })
    if (found !== undefined && !found.isDirectory()) throw new Error("it is not a folder")
    const identity = found && `${found.dev}:${found.ino}`
    if (this.identity === undefined && (found === undefined || readdirSync(this.path).length === 0))
      checkMounted(this.path)
    if (identity === this.identity) return found !== undefined
    if (this.identity !== undefined && (found === undefined || readdirSync(this.path).length === 0)) {
      throw new Error("the folder has disappeared. If its volume is not mounted, mount it again")
    }
    this.identity = identity
    return true
  }

  ensure(): void {
    if (this.exists()) return
    makeDirectory(this.path)
    this.exists()
  }
}
