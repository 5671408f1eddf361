/**
 * The raw keys of an import whose write was sent twice. The first request can still arrive, and would then undo a later
 * line of the same key. A store cannot recognize such a request, so the import can only say so.
 */
import { hex, type Item, keyText } from "@reefkv/wire"

/** Beyond this number, the import cannot name a repeated key, and warns in general. */
export const resentKeysMax = 100_000

const risk = "was sent twice because its answer was lost, and the first request could still restore the earlier value"

export class ResentKeys {
  private readonly keys = new Set<string>()
  private isFull = false
  private repeats = 0
  private firstRepeated: Uint8Array | undefined

  /** Call this after each write. `wasResent` is true if a request of the write may still arrive. */
  onWritten(items: ReadonlyArray<Item>, wasResent: boolean): void {
    if (this.keys.size === 0 && !wasResent) return
    for (const { key } of items) {
      const name = hex(key)
      if (this.keys.has(name)) {
        this.repeats++
        this.firstRepeated ??= key
      } else if (wasResent && this.keys.size < resentKeysMax) this.keys.add(name)
      else if (wasResent) this.isFull = true
    }
  }

  get warning(): string | undefined {
    if (this.firstRepeated === undefined) {
      return this.isFull ? `check any key that the file repeats: its earlier line may be one that ${risk}` : undefined
    }
    const others = this.repeats > 1 || this.isFull ? ". The same can happen to other keys that the file repeats" : ""
    return `check the key ${keyText(this.firstRepeated)}, which the file repeats: an earlier line ${risk}${others}`
  }
}
