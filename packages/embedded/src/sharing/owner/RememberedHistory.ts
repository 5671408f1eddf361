/**
 * Stores a long `historyMs` in the directory. Otherwise a script that opens the directory without that option would
 * delete history, for example while the main service restarts.
 *
 * - The stored value is the longest `historyMs` that any of the current processes has set.
 * - A shorter value replaces it only when a process calls `open` with an explicit `historyMs`.
 * - The value is forgotten once one owner has held the directory for an hour in which no process has set it. The
 *   program has then evidently dropped the option.
 */
import { rmSync } from "node:fs"
import { writeWholeFile } from "@reefkv/base"
import { Result } from "effect"
import { historyPath, readText } from "../../directory/guestFiles.ts"

export const historyMsDefault = 600_000
export const rememberMs = 3_600_000

export class RememberedHistory {
  private readonly path: string
  private storedMs: number
  private keptMs: number
  /** When a process last asked for the kept value, or when this owner took the directory. */
  private wantedAtMs: number
  private mayShrink = false

  /** The caller has the lock of the directory. Throws if the file cannot be read. */
  constructor(directory: string, nowMs: number) {
    this.path = historyPath(directory)
    this.storedMs = Number(readText(this.path)) || 0
    this.keptMs = this.storedMs
    this.wantedAtMs = nowMs
  }

  /** Called when a process has opened the directory with an explicit `historyMs`, which may lower the stored value. */
  onGiven(): void {
    this.mayShrink = true
  }

  /**
   * Updates the remembered value, and returns it. `givenMs` is the longest `historyMs` that a current process has set,
   * or 0. `areAllRegistered` is true if every living guest has registered.
   */
  update(givenMs: number, areAllRegistered: boolean, nowMs: number): number {
    if (givenMs >= this.keptMs || (areAllRegistered && (this.mayShrink || nowMs - this.wantedAtMs > rememberMs))) {
      this.keptMs = givenMs > historyMsDefault ? givenMs : 0
      this.wantedAtMs = nowMs
    }
    if (areAllRegistered) this.mayShrink = false
    // Ignore a failed write, because a full disk must not fail the calls. The next update tries again.
    if (this.keptMs !== this.storedMs) Result.try(() => this.store())
    return this.keptMs
  }

  private store(): void {
    if (this.keptMs === 0) rmSync(this.path, { force: true })
    else writeWholeFile(this.path, `${this.keptMs}\n`)
    this.storedMs = this.keptMs
  }
}
