/** Makes the names of a journal's files durable. The first sync after a file was created must also sync the directory. */
import { syncDirectory, syncDirectoryLater } from "@reefkv/disk/internal"

export class FileNames {
  private readonly directory: string
  /**
   * `opened` counts the files that were opened, and `synced` counts how many of them have a durable directory entry.
   */
  private opened = 0
  private synced = 0

  constructor(directory: string) {
    this.directory = directory
  }

  get areDurable(): boolean {
    return this.synced === this.opened
  }

  onOpened(): void {
    this.opened++
  }

  /** Syncs on the calling thread. Throws if that fails. */
  sync(): void {
    syncDirectory(this.directory)
    this.synced = this.opened
  }

  /** Syncs on a thread of the runtime's pool. */
  syncLater(done: (cause: unknown) => void): void {
    const { opened } = this
    syncDirectoryLater(this.directory).then(() => {
      this.synced = Math.max(this.synced, opened)
      done(undefined)
    }, done)
  }
}
