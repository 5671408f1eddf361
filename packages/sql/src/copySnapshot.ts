/** A copy of one snapshot, for `ctl sql`. It needs no change feed, and outlives its database. */
import { hold } from "@reefkv/client"
import type { Database } from "@reefkv/database/internal/api"
import { cellOf, layoutOf } from "./layout.ts"
import { openFile } from "./openFile.ts"
import type { SqlCallOptions, SqlCollection, SqlResult, SqlStatement, SqlTable } from "./types.ts"

export interface CopyOptions {
  /** Called after each page, with the number of rows of this collection so far. */
  readonly onProgress?: ((collection: string, rows: number) => void) | undefined
  readonly signal?: AbortSignal | undefined
  /**
   * Builds an ordinary SQLite file at this path, which must be absent or empty. The file is complete but not synced when
   * the copy is returned. After a failure it is closed, and the caller deletes it.
   */
  readonly file?: string | undefined
}

export interface SnapshotCopy {
  readonly timestamp: bigint
  /** Has no timeout unless `options` sets one. */
  select(statements: ReadonlyArray<SqlStatement>, options?: SqlCallOptions): Promise<Array<SqlResult>>
  /** Does not wait for a running statement. */
  close(): Promise<void>
}

export const copySnapshot = async (
  db: Database,
  tables: ReadonlyArray<SqlCollection | SqlTable>,
  options: CopyOptions = {}
): Promise<SnapshotCopy> => {
  const call = openFile(options.file)
  const snapshot = db.snapshot()
  for (const { definition, layout } of tables.map(layoutOf)) {
    await hold(call("create", layout))
    const rows = await snapshot.in(definition).list().toArray()
    options.signal?.throwIfAborted()
    const cells = rows.flatMap(([key, value]) => [
      Number.POSITIVE_INFINITY,
      ...[key].flat().map((part) => cellOf(part)),
      ...layout.fields.map(({ name, type }) => cellOf(layout.isWhole ? value : value?.[name], type))
    ])
    await hold(call("apply", layout, cells, 0))
    await hold(call("index", layout))
    options.onProgress?.(layout.name, rows.length)
  }
  return {
    timestamp: await snapshot.timestamp(),
    select: (statements) => hold(call("select", statements)),
    close: () => hold(call("close"))
  }
}
