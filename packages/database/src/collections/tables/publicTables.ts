/** Wraps the methods of a table for a program. See calls/publicCalls.ts. */
import { type CallScope, wrapperOfClass } from "../../calls/publicCalls.ts"
import { type CopySource, copySource } from "../rows/ReadAccess.ts"
import { TableCalls } from "./TableCalls.ts"
import { TableReads } from "./TableReads.ts"

/** These methods take the parts of a key as separate arguments. `keyIn` checks them. */
const takeKeyParts = ["delete", "expiresIn", "get"]

export const writingMethods = Object.getOwnPropertyNames(TableCalls.prototype).filter((name) => name !== "constructor")

const wrapReads = wrapperOfClass(TableReads, takeKeyParts)
const wrapCalls = wrapperOfClass(TableCalls, takeKeyParts)

export const publicTable = <A extends { [copySource]: () => CopySource }>(table: A, scope: CallScope): A => {
  const wrapped = table instanceof TableCalls ? wrapCalls<A>(table, scope) : wrapReads(table, scope)
  wrapped[copySource] = table[copySource]
  return wrapped
}
