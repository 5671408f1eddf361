/**
 * `reefkv/better-auth`: a database as the storage of better-auth. It reads and writes through the public API alone.
 *
 * better-auth's factory maps names, fills in defaults and converts ids. It then calls the methods of `betterAuth/methods.ts`.
 */
import { checkSurplus } from "@reefkv/client"
import type { Database } from "@reefkv/database"
import { errorIn } from "@reefkv/database"
import type { BetterAuthOptions } from "better-auth"
import { type AdapterFactoryConfig, createAdapterFactory, type DBAdapter } from "better-auth/adapters"
import { accessInTransaction, accessToDatabase } from "./betterAuth/Access.ts"
import { type Models, modelsOf } from "./betterAuth/Model.ts"
import { methodsOf } from "./betterAuth/methods.ts"

const config: AdapterFactoryConfig = {
  adapterId: "reefkv",
  adapterName: "ReefKV",
  supportsArrays: true,
  supportsJSON: true
}

/**
 * Creates the database adapter for better-auth 1.7: `betterAuth({ database: reefkvAdapter(db) })`. Each model is a collection with
 * the model's name. The first write adds the indexes that are missing, so there is no migration to run. Your program must close the
 * database.
 */
export const reefkvAdapter = (db: Database, ...surplus: []): ((options: BetterAuthOptions) => DBAdapter) => {
  checkSurplus("reefkvAdapter", 1, surplus)
  if (typeof db?.transaction !== "function")
    throw errorIn("reefkvAdapter", "the argument must be a database, as `await open()` or `await connect()` returns it")

  return (options) => {
    let models: Models = new Map()
    const access = accessToDatabase(db, () => models)
    const transaction: AdapterFactoryConfig["transaction"] = (body) =>
      access.write((tx) => {
        const adapter = createAdapterFactory({
          config,
          adapter: ({ getFieldName }) => methodsOf(accessInTransaction(tx), models, getFieldName)
        })
        return body(adapter(options))
      })
    return createAdapterFactory({
      config: { ...config, transaction },
      adapter: ({ getFieldName, schema }) => {
        models = modelsOf(schema, options.advanced?.database?.generateId === "serial")
        return methodsOf(access, models, getFieldName)
      }
    })(options)
  }
}
