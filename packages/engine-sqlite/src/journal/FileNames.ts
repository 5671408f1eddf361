/**
 * Makes the names of a journal's files durable. The first sync after a file was created must also sync the directory.
 * That sync must not fail for lack of descriptors, because a failed sync stops the store. So the directory stays open.
 */
import { closeSync, openSync } from "node:fs"
import { syncDirectory, syncDirectoryLater } from "@reefkv/base"

export class FileNames {
  private readonly directory: string
  /**
   * `opened` counts the files that were opened, and `synced` counts how many of them have a durable directory entry.
   */
  private opened = 0
  private synced = 0
  /** The calling thread and the pool have a descriptor each, and the pool runs one sync at a time: see LogSync.ts. */
  private hereFd: number | undefined
  private poolFd: number | undefined
  private onPool: Promise<void> = Promise.resolve()

  constructor(directory: string) {
    this.directory = directory
  }

  get areDurable(): boolean {
    return this.synced === this.opened
  }

  /** Throws if the directory cannot be opened. */
  onOpened(): void {
    if (process.platform !== "win32") {
      this.hereFd ??= openSync(this.directory, "r")
      this.poolFd ??= openSync(this.directory, "r")
    }
    this.opened++
  }

  /** Syncs on the calling thread. Throws if that fails. */
  sync(): void {
    syncDirectory(this.directory, this.hereFd)
    this.synced = this.opened
  }

  /** Syncs on a thread of the runtime's pool. */
  syncLater(done: (cause: unknown) => void): void {
    const { opened } = this
    this.onPool = this.onPool.then(() => syncDirectoryLater(this.directory, this.poolFd))
    this.onPool.then(() => {
      this.synced = Math.max(this.synced, opened)
      done(undefined)
    }, done)
  }

  /** No sync may be running. */
  close(): void {
    for (const fd of [this.hereFd, this.poolFd]) if (fd !== undefined) closeSync(fd)
    this.hereFd = undefined
    this.poolFd = undefined
  }
}
