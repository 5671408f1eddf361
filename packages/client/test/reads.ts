/** Calls a reader as ReefKV's own packages do. */
import { TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { Cursor } from "../src/txn/reads/Cursor.ts"
import { reading } from "../src/txn/reads/effectReads.ts"
import type { ReadResult } from "../src/txn/reads/Reader.ts"

export const readWith = (reader, request) =>
  reading(
    reader,
    () => request,
    (found) => found
  )

/** Returns the result if the reader answers within the call. Otherwise cancels the read. */
export const readAtOnce = (reader, request) => {
  let result: ReadResult | Error | undefined
  const cancel = reader.read(request, (outcome) => {
    result = outcome
  })
  cancel?.()
  if (result instanceof Error) throw result
  return result
}

export const valueAtOnce = ({ reader }, key: string) => {
  const found = readAtOnce(reader, { keys: [new TextEncoder().encode(key)] })
  return found && { value: found.values[0] }
}

/** Returns undefined if the client cannot read the key without a timestamp. */
export const withoutTimestamp = ({ newest }, key: Uint8Array) => {
  const found = readAtOnce(newest, { keys: [key] })
  return found?.ts === TIMESTAMP_MAX ? { value: found.values[0] } : undefined
}

export const countWith = Effect.fnUntraced(function* (reader, range, limit: number, reverse = false) {
  const cursor = new Cursor(range, limit, reverse, "count")
  yield* Effect.addFinalizer(() => Effect.sync(() => cursor.release()))
  while (cursor.request !== undefined) cursor.advance((yield* readWith(reader, cursor.request)).page)
  return { count: cursor.count, rest: cursor.rest }
}, Effect.scoped)
