/**
 * Decides whether a lagging writer is catching up with the database. The writer reads its backlog from the stores' old
 * versions, and each piece of the backlog costs a scan of all versions. In a large and busy database that can be slower
 * than the writes, and then only a new base helps.
 *
 * Only the time spent reading counts, because a new base does not help if the archive is slow or unreachable.
 */
const windowMsMin = 5 * 60_000
const windowPiecesMin = 3
/**
 * The writer gives up after falling further behind in this many consecutive windows of measurement. One window is not
 * enough, because an outage of a store can spoil it.
 */
const lostWindowsMax = 2

export class CatchUp {
  private window = { pieces: 0, readMs: 0, coveredMs: 0 }
  private lostWindows = 0

  get isHopeless(): boolean {
    return this.lostWindows >= lostWindowsMax
  }

  /** Records that the writer has needed `readMs` to read the commits from `coveredMs` of the database's time. */
  onPiece(coveredMs: number, readMs: number): void {
    const { window } = this
    window.pieces++
    window.readMs += readMs
    window.coveredMs += coveredMs
    if (window.readMs < windowMsMin || window.pieces < windowPiecesMin) return
    this.lostWindows = window.coveredMs < window.readMs ? this.lostWindows + 1 : 0
    this.window = { pieces: 0, readMs: 0, coveredMs: 0 }
  }
}
