/** The top folder of an archive. It tells a folder that does not exist yet from one whose volume has gone away. */
import { readdirSync, statSync } from "node:fs"
import { statfs } from "node:fs/promises"
import { makeDirectory } from "@reefkv/disk/internal"
import { checkMounted } from "./mounts.ts"

/** A call that no cache of this machine can answer. */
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
   * Await this before a synchronous call. On a network volume whose server is away, that call would block the thread, and with it
   * the store. This one waits in the thread pool, and all callers share it, so that it takes only one of the pool's threads.
   */
  answers(): Promise<unknown> {
    // An error is an answer too. The call that follows reports it with its cause.
    this.asking ??= Promise.allSettled([this.askVolume(this.path)]).finally(() => {
      this.asking = undefined
    })
    return this.asking
  }

  /**
   * Throws if the folder has existed and is gone. A folder that was made again would take the next objects of a log, and they
   * would be hidden when the volume returns. An unmounted volume leaves another folder, which is empty, in its place.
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
