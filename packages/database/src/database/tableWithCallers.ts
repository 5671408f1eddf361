/**
 * Wraps the methods of a transaction's table so that their errors get the caller's stack frames, as `withCallers` does.
 * The methods are listed in an object literal, because each transaction creates its own tables, and V8 builds a literal
 * much faster than it replaces methods one by one.
 */

import { withCaller } from "../calls/callerStack.ts"
import type { Table } from "../collections/contract/Table.ts"
import { copySource } from "../collections/rows/ReadAccess.ts"
import { withCallers } from "./ObservedCalls.ts"

type Listing = "list" | "find" | "by" | "byAny" | "listBy"
type Call = Exclude<keyof Table<never, never, never, never>, Listing | symbol> | "load"

/** All methods of `Table`. With this type, the compiler reports a method that is missing from the literal below. */
type Methods = Record<Call, (...args: Array<never>) => Promise<unknown>> &
  Record<Listing, (...args: Array<never>) => object> & { readonly [copySource]?: unknown }

export const tableWithCallers = (table: Methods): Methods => {
  const observed: { -readonly [Name in keyof Methods]: Methods[Name] } = {
    get: (...args) => withCaller(table.get(...args), true),
    expiresIn: (...args) => withCaller(table.expiresIn(...args), true),
    getMany: (...args) => withCaller(table.getMany(...args), true),
    join: (...args) => withCaller(table.join(...args), true),
    list: (...args) => withCallers(table.list(...args), true),
    find: (...args) => withCallers(table.find(...args), true),
    count: (...args) => withCaller(table.count(...args), true),
    getBy: (...args) => withCaller(table.getBy(...args), true),
    by: (...args) => withCallers(table.by(...args), true),
    byAny: (...args) => withCallers(table.byAny(...args), true),
    listBy: (...args) => withCallers(table.listBy(...args), true),
    put: (...args) => withCaller(table.put(...args), true),
    insert: (...args) => withCaller(table.insert(...args), true),
    putMany: (...args) => withCaller(table.putMany(...args), true),
    insertMany: (...args) => withCaller(table.insertMany(...args), true),
    load: (...args) => withCaller(table.load(...args), true),
    update: (...args) => withCaller(table.update(...args), true),
    patch: (...args) => withCaller(table.patch(...args), true),
    upsert: (...args) => withCaller(table.upsert(...args), true),
    create: (...args) => withCaller(table.create(...args), true),
    createMany: (...args) => withCaller(table.createMany(...args), true),
    expire: (...args) => withCaller(table.expire(...args), true),
    delete: (...args) => withCaller(table.delete(...args), true),
    deleteMany: (...args) => withCaller(table.deleteMany(...args), true),
    clear: (...args) => withCaller(table.clear(...args), true),
    copyFrom: (...args) => withCaller(table.copyFrom(...args), true)
  }
  observed[copySource] = table[copySource]
  return observed
}
