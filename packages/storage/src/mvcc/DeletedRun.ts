/** The deleted keys that a scan has passed since the last key that exists, and the span that they make (DeletedSpans.ts). */
import { compareBytes } from "@reefkv/wire"
import { afterVersions, type ScanSpans } from "./DeletedSpans.ts"

/** Fewer deleted keys are read faster than a jump over them, unless they extend a span. */
export const spanKeysMin = 16
/** A long run is added in parts, in case the scan does not end, or too much is written meanwhile. */
const spanKeysMax = 2_048

export class DeletedRun {
  private readonly spans: ScanSpans
  private readonly reverse: boolean
  /** The end of the span that the run continues. */
  private from: Uint8Array | undefined
  /** In stored form, in the order of the scan. */
  private first: Uint8Array | undefined
  private last: Uint8Array | undefined
  private keys = 0
  private ts = 0n

  constructor(spans: ScanSpans, reverse: boolean) {
    this.spans = spans
    this.reverse = reverse
  }

  /** `ts`: of its delete. */
  onDeleted(stored: Uint8Array, ts: bigint): void {
    this.first ??= stored
    this.last = stored
    if (ts > this.ts) this.ts = ts
    if (++this.keys === spanKeysMin) this.spans.expect()
    if (this.keys < spanKeysMax) return
    const bound = this.reverse ? stored : afterVersions(stored)
    this.onSpan(bound, bound)
  }

  /** The scan has reached a span at its bound `near`, and goes on at `far`. */
  onSpan(near: Uint8Array, far: Uint8Array): void {
    if (this.from !== undefined || this.first !== undefined) this.add(near)
    this.from = far
  }

  /** The next key exists, or the scan is over. */
  end(): void {
    const { from, keys, last } = this
    if (last !== undefined && (from !== undefined || keys >= spanKeysMin))
      this.add(this.reverse ? last : afterVersions(last))
    else this.clear()
  }

  private add(to: Uint8Array): void {
    const { first, reverse, ts } = this
    const from = this.from ?? (reverse ? afterVersions(first!) : first!)
    const [start, end] = reverse ? [to, from] : [from, to]
    // Copies, because keys are views of what the engine has read.
    if (compareBytes(start, end) < 0) this.spans.add({ start: new Uint8Array(start), end: new Uint8Array(end), ts })
    this.clear()
  }

  private clear(): void {
    this.from = undefined
    this.first = undefined
    this.last = undefined
    this.keys = 0
    this.ts = 0n
  }
}
