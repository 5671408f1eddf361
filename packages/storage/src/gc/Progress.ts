/**
 * How far a kind of cleaning has come in its lap through all keys. An embedded store keeps it on disk, so that programs that run
 * only for a moment go on where the last one stopped, and do not search the same keys at each start.
 */
import { EngineError, type EngineService, WriteBatch } from "@reefkv/engine"
import { EMPTY } from "@reefkv/wire"
import { Effect } from "effect"

/** After a lap, a start waits this long for each record that was searched in vain: several times as long as that took. */
const restMsPerRecord = 0.1
const restMsMax = 3_600_000
const restBytes = 8

export class Progress {
  /** Where the lap goes on; empty at its beginning. */
  position: Uint8Array = EMPTY
  /** In Unix milliseconds. */
  private restsUntilMs = 0
  private wasted = 0
  private readonly engine: EngineService | undefined
  private readonly key: Uint8Array
  private readonly nowSeconds: () => number

  /** Without an engine nothing is kept. The record is the end of the rest as a float of 8 bytes, and the position. */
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

  /** How long the first lap after a start has to wait. */
  get restMs(): number {
    return Math.max(0, this.restsUntilMs - (this.nowSeconds() + 1) * 1_000)
  }

  /** `wasted`: records that were searched in vain since the last call. */
  reach(position: Uint8Array, wasted: number): Effect.Effect<void> {
    this.position = position
    this.wasted += wasted
    this.restsUntilMs = 0
    return this.save()
  }

  endLap(): Effect.Effect<void> {
    const restMs = Math.min(restMsMax, this.wasted * restMsPerRecord)
    // A small store is searched at each start, and that writes nothing.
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
      // The lap begins again, and writes the record anew.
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
    // Without the record some keys are searched twice. A failed disk is reported by the store's next write.
    return Effect.ignore(this.engine.write(batch, { sync: false }))
  }
}
