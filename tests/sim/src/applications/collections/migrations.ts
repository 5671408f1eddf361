/**
 * Two versions of a program run at once. The newer one renames a unique field and adds another field. In some runs
 * it also drops a field. Operators upgrade and downgrade the collection meanwhile.
 */
import { collection, type Database } from "reefkv"
import { z } from "zod"
import type { Application } from "../Application.ts"
import { below, chance, sleep } from "../calls.ts"
import { duplicatesIn } from "./audit.ts"
import { Operators } from "./Operators.ts"
import { collectionName, defaultPlan, type Program, type Value } from "./Program.ts"
import { Traffic } from "./Traffic.ts"

const common = { write: z.number(), team: z.string(), tags: z.array(z.string()) }
const olderValue = z.strictObject({ ...common, mail: z.string(), fax: z.string().optional() })
const newerValue = z.strictObject({ ...common, email: z.string(), plan: z.string().default(defaultPlan) })

export const migrations: Application = {
  name: "migrations",
  what: "two versions of a program, with upgrade and downgrade; no field is lost, and a unique field stays unique",
  plan: (run) => {
    const { rng } = run
    const keys = rng.pick([5, 12])
    const expiring = rng.pick([0, 0, 0.3])
    const leaseMs = rng.pick([1_000, 2_000, 5_000])
    let hasUpgraded = false
    let lastEmail = "0@x.org"
    // Often reuse the last address, so that two processes compete for one address within one lease of the shape.
    const emailFor = (): string => {
      if (chance(0.6)) lastEmail = `${below(6 * keys)}@x.org`
      return lastEmail
    }
    const form = rng.pick(["rename", "rename and drop", "functions", "undeclared functions"] as const)
    const older: Program = {
      definition: collection(collectionName, { key: [Number], value: olderValue, unique: ["mail"], index: ["team"] }),
      keys,
      emailFor,
      expiring,
      mayBeLockedOut: () => hasUpgraded,
      older: form === "rename and drop" ? { fax: "555" } : {}
    }
    const functions = {
      up: ({ mail, ...rest }: Value) => ({ ...rest, email: mail }),
      down: ({ email, ...rest }: Value) => ({ ...rest, mail: email }),
      ...(rng.chance(0.7) && { keeps: ["team", "tags"] })
    }
    const rename = { rename: { mail: "email" } } as const
    const migrations = {
      rename: [rename],
      "rename and drop": [rename, { drop: ["fax"] }],
      functions: [{ ...functions, renames: rename.rename }],
      "undeclared functions": [functions]
    }[form]
    const newer: Program = {
      definition: collection(collectionName, {
        key: [Number],
        value: newerValue,
        unique: ["email"],
        index: ["team", "tags[]"],
        migrations
      }),
      keys,
      emailFor,
      expiring,
      // Without `renames`, this version writes only between the conversions of an upgrade and of a downgrade.
      mayBeLockedOut: () => form === "undeclared functions"
    }
    const traffic = new Traffic(run, ({ rows }) => {
      const [key] = duplicatesIn(rows)
      if (key !== undefined) run.fail(`row ${key} has the unique address of another row: ${JSON.stringify(rows)}`)
    })

    const upgrade = async (db: Database): Promise<void> => {
      hasUpgraded = true
      await db.upgrade(newer.definition)
      run.count("upgrade")
    }
    const downgrade = async (db: Database): Promise<void> => {
      await db.downgrade(newer.definition, { migrations: 0 })
      run.count("downgrade")
    }
    const operators = new Operators(run, traffic, leaseMs)
    const work = (program: Program) => (db: Database) =>
      traffic.work(db, program, leaseMs / 4, () => operators.haveEnded)
    // This process only counts rows. A count trusts its cached shape, and thus an index, for a whole lease. The process
    // never searches for rows, because a search would notice the new shape early.
    const counter = async (db: Database): Promise<void> => {
      while (!operators.haveEnded) {
        const [indexed, all] = await traffic.repeat(() => {
          const table = db.snapshot().in(newer.definition)
          return Promise.all([table.listBy("email").count(), table.list().count()])
        })
        if (indexed !== all) run.fail(`listBy("email") counts ${indexed} rows instead of ${all}`)
        run.count("countsChecked")
        await sleep(below(leaseMs / 2))
      }
    }

    return {
      leaseMs,
      splitKeys: traffic.splitKeys,
      setup: (db) => traffic.seed(db, older),
      processes: {
        ada: operators.add([upgrade, downgrade]),
        ...(rng.chance(0.5) && { bob: operators.add([downgrade, upgrade]) }),
        older: work(older),
        newer1: work(newer),
        newer2: work(newer),
        counter
      },
      check: async (db) => {
        await traffic.audit(db, newer)
        await downgrade(db)
        await traffic.audit(db, older)
        await traffic.audit(db, newer)
      }
    }
  }
}
