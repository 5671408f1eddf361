/** Where a method of the adapter runs: in a snapshot or transaction of its own, or in the transaction that better-auth has begun. */
import type { Database, DatabaseTransaction, TableReader } from "@reefkv/database/internal/api"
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
  /** A unique index refuses duplicates only after it is filled, so writes wait for that. */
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
      return db.transaction(body, { isolation: "serializable" }).catch(asViolation)
    }
  }
}

/** A method reads and then writes. Methods run one at a time, or two concurrent increments in one transaction would lose one. */
export const accessInTransaction = (tx: DatabaseTransaction): Access => {
  let last: Promise<unknown> = Promise.resolve()
  const serialized = <A>(body: (tx: DatabaseTransaction) => Promise<A>): Promise<A> => {
    const result = last.then(() => body(tx)).catch(asViolation)
    last = Promise.allSettled([result])
    return result
  }
  return { read: serialized, write: serialized }
}
