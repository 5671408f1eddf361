/**
 * The faults on the connections from one member of the cluster to another. Each connection reads them for every piece
 * of data that it passes on, so a change applies to open and to new connections.
 */
import type { Rng } from "@reefkv/sim"

/** `there` is from the caller to the called process, `back` is the other direction. */
export type Direction = "there" | "back"

/**
 * How bytes are corrupted. `flip` changes up to four adjacent bytes anywhere; it is for links whose messages have a
 * checksum. `frame` overwrites the header of an HTTP/2 frame with a length that every receiver rejects. It is for the
 * other links: the protocols of TiKV and PD have no checksum, so the receiver would accept a changed byte inside a
 * message.
 */
export type Corruption = "flip" | "frame"

/** The part of a connection that its link uses. */
export interface LinkedConnection {
  destroy(): void
  /** Called when faults end: pass on the data that was held back. */
  onHealed(): void
}

/** The most connections of one link; a new one above it closes the oldest. */
const connectionsMax = 64

export class Link {
  readonly from: string
  readonly to: string
  readonly rng: Rng
  delayMs = 0
  /**
   * Each piece of data is delayed by a random time up to this, in addition to `delayMs`. Their order does not change.
   */
  jitterMs = 0
  bytesPerSecond = Number.POSITIVE_INFINITY
  /**
   * While true, data in this direction is held back and passed on later, as TCP would resend it. No error is reported.
   */
  readonly held: Record<Direction, boolean> = { there: false, back: false }
  /** New connections are closed at once. */
  refused = false
  /** Corrupts the next piece of data in this direction, once. */
  corruption: { readonly kind: Corruption; readonly direction: Direction } | undefined
  /** The number of corrupted pieces of data. */
  corrupted = 0
  /** The bytes that the link has accepted, in both directions. */
  bytes = 0
  readonly connections = new Set<LinkedConnection>()

  constructor(from: string, to: string, rng: Rng) {
    this.from = from
    this.to = to
    this.rng = rng
  }

  get name(): string {
    return `${this.from}→${this.to}`
  }

  add(connection: LinkedConnection): void {
    this.connections.add(connection)
    if (this.connections.size <= connectionsMax) return
    const [oldest] = this.connections
    oldest?.destroy()
  }

  hold(direction: Direction): void {
    this.held[direction] = true
  }

  /** Resets all open connections. */
  reset(): void {
    for (const connection of [...this.connections]) connection.destroy()
  }

  /** Ends all faults. Data that was held back is passed on now. */
  heal(): void {
    this.delayMs = 0
    this.jitterMs = 0
    this.bytesPerSecond = Number.POSITIVE_INFINITY
    this.refused = false
    this.corruption = undefined
    this.held.there = false
    this.held.back = false
    for (const connection of this.connections) connection.onHealed()
  }
}
