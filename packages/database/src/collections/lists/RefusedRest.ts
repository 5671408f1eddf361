/** The keys that a list deletes in one transaction, from the page that a self reference has refused. */
import type { CollectionError } from "../../common/errors.ts"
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

  /** Throws the refusal if the keys exceed the limits of a transaction. */
  add(rows: ReadonlyArray<Listed>): void {
    for (const [key] of rows) {
      // A key can be a part of a buffer with its whole page.
      this.keys.push(new Uint8Array(key))
      this.bytes += key.length
    }
    if (this.keys.length > manyRowsMax || this.bytes > manyBytesMax) throw restTooLarge(this.refusal)
  }
}
