/**
 * What a write buffer had at earlier versions, as long as views of them are open. It keeps at most one value of a key
 * for each view that was opened, so a write costs the same however many views there are.
 */
import { firstNotBelow } from "@reefkv/wire/internal"
import { SortedIds } from "./SortedIds.ts"

export interface Known {
  readonly key: Uint8Array
  readonly value?: Uint8Array | undefined
}

interface Replaced {
  /** The last version that had it. */
  readonly until: number
  /** Undefined if the key was not in the buffer. */
  readonly known: Known | undefined
}

export class BufferHistory {
  views = 0
  newestView = 0
  /** The ids that had a value in the buffer, and have been changed since. */
  readonly overwritten = new SortedIds()
  private readonly replaced = new Map<string, Array<Replaced>>()

  /** Call it before the id is changed. */
  keep(id: string, known: Known | undefined, version: number): void {
    const earlier = this.replaced.get(id)
    if ((earlier?.at(-1)?.until ?? -1) >= this.newestView) return
    if (earlier === undefined) this.replaced.set(id, [{ until: version, known }])
    else earlier.push({ until: version, known })
    if (known?.value !== undefined) this.overwritten.add(id)
  }

  /** Returns undefined if the id has not changed since this version. */
  at(id: string, version: number): Replaced | undefined {
    const all = this.replaced.get(id)
    return all?.[firstNotBelow(all.length, (at) => (all[at] as Replaced).until < version)]
  }
}
