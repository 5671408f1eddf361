/** Lists counters by a prefix of their keys. */
import { checkOptions, type KvSnapshot } from "@reefkv/client"
import { counterIn, expiriesOf } from "../../counters/storedCounter.ts"
import { errorIn } from "../../errors/errors.ts"
import { type KeyPart, packKey, unpackKey } from "../../format/key.ts"
import { allCounters, join, restOf, tuplesWith } from "../../format/layout.ts"
import { shown } from "../../format/shown.ts"
import { read, smallReadMax } from "../../store/read.ts"
import { partsOf, storedKey } from "../../store/storedKey.ts"
import { cursorOf, rangeAfter, type Scope, sortKeyOfCursor } from "../keys/cursors.ts"
import { checkPrefixSet } from "../keys/unsetOptions.ts"
import { callOrderOf, pagesInView, type ReadAccess } from "../rows/ReadAccess.ts"
import { listPrototype } from "./listOf.ts"
import { PageItems } from "./PageItems.ts"

export interface CounterListOptions {
  /** Selects the counters whose keys begin with these whole parts. */
  readonly prefix?: ReadonlyArray<KeyPart> | KeyPart
  readonly reverse?: boolean
  readonly limit?: number
  /** The `cursor` of an earlier page with the same prefix and direction. Null and `""` start at the first counter. */
  readonly cursor?: string | null | undefined
}

type Row = readonly [key: Array<KeyPart>, total: bigint]

/** The counters that have not expired, in key order. Each iteration or method reads them again, as of one moment. */
export interface CounterList extends AsyncIterable<readonly [key: Array<KeyPart>, total: bigint]> {
  toArray(): Promise<Array<readonly [key: Array<KeyPart>, total: bigint]>>
  keys(): Promise<Array<Array<KeyPart>>>
  values(): Promise<Array<bigint>>
  /** Returns the counters, and the cursor of the next page. The cursor is undefined on the last page. */
  page(): Promise<{
    readonly rows: Array<readonly [key: Array<KeyPart>, total: bigint]>
    readonly cursor: string | undefined
  }>
}

/** Tells a live query what its result depends on. */
interface Observer {
  onPrefix(prefix: ReadonlyArray<KeyPart>): void
  onExpiring(leftMs: number): void
}

const head = allCounters()
/** The first byte of a number in a tuple. */
const doubleCode = 0x21

/** Decodes a counter's key. `unpackKey` needs the types to tell a small bigint from a number, and a counter has none. */
const keyOf = (packed: Uint8Array): Array<KeyPart> => {
  let at = head.length
  return unpackKey(packed, [], at).map((found) => {
    const part = typeof found === "number" && packed[at] !== doubleCode ? BigInt(found) : found
    at += packKey([part]).length
    return part
  })
}

export const listCounters = (access: ReadAccess, options: CounterListOptions = {}, live?: Observer): CounterList => {
  checkOptions("counters", options, ["cursor", "limit", "prefix", "reverse"])
  checkPrefixSet("counters", options)
  const { cursor, limit = Number.POSITIVE_INFINITY, prefix = [], reverse = false } = options
  if (limit !== Number.POSITIVE_INFINITY && (!Number.isSafeInteger(limit) || limit < 0)) {
    throw errorIn("counters", `limit must be a non-negative integer, got ${shown(limit)}`)
  }
  if (typeof reverse !== "boolean") throw errorIn("counters", `reverse must be a boolean, got ${shown(reverse)}`)
  const parts = partsOf(prefix)
  const start = parts.length === 0 ? head : storedKey(parts, "counter")
  const scope: Scope = { kind: "keys", starts: [start], reverse }
  const after = sortKeyOfCursor("counters", scope, cursor, () => true)
  const selected = after === undefined ? tuplesWith(start) : rangeAfter(tuplesWith(start), join(head, after), reverse)
  live?.onPrefix(parts)

  /** Yields `wanted` counters or more. It reads few others, because each read can be a conflict of a transaction. */
  async function* pages(view: KvSnapshot, wanted: number): AsyncGenerator<Array<Row>> {
    let range = selected
    // The pages grow, so that a long run of expired counters does not take one request for each.
    for (let left = wanted, size = wanted; left > 0; size *= 2) {
      const asked = Math.min(size, smallReadMax)
      const entries = await read(view, { range, limit: asked, reverse })
      const expiries = await expiriesOf(view, entries)
      const rows: Array<Row> = []
      for (const [at, [packed, value]] of entries.entries()) {
        const counter = await counterIn(view, packed, value, expiries[at])
        if (counter?.leftMs !== undefined) live?.onExpiring(counter.leftMs)
        if (counter !== undefined) rows.push([keyOf(packed), counter.total])
      }
      yield rows
      left -= rows.length
      const last = entries[asked - 1]
      if (last === undefined) return
      range = restOf(range, last[0], reverse)
    }
  }
  const first = (count: number) =>
    pagesInView(
      access,
      async (view) => pages(view, count),
      count,
      () => {}
    )
  const gathered = async (count: number): Promise<Array<Row>> => {
    const rows: Array<Row> = []
    for await (const page of first(count)) rows.push(...page)
    return rows
  }
  const methods: Omit<CounterList, typeof Symbol.asyncIterator> = {
    toArray: () => gathered(limit),
    keys: async () => (await gathered(limit)).map(([key]) => key),
    values: async () => (await gathered(limit)).map(([, total]) => total),
    page: async () => {
      const rows = await gathered(limit + 1)
      const last = rows.splice(limit).length > 0 ? rows.at(-1) : undefined
      return { rows, cursor: last && cursorOf(scope, packKey(last[0])) }
    }
  }
  const iterate = () => new PageItems(first(limit), (row) => row, callOrderOf(access)?.awaited)
  return Object.setPrototypeOf({ ...methods, [Symbol.asyncIterator]: iterate }, listPrototype)
}
