/** The reads of the Effect API. They check their arguments, and copy the bytes that the program passes or gets. */
import { EMPTY, slabCopy } from "@reefkv/wire"
import { Effect, Option, Stream } from "effect"
import { keyItems, limitOf, rangeOf } from "../../contract/arguments.ts"
import { type Bytes, checkedKey, own } from "../../contract/Bytes.ts"
import { KvError } from "../../contract/KvError.ts"
import type { Range } from "../../contract/keys.ts"
import type { Entry, TxnScanOptions } from "../../contract/options.ts"
import { Cursor } from "./Cursor.ts"
import { isResult, type Page, type Reader, type ReadRequest, type ReadResult } from "./Reader.ts"

type Value = Uint8Array | undefined

export const keyRequest = (key: Bytes): ReadRequest => ({
  keys: [typeof key === "string" ? checkedKey(key) : slabCopy(checkedKey(key))]
})
export const keysRequest = (keys: Iterable<Bytes>): ReadRequest => ({ keys: keyItems(keys).map(({ key }) => key) })
export const copyOfValue = ({ values }: ReadResult): Value => values[0] && own(values[0])
export const copiesOfValues = ({ values }: ReadResult): Array<Value> => values.map((value) => value && own(value))

const failureOf = (error: unknown): Effect.Effect<never, KvError> =>
  error instanceof KvError ? Effect.fail(error) : Effect.die(error)

export const reading = <A>(reader: Reader, request: () => ReadRequest, use: (result: ReadResult) => A) =>
  Effect.callback<A, KvError>((resume) => {
    try {
      const cancel = reader.read(request(), (outcome) =>
        resume(isResult(outcome) ? Effect.succeed(use(outcome)) : failureOf(outcome))
      )
      return cancel && Effect.sync(cancel)
    } catch (error) {
      return resume(failureOf(error))
    }
  })

export const get = (reader: Reader, key: Bytes) => reading(reader, () => keyRequest(key), copyOfValue)

export const getAsync = (reader: Reader, key: Bytes): Promise<Value> =>
  new Promise((resolve, reject) => {
    reader.read(keyRequest(key), (outcome) => (isResult(outcome) ? resolve(copyOfValue(outcome)) : reject(outcome)))
  })

export const batchGet = (reader: Reader, keys: Iterable<Bytes>) =>
  reading(reader, () => keysRequest(keys), copiesOfValues)

const pages = <A>(reader: Reader, open: () => Cursor, itemsOf: (page: Page) => ReadonlyArray<A>) => {
  const opening = Effect.catch(Effect.try({ try: open, catch: (error) => error }), failureOf)
  const next = (cursor: Cursor) => (request: ReadRequest) =>
    reading(
      reader,
      () => request,
      ({ page }) => {
        cursor.advance(page)
        return [itemsOf(page), Option.fromUndefinedOr(cursor.request)] as const
      }
    )
  return Stream.unwrap(
    Effect.map(
      Effect.acquireRelease(opening, (cursor) => Effect.sync(() => cursor.release())),
      (cursor): Stream.Stream<A, KvError> => {
        const { request } = cursor
        return request === undefined ? Stream.empty : Stream.paginate(request, next(cursor))
      }
    )
  )
}

export const scan = (reader: Reader, options: TxnScanOptions = {}): Stream.Stream<Entry, KvError> => {
  const open = (): Cursor => {
    const limit = limitOf(options.limit)
    const range = rangeOf(options)
    const { keysOnly = false, reverse = false } = options
    return new Cursor(range ?? { start: EMPTY, end: EMPTY }, range ? limit : 0, reverse, keysOnly ? "keys" : undefined)
  }
  return pages(reader, open, ({ entries }) => entries.copies())
}

/** Counts up to `limit` keys. */
export const count = (reader: Reader, range: Range, limit: number): Effect.Effect<number, KvError> =>
  Stream.runSum(
    pages(
      reader,
      () => new Cursor(range, limit, false, "count"),
      (page) => [page.count]
    )
  )

/** Returns the first keys of a range. See `PageForm`. */
export const peekKeys = (reader: Reader, range: Range, limit: number) =>
  Stream.runCollect(
    pages(
      reader,
      () => new Cursor(range, limit, false, "peek"),
      ({ entries }) => entries.copies().map(([key]) => key)
    )
  )
