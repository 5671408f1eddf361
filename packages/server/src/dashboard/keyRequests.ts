/**
 * What a get, put, delete or scan does, and the words for its result. The dashboard's Keys view and the console of
 * apps/tab both use this, with their own clients. `ctl` uses the words.
 */
import { counted, keyText, messageOf, parseKeyText, textIfUtf8 } from "@reefkv/wire"
import { Effect } from "effect"
import type { KeyPair, KeyRequest } from "../contract/dashboard.ts"

type Entries = ReadonlyArray<readonly [key: Uint8Array, value: Uint8Array]>

export interface KeyClient<E> {
  readonly get: (key: Uint8Array) => Effect.Effect<Uint8Array | undefined, E>
  readonly put: (key: Uint8Array, value: Uint8Array) => Effect.Effect<void, E>
  readonly delete: (key: Uint8Array) => Effect.Effect<void, E>
  /** An empty `end` is +∞. */
  readonly scan: (start: Uint8Array, end: Uint8Array, limit: number) => Effect.Effect<Entries, E>
}

/** A request in bytes. `key` is the first key of a put, or the start of a scan. */
export type ParsedKeyRequest = { readonly key: Uint8Array } & (
  | { readonly op: "get" | "delete" }
  | { readonly op: "put"; readonly entries: Entries }
  | { readonly op: "scan"; readonly end: Uint8Array; readonly limit: number }
)

export interface KeyResult {
  /** The number of keys that were read, written or deleted. */
  readonly count: number
  readonly pairs: ReadonlyArray<KeyPair>
  /** The start of a scan's next page, if its range has more keys. */
  readonly next?: string
}

const valueCharsMax = 4_096

const parse = (text: string): Uint8Array => {
  try {
    return parseKeyText(text)
  } catch (error) {
    throw new Error(`${JSON.stringify(text)} is no key: ${messageOf(error)}`, { cause: error })
  }
}

/** Throws an error with a message for the user if a key is malformed. */
export const parseKeyRequest = (request: KeyRequest): ParsedKeyRequest => {
  if (request.op === "scan")
    return { op: "scan", key: parse(request.start), end: parse(request.end), limit: request.limit }
  if (request.op !== "put") return { op: request.op, key: parse(request.key) }
  const entries = [request, ...(request.also ?? [])].map(
    ({ key, value }) => [parse(key), new TextEncoder().encode(value)] as const
  )
  return { op: "put", key: parse(request.key), entries }
}

const pairOf = ([key, value]: Entries[number]): KeyPair => {
  const exact = textIfUtf8(value)
  const text = exact ?? keyText(value)
  const isCut = text.length > valueCharsMax
  return {
    key: keyText(key),
    value: isCut ? `${text.slice(0, valueCharsMax)}… (${value.length} bytes)` : text,
    ...((isCut || exact === undefined) && { isInexact: true })
  }
}

export const runKeyRequest = Effect.fnUntraced(function* <E>(
  client: KeyClient<E>,
  request: ParsedKeyRequest
): Effect.fn.Return<KeyResult, E> {
  if (request.op === "put") {
    for (const [key, value] of request.entries) yield* client.put(key, value)
    return { count: request.entries.length, pairs: [] }
  }
  if (request.op === "scan") {
    // The additional key shows whether there is a next page.
    const entries = yield* client.scan(request.key, request.end, request.limit + 1)
    const pairs = entries.slice(0, request.limit).map(pairOf)
    const next = entries[request.limit]
    return { count: pairs.length, pairs, ...(next && { next: keyText(next[0]) }) }
  }
  const value = yield* client.get(request.key)
  if (value === undefined) return { count: 0, pairs: [] }
  if (request.op === "get") return { count: 1, pairs: [pairOf([request.key, value])] }
  yield* client.delete(request.key)
  return { count: 1, pairs: [] }
})

/** Says what a request has found or changed. `noun` names the kind of key, such as `raw key`. */
export const keyResultText = (
  op: KeyRequest["op"],
  { count, next }: Omit<KeyResult, "pairs">,
  noun: string
): string => {
  const keys = counted(count, noun)
  if (op === "put") return count === 1 ? `the ${noun} was written` : `${keys} were written`
  if (op === "delete") return count === 0 ? `nothing was deleted: no such ${noun}` : `deleted the ${noun}`
  if (count === 0) return op === "get" ? `no such ${noun}` : `no ${noun}s in this range`
  return next === undefined ? keys : `${keys}, and more on the next page`
}
