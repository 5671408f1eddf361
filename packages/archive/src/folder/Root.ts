/** The top folder of an archive. It tells a folder that does not exist yet from one whose volume has gone away. */
import { readdirSync, statSync } from "node:fs"
import { makeDirectory } from "@reefkv/disk/internal"

export class Root {
  readonly path: string
  /** The device and the inode of the folder, once it has been seen. */
  private identity: string | undefined

  constructor(path: string) {
    this.path = path
  }

  /**
   * Throws if the folder has existed and is gone. A folder that was made again would take the next objects of a log, and they
   * would be hidden when the volume returns. An unmounted volume leaves another folder, which is empty, in its place.
   */
  exists(): boolean {
    const found = statSync(this.path, { bigint: true, throwIfNoEntry: false })
    if (found !== undefined && !found.isDirectory()) throw new Error("it is not a folder")
    const identity = found && `${found.dev}:${found.ino}`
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
