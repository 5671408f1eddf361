/**
 * Keeps the earlier values of a write buffer's keys while views of earlier buffer versions are open. At most one value
 * of a key is kept for each view that was opened, so a write costs the same however many views there are.
 */
import { firstNotBelow } from "@reefkv/wire"
import { SortedIds } from "./SortedIds.ts"

export interface Known {
  readonly key: Uint8Array
  readonly value?: Uint8Array | undefined
}

interface Replaced {
  /** The last version of the buffer that contained this value. */
  readonly until: number
  /** The replaced entry, or undefined if the key was not in the buffer. */
  readonly known: Known | undefined
}

export class BufferHistory {
  views = 0
  newestView = 0
  /** The ids that had a value in the buffer, and have been changed since. */
  readonly overwritten = new SortedIds()
  private readonly replaced = new Map<string, Array<Replaced>>()

  /**
   * Saves the current entry of a key if an open view may need it. Call this before the key is changed in the buffer.
   */
  keep(id: string, known: Known | undefined, version: number): void {
    const earlier = this.replaced.get(id)
    if ((earlier?.at(-1)?.until ?? -1) >= this.newestView) return
    if (earlier === undefined) this.replaced.set(id, [{ until: version, known }])
    else earlier.push({ until: version, known })
    if (known?.value !== undefined) this.overwritten.add(id)
  }

  /** Returns the entry that the key had at `version`, or undefined if the key has not changed since then. */
  at(id: string, version: number): Replaced | undefined {
    const all = this.replaced.get(id)
    return all?.[firstNotBelow(all.length, (at) => (all[at] as Replaced).until < version)]
  }
}
