/** Runs the collections of the previous release on a virtual store of today's code. */
import { join } from "node:path"
import { checkoutOf, previousRelease } from "../releases/checkout.ts"
import type { VirtualStore } from "../virtualStore.ts"

const load = async () => {
  const checkout = await checkoutOf(previousRelease.commit)
  const from = (path: string) => import(join(checkout, "packages", path))
  // Virtual time does not wait for an import.
  await (await from("database/src/database/loadChanges.ts")).loadChanges()
  const { makeDatabase } = await from("database/src/database/makeDatabase.ts")
  return { makeDatabase, library: await from("reefkv/src/index.ts") }
}
let loading: ReturnType<typeof load> | undefined

/** Must be awaited before a virtual store is opened. */
export const loadPrevious = () => (loading ??= load())

const declined = () => undefined

/** Adds the synchronous reads that the previous release tries first. They may always decline. */
const withOldReads = (reader) => {
  for (const name of ["frozenView", "unrecordedView", "recordedView"]) {
    const view = reader[name]?.bind(reader)
    if (view !== undefined) reader[name] = () => withOldReads(view())
  }
  return Object.assign(reader, { getNow: declined, viewNow: declined })
}

export const previousIn = async ({ clock, store }: VirtualStore) => {
  const { library, makeDatabase } = await loadPrevious()
  const databases: Array<{ close(): Promise<void> }> = []
  const process = (leaseMs: number) => {
    const own = {
      ...store,
      snapshot: (options) => withOldReads(store.snapshot(options)),
      transaction: (body, options) => store.transaction((txn) => body(withOldReads(txn)), options),
      close: async () => {}
    }
    const db = makeDatabase(own, { leaseMs, onEvent: () => {}, clock })
    databases.push(db)
    return db
  }
  return {
    library,
    process,
    [Symbol.asyncDispose]: async () => void (await Promise.all(databases.map((db) => db.close())))
  }
}
