/**
 * The position of GC, or of the deletion of expired keys, in its pass over all keys (a "lap"). An embedded store keeps the position
 * on disk. So a short-lived program resumes where the previous one stopped, and does not scan the same keys at each start.
 */
import { EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { EMPTY } from "@reefkv/wire"
import { Effect } from "effect"

/**
 * How long the first pass after a restart is delayed for each live record that the last pass scanned. It is several
 * times the cost of scanning a record.
 */
const restMsPerRecord = 0.1
const restMsMax = 3_600_000
const restBytes = 8

export class Progress {
  /** The key at which the pass resumes. It is empty at the beginning of a pass. */
  position: Uint8Array = EMPTY
  /** After a restart, no pass begins before this time, in Unix milliseconds. */
  private restsUntilMs = 0
  private wasted = 0
  private readonly engine: EngineService | undefined
  private readonly key: Uint8Array
  private readonly nowSeconds: () => number

  /** Without an engine, nothing is saved. The record is `restsUntilMs` as a float of 8 bytes, followed by `position`. */
  constructor(name: string, engine: EngineService | undefined, nowSeconds: () => number) {
    this.engine = engine
    this.key = new TextEncoder().encode(`store/cleaning/${name}`)
    this.nowSeconds = nowSeconds
    const record = this.read()
    if (record === undefined || record.length < restBytes) return
    const untilMs = new DataView(record.buffer, record.byteOffset).getFloat64(0)
    this.restsUntilMs = untilMs <= nowSeconds() * 1_000 + restMsMax ? untilMs : 0
    this.position = record.slice(restBytes)
  }

  /** How long the first pass after a start must still wait. */
  get restMs(): number {
    return Math.max(0, this.restsUntilMs - (this.nowSeconds() + 1) * 1_000)
  }

  /** Saves the position. `wasted` counts the live records that were scanned since the last call. */
  reach(position: Uint8Array, wasted: number): Effect.Effect<void> {
    this.position = position
    this.wasted += wasted
    this.restsUntilMs = 0
    return this.save()
  }

  endLap(): Effect.Effect<void> {
    const restMs = Math.min(restMsMax, this.wasted * restMsPerRecord)
    // A small store is scanned at each start, so it needs no record.
    const isKnown = this.position.length === 0 && restMs < 1_000
    this.position = EMPTY
    this.wasted = 0
    if (isKnown) return Effect.void
    this.restsUntilMs = this.nowSeconds() * 1_000 + restMs
    return this.save()
  }

  private read(): Uint8Array | undefined {
    try {
      return this.engine?.latest.get("raft", this.key)
    } catch (error) {
      // The pass starts from the beginning, and overwrites the corrupt record.
      if (error instanceof EngineError && error.reason === "corrupt") return undefined
      throw error
    }
  }

  private save(): Effect.Effect<void> {
    if (this.engine === undefined) return Effect.void
    const record = new Uint8Array(restBytes + this.position.length)
    new DataView(record.buffer).setFloat64(0, this.restsUntilMs)
    record.set(this.position, restBytes)
    const batch = new WriteBatch()
    batch.put("raft", this.key, record)
    // Ignore a failure, which only means that some keys are scanned twice. The store's next write reports a failed
    // disk.
    return Effect.ignore(this.engine.write(batch, { sync: false }))
  }
}
