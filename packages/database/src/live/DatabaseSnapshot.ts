/** What `db.snapshot` returns, and what the function of a live query gets. */

import type { TableReader } from "../collections/contract/Table.ts"
import type { AnyCollection, Collection, RowKeyOf, RowOf } from "../collections/definitions/Collection.ts"
import type { IndexFields } from "../collections/definitions/indexEntries.ts"
import type { CounterList, CounterListOptions } from "../collections/lists/counterList.ts"
import type { KeyPart } from "../format/key.ts"

type Key = ReadonlyArray<KeyPart>

/** A read-only view of the data as of one moment. Later writes do not change what it reads. */
export interface DatabaseSnapshot {
  in<K extends Key, I, O, F extends IndexFields, U extends F = F>(
    collection: Collection<K, I, O, F, U>
  ): TableReader<K, O, F, U>
  in<C extends AnyCollection>(oneOfSeveral: C): TableReader<RowKeyOf<C>, RowOf<C>, never>
  total(key: Key | KeyPart): Promise<bigint>
  expiresIn(key: Key | KeyPart): Promise<number | undefined>
  counters(options?: CounterListOptions): CounterList
  /**
   * Returns the timestamp of the snapshot. Any process can pass it to `snapshot({ timestamp })` to read the same data.
   */
  timestamp(): Promise<bigint>
}
