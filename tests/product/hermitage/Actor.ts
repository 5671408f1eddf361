/** A transaction that a test drives step by step. It has one attempt, so a conflict ends it. */
import type { Database, DatabaseTransaction } from "../../../packages/database/src/database/Database.ts"
import type { Cells } from "./cells.ts"

const givenUp = new Error("the test aborts the transaction")

export type Actor = Awaited<ReturnType<typeof beginActor>>

/** Returns when the transaction has its snapshot. Its steps run in the order of their calls, so a test need not await one that blocks. */
export const beginActor = async (db: Database, isolation, cells: Cells, beforeCommit: () => Promise<void>) => {
  const begun = Promise.withResolvers<DatabaseTransaction>()
  const decided = Promise.withResolvers<void>()
  const body = async (tx: DatabaseTransaction) => {
    await tx.timestamp()
    begun.resolve(tx)
    await decided.promise
  }
  const hasCommitted = db.transaction(body, { isolation, attempts: 1, timeoutMs: 60_000 }).then(
    () => true,
    (error) => {
      if (error === givenUp || error.reason === "conflict") return false
      throw error
    }
  )
  hasCommitted.catch(begun.reject)
  const tx = await begun.promise
  let last: Promise<unknown> = Promise.resolve()
  const step = <A>(run: () => Promise<A>): Promise<A> => {
    const result = last.then(run)
    last = result
    return result
  }
  return {
    read: (...ids: Array<number>) => step(() => cells.read(tx, ids)),
    /** A write can fail with a conflict at once. Then `commit` returns false. */
    write: (id: number, value: number) => step(() => cells.write(tx, id, value)).catch(() => {}),
    commit: async () => {
      await last.then(beforeCommit).then(decided.resolve, decided.reject)
      return hasCommitted
    },
    abort: () => {
      decided.reject(givenUp)
      return hasCommitted
    }
  }
}
