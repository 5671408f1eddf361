/**
 * What a client must be allowed to do for a request, for servers that give rights to their clients. Storage itself knows no
 * clients.
 */
import type { KeyRange } from "@reefkv/wire"

export interface Needs {
  /**
   * - `any`: every client that the server knows. Readers meet locks of transactions whose primary key is elsewhere, and
   *   have to ask for their state; see docs/decisions/0022-rights.md.
   * - `admin`: the request changes how data is stored, or shows keys that it does not name.
   */
  readonly right: "read" | "write" | "any" | "admin"
  /** In the form of the request, as `ranges`. */
  readonly keys?: ReadonlyArray<Uint8Array>
  /** An empty `end` is +∞. */
  readonly ranges?: ReadonlyArray<KeyRange>
  /** The request is about all transactional keys of the region that its context names. */
  readonly isWholeRegion?: boolean
  /**
   * With `any`: the request can leave a rollback record at this timestamp on `keys`. Transactions that start before such a record
   * cannot write the key, so a timestamp in the future needs the right to write.
   */
  readonly rollbackTs?: bigint
  /**
   * For a scan, or a request for a whole region, that can leave out keys: after this call the request passes over all
   * others, and over their locks.
   */
  readonly showOnly?: (isShown: (key: Uint8Array) => boolean) => void
  /** With `showOnly`: the right that the client needs for a key to see it. Default: `write`. */
  readonly shownRight?: "read" | "write"
  /** What a write also looks at, which needs the right to read. After `skip` the request runs without that. */
  readonly checked?: (Pick<Needs, "keys" | "ranges"> & { readonly skip: () => void }) | undefined
}

/** In a reverse request `startKey` is the upper bound, exclusive, and `endKey` the lower one. */
export const askedRange = (
  { endKey, startKey }: { readonly startKey: Uint8Array; readonly endKey: Uint8Array },
  reverse = false
): KeyRange => (reverse ? { start: endKey, end: startKey } : { start: startKey, end: endKey })
