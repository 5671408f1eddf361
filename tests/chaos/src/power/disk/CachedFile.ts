/** The bytes of one file: those that reads see, those that are durable, and the changes between the two. */
import type { Rng } from "@reefkv/sim"

/** Which unsynced changes of a file survive. With `sizes`, the file has its new size without its new bytes. */
export type KeptBytes = "none" | "sizes" | "whole-files" | "sectors" | "all"

const pageBytes = 4096
const endOfPage = (at: number): number => Math.ceil(at / pageBytes) * pageBytes

class Bytes {
  private buffer: Buffer
  size: number

  constructor(content: Buffer) {
    this.buffer = Buffer.from(content)
    this.size = content.length
  }

  get content(): Buffer {
    return this.buffer.subarray(0, this.size)
  }

  resize(size: number): void {
    if (size > this.buffer.length) this.buffer = Buffer.concat([this.buffer], Math.max(size, 2 * this.buffer.length))
    if (size < this.size) this.buffer.fill(0, size, this.size)
    this.size = size
  }

  write(at: number, data: Buffer): void {
    this.resize(Math.max(this.size, at + data.length))
    this.buffer.set(data, at)
  }
}

/** Without `data` it is a truncation. `size` is the file's size afterwards. */
interface Change {
  readonly time: number
  readonly size: number
  readonly at: number
  readonly data?: Buffer
}

export class CachedFile {
  private readonly cached: Bytes
  private readonly durable: Bytes
  private pending: Array<Change> = []
  private hasFailed = false
  /** By descriptor. One that appends has no offset. */
  private readonly offsets = new Map<number, number>()

  constructor(content: Buffer = Buffer.alloc(0)) {
    this.cached = new Bytes(content)
    this.durable = new Bytes(content)
  }

  get content(): Buffer {
    return this.cached.content
  }

  open(time: number, fd: number, flags: string): void {
    if (flags.includes("O_TRUNC")) this.truncate(time, 0)
    if (flags.includes("O_APPEND")) this.offsets.delete(fd)
    else this.offsets.set(fd, 0)
  }

  write(time: number, fd: number, data: Buffer, position: number | undefined): void {
    const at = position ?? this.offsets.get(fd) ?? this.cached.size
    const end = at + data.length
    if (position === undefined && this.offsets.has(fd)) this.offsets.set(fd, end)
    this.cached.write(at, data)
    // Whole pages are dirty again, with the bytes that a failed sync has left in them.
    const start = at - (at % pageBytes)
    const dirty = this.hasFailed
      ? { at: start, data: Buffer.from(this.content.subarray(start, endOfPage(end))) }
      : { at, data }
    this.pending.push({ time, size: this.cached.size, ...dirty })
  }

  truncate(time: number, size: number): void {
    this.cached.resize(size)
    this.pending.push({ time, at: size, size })
  }

  /** As in Linux, a failed sync marks its pages as clean: reads see them, and no later sync writes them. */
  sync(startTime: number, result: "synced" | "sync-failed"): void {
    this.hasFailed ||= result === "sync-failed"
    for (const { at, data, size } of this.pending.filter(({ time }) => time < startTime)) {
      this.durable.resize(size)
      if (data !== undefined && result === "synced") this.durable.write(at, data)
    }
    this.pending = this.pending.filter(({ time }) => time >= startTime)
  }

  afterLoss(kept: KeptBytes, rng: Rng): Buffer {
    const { length } = this.pending
    if (kept === "all") return this.content
    if (kept === "none" || length === 0 || (kept === "whole-files" && rng.chance(0.5))) return this.durable.content
    const left = new Bytes(this.durable.content)
    const keptSizes = kept === "sectors" && rng.chance(0.5) ? rng.below(length + 1) : length
    const sectorBytes = rng.pick([512, pageBytes])
    const changesAt = kept === "sectors" ? this.drawOrder(rng) : () => length
    /** For each sector, how many of the changes have reached it. */
    const reached = new Map<number, number>()
    let limit = Number.POSITIVE_INFINITY
    for (const [i, { at, data, size }] of this.pending.entries()) {
      if (i < keptSizes) left.resize(size)
      // What follows a lost truncation was written to other blocks.
      else if (data === undefined) limit = Math.min(limit, endOfPage(size))
      if (data === undefined || kept === "sizes") continue
      const end = Math.min(at + data.length, left.size, limit)
      for (let sector = at - (at % sectorBytes); sector < end; sector += sectorBytes) {
        const changes = reached.get(sector) ?? changesAt(sector)
        reached.set(sector, changes)
        const [from, to] = [Math.max(at, sector), Math.min(end, sector + sectorBytes)]
        if (i < changes && from < to) left.write(from, data.subarray(from - at, to - at))
      }
    }
    return left.content
  }

  /**
   * Draws the order in which the device has written. Returns a function that tells how many changes have reached the
   * sector at an offset. Independent sectors would rarely leave several neighbours all stale, such as the two copies of
   * a head. So the device may also have written only the sectors on one side of some byte.
   */
  private drawOrder(rng: Rng): (sector: number) => number {
    const { length } = this.pending
    const order = rng.pick(["any", "any", "ascending", "descending"])
    if (order === "any") {
      const staleShare = rng.pick([1, 0.5, 0.1])
      return () => (rng.chance(staleShare) ? rng.below(length + 1) : length)
    }
    const { at, data } = rng.pick(this.pending)
    const border = at + rng.below((data?.length ?? 0) + 1)
    return (sector) => (sector < border === (order === "ascending") ? length : 0)
  }
}
