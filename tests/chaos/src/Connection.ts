/**
 * One proxied connection: two sockets and a pipe in each direction. A pipe is a queue of pieces of data, each with the
 * time at which it is passed on. As in TCP, bytes keep their order, and data that was sent before the sender closed the
 * connection still arrives.
 */
import type { Socket } from "node:net"
import { FrameHeads, spoiledHead } from "./frameHeads.ts"
import type { Direction, Link } from "./Link.ts"

/** The most bytes that wait in one pipe; above it the proxy stops reading from the sender. */
const waitingBytesMax = 1 << 20
/** A connection with corrupted bytes is reset after this time, in case the receiver did not notice them. */
const spoiledLifeMs = 2_000

interface Piece {
  /** Undefined: end of the stream. */
  readonly data: Buffer | undefined
  readonly dueMs: number
}

class Pipe {
  private readonly link: Link
  private readonly direction: Direction
  private readonly source: Socket
  private readonly target: Socket
  private readonly onSpoiled: () => void
  private readonly heads: FrameHeads
  private queue: Array<Piece> = []
  private waitingBytes = 0
  private lastDueMs = 0
  private timer: Timer | undefined
  private hasRoom = true
  private over = false

  constructor(link: Link, direction: Direction, source: Socket, target: Socket, onSpoiled: () => void) {
    this.link = link
    this.direction = direction
    this.source = source
    this.target = target
    this.onSpoiled = onSpoiled
    this.heads = new FrameHeads(direction === "there")
    source.on("data", (data: Buffer) => this.onData(data))
    source.on("end", () => this.put(undefined))
    source.on("close", () => this.onSourceClosed())
    target.on("drain", () => {
      this.hasRoom = true
      this.pump()
    })
  }

  pump(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    let sent = 0
    for (; sent < this.queue.length && this.hasRoom && !this.over && !this.link.held[this.direction]; sent++) {
      const { data, dueMs } = this.queue[sent]!
      const inMs = dueMs - performance.now()
      if (inMs > 0) {
        this.timer = setTimeout(() => this.pump(), inMs)
        break
      }
      if (data === undefined) this.end()
      else {
        this.waitingBytes -= data.length
        this.hasRoom = this.target.write(data)
      }
    }
    if (sent > 0) this.queue = this.queue.slice(sent)
    if (this.source.isPaused() && this.waitingBytes <= waitingBytesMax) this.source.resume()
  }

  stop(): void {
    this.over = true
    clearTimeout(this.timer)
    this.queue = []
  }

  private end(): void {
    this.over = true
    this.target.end(() => this.closeTarget())
  }

  /** A socket that is closed cannot receive any more, so close the other side as well, after the data sent before. */
  private onSourceClosed(): void {
    if (!this.over) this.put(undefined)
    else if (this.target.writableFinished) this.closeTarget()
  }
  private closeTarget(): void {
    if (this.source.destroyed) this.target.destroy()
  }

  private onData(data: Buffer): void {
    const { link, direction } = this
    link.bytes += data.length
    const at = this.heads.firstIn(data)
    const { corruption } = link
    if (corruption?.direction === direction && (corruption.kind === "flip" || at !== undefined)) {
      if (corruption.kind === "flip") flip(data, link)
      else spoiledHead.copy(data, at)
      link.corruption = undefined
      link.corrupted++
      this.onSpoiled()
    }
    this.put(data)
  }

  private put(data: Buffer | undefined): void {
    if (this.over) return
    const { link } = this
    const nowMs = performance.now()
    const delayMs = link.delayMs + (link.jitterMs > 0 ? link.rng.below(link.jitterMs) : 0)
    const transferMs = data === undefined ? 0 : (data.length / link.bytesPerSecond) * 1_000
    this.lastDueMs = Math.max(nowMs + delayMs, this.lastDueMs) + transferMs
    this.queue.push({ data, dueMs: this.lastDueMs })
    this.waitingBytes += data?.length ?? 0
    if (this.waitingBytes > waitingBytesMax) this.source.pause()
    this.pump()
  }
}

const flip = (data: Buffer, { rng }: Link): void => {
  const from = rng.below(data.length)
  const until = Math.min(data.length, from + rng.between(1, 4))
  for (let i = from; i < until; i++) data[i] = data[i]! ^ rng.between(1, 255)
}

export class Connection {
  private readonly link: Link
  private readonly sockets: ReadonlyArray<Socket>
  private readonly pipes: ReadonlyArray<Pipe>
  private spoiledTimer: Timer | undefined

  constructor(link: Link, caller: Socket, called: Socket) {
    this.link = link
    this.sockets = [caller, called]
    const onSpoiled = (): void => {
      this.spoiledTimer ??= setTimeout(() => this.destroy(), spoiledLifeMs)
    }
    this.pipes = [new Pipe(link, "there", caller, called, onSpoiled), new Pipe(link, "back", called, caller, onSpoiled)]
    for (const socket of this.sockets) {
      socket.on("error", () => {})
      socket.on("close", () => this.onClosed())
    }
    // The target refused the connection: close the caller's side at once, unless data to the caller is held back.
    called.on("error", () => {
      if (!link.held.back) this.destroy()
    })
    link.add(this)
  }

  destroy(): void {
    clearTimeout(this.spoiledTimer)
    for (const pipe of this.pipes) pipe.stop()
    for (const socket of this.sockets) socket.destroy()
    this.link.connections.delete(this)
  }

  onHealed(): void {
    for (const pipe of this.pipes) pipe.pump()
  }

  private onClosed(): void {
    if (this.sockets.every(({ destroyed }) => destroyed)) this.destroy()
  }
}
