/** What the write of a row knows of its collection and of its writer. */
import type { DefaultedField, Index } from "@reefkv/format/internal"
import type { AnyCollection } from "../definitions/Collection.ts"

/** How a read can give a field a value that is not stored. */
export interface FieldDefault extends Pick<DefaultedField, "constants" | "field" | "sources"> {
  /**
   * A `timed` default gives a time near the present, so it may change. A `conditional` field has a default in some rows, or behind
   * a transform. A `transformed` one has only a transform above it.
   */
  readonly kind: "constant" | "generated" | "timed" | "conditional" | "transformed"
}

/** What must be known of a collection to write its rows. */
export interface Target {
  readonly collection: string
  readonly keyTypes: ReadonlyArray<string>
  readonly indexes: ReadonlyArray<Index & { readonly isAddedTo: boolean; readonly isWhole: boolean }>
  readonly defaulted: ReadonlyArray<DefaultedField>
  /** Work without a definition, such as the deletion of expired rows, has none. */
  readonly writer?: { readonly definition: AnyCollection; readonly defaults: ReadonlyArray<FieldDefault> }
}
