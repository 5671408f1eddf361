/**
 * Refuses the options that select rows if they are present but undefined. Otherwise a variable that was never set would
 * widen the selection, up to all rows.
 */
import { errorIn } from "../../errors/errors.ts"

const selectors = ["from", "limit", "offset", "prefix", "startsWith", "to", "where"]

const isUnset = (options: object, name: string): boolean => name in options && Reflect.get(options, name) === undefined

/** A `sort` decides which rows a list has only if the list begins after its first row, or ends before its last. */
export const isWindow = (options: { readonly [Name in "cursor" | "limit" | "offset"]?: unknown }): boolean =>
  options.limit !== undefined || Boolean(options.offset) || Boolean(options.cursor)

/** Returns the first undefined option that a write refuses. An undefined `cursor` is the first page, and passes. */
export const unsetOptionIn = (options: object, names: ReadonlyArray<string> = selectors): string | undefined =>
  names.find((name) => isUnset(options, name)) ?? (isUnset(options, "sort") && isWindow(options) ? "sort" : undefined)

/** Throws if `unset` is the name of an option or a condition. */
export const refuseUnset = (owner: string, call: string, unset: string | undefined): void => {
  if (unset !== undefined) throw errorIn(owner, `${call}: ${unset} is undefined. Give it a value, or leave it out`)
}

/** A read checks only `prefix`, because that is a scope, such as a tenant. Its other bounds are optional filters. */
export const checkPrefixSet = (owner: string, options: object): void => {
  if (isUnset(options, "prefix")) throw errorIn(owner, "prefix is undefined. Give it a value, or pass [] for all keys")
}
