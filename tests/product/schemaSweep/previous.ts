/** Runs the client and the collections of the previous release on a virtual store of today's code. */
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

export const previousIn = async ({ clock, store }: VirtualStore) => {
  const { library, makeDatabase } = await loadPrevious()
  const databases: Array<{ close(): Promise<void> }> = []
  const process = (leaseMs: number) => {
    const db = makeDatabase({ ...store, close: async () => {} }, { leaseMs, onEvent: () => {}, clock })
    databases.push(db)
    return db
  }
  return {
    library,
    process,
    [Symbol.asyncDispose]: async () => void (await Promise.all(databases.map((db) => db.close())))
  }
}
