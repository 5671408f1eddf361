/**
 * Two operator processes add and drop indexes, and switch them between unique and non-unique. Meanwhile program
 * versions with different indexes write and search. When one operator is killed or paused in the middle of a change,
 * the other operator can take over with a different change.
 */
import { CollectionError, collection, type Database, unchecked } from "reefkv"
import type { Application } from "../Application.ts"
import { below, oneOf } from "../calls.ts"
import { duplicatesIn } from "./audit.ts"
import { Operators } from "./Operators.ts"
import { collectionName, type Field, type Program, type Value } from "./Program.ts"
import { Traffic } from "./Traffic.ts"

const fields: ReadonlyArray<Field> = ["email", "team", "tags[]"]

export const indexes: Application = {
  name: "indexes",
  what: "indexes are filled and dropped while programs write; no search misses a row, and no entry is left over",
  plan: (run) => {
    const { rng } = run
    const keys = rng.pick([6, 12, 30])
    const sharedEmails = rng.pick([0, 0.1, 0.3])
    const expiring = rng.pick([0, 0.3, 0.6])
    const leaseMs = rng.pick([1_000, 2_000, 5_000])
    const programWith = (unique: ReadonlyArray<Field>, index: ReadonlyArray<Field>): Program => ({
      definition: collection(collectionName, { key: [Number], value: unchecked<Value>(), unique, index }),
      keys,
      emailFor: (key) => (Math.random() < sharedEmails ? `shared${below(2)}@x.org` : `${key}.${below(2)}@x.org`),
      expiring
    })
    const bare = programWith([], [])
    const plain = programWith([], ["email", "team"])
    // A new address is refused while its unique index is dropped, or the rows have duplicates.
    const full = { ...programWith(["email"], ["team", "tags[]"]), mayBeLockedOut: () => true }
    const traffic = new Traffic(run)

    /**
     * Adds the program's indexes. If a unique index fails because of duplicates, deletes the duplicate rows as the
     * manual advises, and returns false.
     */
    const add = async (db: Database, program: Program): Promise<boolean> => {
      try {
        await db.indexed(program.definition)
        run.count("indexed")
        return true
      } catch (error) {
        if (!(error instanceof CollectionError) || error.reason !== "taken") throw error
      }
      run.count("indexRefused")
      await traffic.writer(db, bare).delete(duplicatesIn((await traffic.audit(db, bare)).rows))
      return false
    }
    const drop = async (db: Database, program: Program, field: Field): Promise<void> => {
      if (await db.dropIndex(program.definition, field)) run.count("dropIndex")
    }

    const change = (db: Database): Promise<unknown> =>
      oneOf<() => Promise<unknown>>([
        () => add(db, full),
        () => add(db, oneOf([plain, full])),
        () => drop(db, bare, oneOf(fields)),
        () => drop(db, oneOf([bare, plain]), "email")
      ])()
    const operators = new Operators(run, traffic, leaseMs)
    const work = (program: Program) => (db: Database) =>
      traffic.work(db, program, leaseMs / 2, () => operators.haveEnded)

    return {
      leaseMs,
      splitKeys: traffic.splitKeys,
      setup: (db) => traffic.seed(db, bare),
      processes: {
        ada: operators.add([change]),
        bob: operators.add([change]),
        bare: work(bare),
        plain: work(plain),
        full: work(full)
      },
      check: async (db) => {
        await traffic.audit(db, full)
        if (!(await add(db, full)) && !(await add(db, full))) run.fail("a unique index is refused without duplicates")
        const { rows, whole } = await traffic.audit(db, full)
        const missing = fields.find((field) => !whole.includes(field))
        if (missing !== undefined) run.fail(`db.indexed has returned, but the index of ${missing} is not filled`)
        if (duplicatesIn(rows).length > 0) run.fail(`db.indexed has accepted the duplicates [${duplicatesIn(rows)}]`)
      }
    }
  }
}
