/**
 * The last rows with unknown fields that the program has read. A spread such as `{ ...user, deletedAt }` carries no base, so only
 * these rows show that a field which a write strips was stored elsewhere. They decide whether to warn, and never what is stored.
 */
import { mapKey } from "@reefkv/wire"
import type { Base } from "../../schemas/bases.ts"

const rowsMax = 256
/** The encoded size of the rows. The last row stays even if it is larger. */
const bytesMax = 2 ** 20

interface Read {
  readonly key: string
  readonly base: Base
  readonly bytes: number
}

export class RecentReads {
  private readonly reads: Array<Read> = []
  private bytes = 0

  /** `key` is the stored key of the row. */
  add(key: Uint8Array, base: Base, bytes: number): void {
    const { reads } = this
    reads.push({ key: mapKey(key), base, bytes })
    this.bytes += bytes
    while (reads.length > rowsMax || (this.bytes > bytesMax && reads.length > 1))
      this.bytes -= reads.shift()?.bytes ?? 0
  }

  /** The newest first. `except` is the stored key of a row to leave out. */
  bases(except?: Uint8Array): Array<Base> {
    const skipped = except && mapKey(except)
    return this.reads.flatMap(({ base, key }) => (key === skipped ? [] : [base])).reverse()
  }
}
