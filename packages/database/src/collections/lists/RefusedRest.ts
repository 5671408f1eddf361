/**
 * Collects the remaining keys of a list's `delete` after one page has violated a reference from the collection to
 * itself. These keys, starting with that page, are then deleted in a single transaction.
 */
import type { CollectionError } from "../../errors/errors.ts"
import type { Listed } from "../queries/Query.ts"
import { restTooLarge } from "../references/selfRefusals.ts"
import { manyRowsMax } from "../rows/writeMany.ts"
import { manyBytesMax } from "../writes/encodeRows.ts"

export class RefusedRest {
  readonly keys: Array<Uint8Array> = []
  readonly refusal: CollectionError
  private bytes = 0

  constructor(refusal: CollectionError) {
    this.refusal = refusal
  }

  /** Adds the keys of the rows. Throws `refusal` if the keys exceed the limits of a transaction. */
  add(rows: ReadonlyArray<Listed>): void {
    for (const { key } of rows) {
      // Copy the key, because it can be a view that keeps its whole page in memory.
      this.keys.push(new Uint8Array(key))
      this.bytes += key.length
    }
    if (this.keys.length > manyRowsMax || this.bytes > manyBytesMax) throw restTooLarge(this.refusal)
  }
}
