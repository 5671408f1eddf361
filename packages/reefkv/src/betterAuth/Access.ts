/**
 * Decides where a method of the adapter runs: in its own snapshot or transaction, or in the transaction that
 * better-auth has begun.
 */
import { type Database, type DatabaseTransaction, outsideOf, type TableReader } from "@reefkv/database"
import type { Id, Model, Models, Row } from "./Model.ts"
import { asViolation } from "./violations.ts"

export interface Reader {
  in(rows: Model["rows"]): TableReader<[Id], Row, string>
}

export interface Access {
  read<A>(body: (reader: Reader) => Promise<A>): Promise<A>
  write<A>(body: (tx: DatabaseTransaction) => Promise<A>): Promise<A>
}

export const accessToDatabase = (db: Database, models: () => Models): Access => {
  let filling: Promise<unknown> | undefined
  /**
   * Waits until all indexes are filled. Writes need that, because a unique index refuses duplicates only once it is
   * filled.
   */
  const indexed = (): Promise<unknown> => {
    filling ??= Promise.all([...models().values()].map(({ rows }) => db.indexed(rows))).catch((error: unknown) => {
      filling = undefined
      throw error
    })
    return filling
  }
  return {
    read: (body) => body(db.snapshot()),
    write: async (body) => {
      await indexed()
      // The program's hooks run inside this transaction, and have no `tx` to write through.
      const withHooks = (tx: DatabaseTransaction) => outsideOf(db, () => body(tx))
      return outsideOf(db, () => db.transaction(withHooks, { isolation: "serializable" })).catch(asViolation)
    }
  }
}

/**
 * Runs the methods in `tx`, one at a time. A method reads and then writes, so two concurrent increments in one
 * transaction would otherwise lose an update.
 */
export const accessInTransaction = (tx: DatabaseTransaction): Access => {
  let last: Promise<unknown> = Promise.resolve()
  const serialized = <A>(body: (tx: DatabaseTransaction) => Promise<A>): Promise<A> => {
    const result = last.then(() => body(tx)).catch(asViolation)
    last = Promise.allSettled([result])
    return result
  }
  return { read: serialized, write: serialized }
}
