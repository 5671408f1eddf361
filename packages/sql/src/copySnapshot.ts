/**
 * Copies one snapshot into SQLite, for `ctl sql`. The copy needs no change feed, and stays usable after its database is
 * closed.
 */
import { hold } from "@reefkv/client"
import type { Database } from "@reefkv/database"
import { errorIn, held } from "@reefkv/database"
import { Binder } from "./Binder.ts"
import { buildSearch, buildTable } from "./buildTable.ts"
import { Calls } from "./Calls.ts"
import { findHost } from "./host.ts"
import { layoutsOf } from "./layout.ts"
import { SqlThread } from "./SqlThread.ts"
import type { SqlCallOptions, SqlCollection, SqlResult, SqlStatement, SqlTable } from "./types.ts"

export interface CopyOptions {
  /** Called after each page, with the number of rows of this collection so far. */
  readonly onProgress?: ((collection: string, rows: number) => void) | undefined
  readonly signal?: AbortSignal | undefined
  /**
   * Builds an ordinary SQLite file at this path, which must be absent or empty. The file is complete but not synced
   * when the copy is returned. After a failure it is closed, and the caller deletes it.
   */
  readonly file?: string | undefined
}

export interface SnapshotCopy {
  readonly timestamp: bigint
  /** Runs statements on the copy. There is no timeout unless `options` sets one. */
  select(statements: ReadonlyArray<SqlStatement>, options?: SqlCallOptions): Promise<Array<SqlResult>>
  /** Closes the copy, without waiting for a running statement. */
  close(): Promise<void>
}

export const copySnapshot = async (
  db: Database,
  tables: ReadonlyArray<SqlCollection | SqlTable>,
  options: CopyOptions = {}
): Promise<SnapshotCopy> => {
  const { file: path, onProgress, signal } = options
  const host = findHost(db)
  const all = layoutsOf(tables)
  const { clock } = host.background
  const calls = new Calls(clock)
  const layouts = all.map(({ layout }) => layout)
  const binder = new Binder(layouts)
  const thread = new SqlThread({ layouts, followsChanges: false, path }, { clock, onBlocked: calls.failAll })

  const build = async (): Promise<bigint> => {
    const snapshot = host.store.snapshot()
    const timestamp = await snapshot.timestamp()
    await held(snapshot, async () => {
      await thread.write("open")
      for (const table of all) {
        await buildTable(host, table, snapshot, thread.write, onProgress)
        await buildSearch(table, thread.write)
      }
    })
    return timestamp
  }
  const select: SnapshotCopy["select"] = async (statements, callOptions) => {
    if (thread.blocked !== undefined) throw thread.blocked
    const bound = binder.bind(statements, "batch").map(({ statement }) => statement())
    return calls.run((call) => thread.select(bound, call), callOptions)
  }
  const close = (): Promise<void> => hold(thread.close(errorIn("sql", "the copy is closed", "closed")))

  try {
    return { timestamp: await calls.run(build, { signal }), select, close }
  } catch (error) {
    await close()
    throw error
  }
}
