import type { KvSnapshot } from "@reefkv/client"
import { type Host, rowsOf, scanRows, tuplesWith } from "@reefkv/database"
import { pageOf } from "./cells.ts"
import { forgetContents } from "./contents.ts"
import type { Table } from "./layout.ts"
import type { Write } from "./SqlThread.ts"
import { nextTurn } from "./turns.ts"

/** Gives a table exactly the rows of a snapshot, and returns its next expiry. It stops as soon as `write` fails. */
export const buildTable = async (
  host: Host,
  table: Table,
  snapshot: KvSnapshot,
  write: Write,
  onProgress?: (collection: string, rows: number) => void
): Promise<number> => {
  const { name } = table.layout
  await host.shapes.check(table.definition)
  await write("create", name)
  forgetContents(table.layout)
  let count = 0
  // The thread loads one page while this thread reads the next.
  let loading: Promise<void> | undefined
  for await (const rows of scanRows(snapshot, tuplesWith(rowsOf(name)), undefined)) {
    await nextTurn(host)
    const page = await pageOf(host, table, rows)
    await loading
    loading = write("load", name, page)
    // Mark the promise as handled, because it may reject before it is awaited.
    void Promise.allSettled([loading])
    count += rows.length
    onProgress?.(name, count)
    await nextTurn(host)
  }
  await loading
  return write("finish", name)
}

/** Completes the search index of a built table. Each step goes to the end of the thread's queue, so queries go between. */
export const buildSearch = async ({ layout }: Table, write: Write): Promise<void> => {
  for (let isComplete = layout.search.length === 0; !isComplete;) isComplete = await write("extendSearch", layout.name)
}
