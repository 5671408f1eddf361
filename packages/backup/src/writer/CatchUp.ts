/**
 * Tells whether a writer that is behind gains on the database. It reads its backlog from the stores' old versions, and each piece
 * costs a scan of all versions. In a large and busy database that can be slower than the writes, and then only a new base helps.
 *
 * Only the time of reading counts, because a base is no remedy for an archive that is slow or away.
 */
const windowMsMin = 5 * 60_000
const windowPiecesMin = 3
/** An outage of a store spoils only one window. */
const lostWindowsMax = 2

export class CatchUp {
  private window = { pieces: 0, readMs: 0, coveredMs: 0 }
  private lostWindows = 0

  get isHopeless(): boolean {
    return this.lostWindows >= lostWindowsMax
  }

  /** The writer has read the commits of `coveredMs` of the database's time, and has needed `readMs` for that. */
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
