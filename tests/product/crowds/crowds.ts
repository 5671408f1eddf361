/** The crowds of the sweep: what each caller reads and writes, and what another client writes meanwhile. */

import { Stream } from "effect"
import { countWith } from "../../../packages/client/test/reads.ts"
import type { World } from "../commitSweep/World.ts"

const bytes = (key: string) => new TextEncoder().encode(key)

/** The first region of a world ends at "m". A key of `inRange` lies in `range`, and a key of `outside` does not. */
export const layouts = {
  "one region": { range: ["c", "e"], inRange: (id: number) => `d/${id}`, outside: (id: unknown) => `f/${id}` },
  "writes in a second region": {
    range: ["c", "e"],
    inRange: (id: number) => `d/${id}`,
    outside: (id: unknown) => `x/${id}`
  },
  "a range over two regions": {
    range: ["c", "q"],
    inRange: (id: number) => `${id % 2 === 0 ? "d" : "p"}/${id}`,
    outside: (id: unknown) => `x/${id}`
  }
}

/** The operations of one run of a transaction. */
export const operationsOf = (world: World, { inRange, outside, range }: (typeof layouts)["one region"], txn) => {
  const [start, end] = range.map(bytes)
  return {
    inRange,
    outside,
    get: async (key: string) => Number(new TextDecoder().decode(await txn.getAsync(key))),
    put: (key: string, value: number) => {
      txn.put(key, String(value))
      return value
    },
    count: async (): Promise<number> =>
      (await world.run(countWith(txn.reader, { start, end }, Number.MAX_SAFE_INTEGER, false))).count,
    list: async () => (await world.run(Stream.runCollect(txn.scan({ start, end })))).length
  }
}
export type Operations = ReturnType<typeof operationsOf>

export interface Crowd {
  /** Makes the reads of one caller, and returns the function that makes its writes. That function's result is checked. */
  readonly read: (t: Operations, id: number) => Promise<() => unknown>
  /** The writes of another client, one every 20 ms, from the moment at which all callers have read. */
  readonly other?: { readonly times: number; readonly write: (t: Operations, nth: number) => unknown }
  /** The results of the callers in ascending order, without undefined ones. */
  readonly results?: (callers: number) => ReadonlyArray<number>
  /** How many callers must commit one after the other. */
  readonly turns: (callers: number) => number
  readonly runsMax: number
  /** True if only a reservation lets the callers commit while the other client writes. TiKV has none. */
  readonly needsReservation?: boolean
  /** The larger of the two sizes whose requests are compared, if it is not 1,000. */
  readonly manyCallers?: number
}

export const upTo = (count: number) => Array.from({ length: count }, (_, i) => i)
const always = Number.POSITIVE_INFINITY
const seats = 3
const products = 10

/** Takes the next number of a row, if it is below `limit`. */
const fromRow = (key: string, limit: number) => async (t: Operations) => {
  const taken = await t.get(key)
  return () => (taken < limit ? t.put(key, taken + 1) - 1 : undefined)
}
/** Inserts a row into the range, if that has fewer rows than `limit`. */
const intoRange = (how: "count" | "list", limit: number) => async (t: Operations, id: number) => {
  const taken = await t[how]()
  return () => (taken < limit ? t.put(t.inRange(id), taken) : undefined)
}
/** Writes what it has read to a row of its own. */
const copying = (read: (t: Operations) => Promise<number>) => async (t: Operations, id: number) => {
  const value = await read(t)
  return () => void t.put(t.outside(id), value)
}
const afterSettings =
  (read: Crowd["read"]): Crowd["read"] =>
  async (t, id) => {
    await t.get("b")
    return read(t, id)
  }
const readSettings = copying((t) => t.get("b"))
const changeSettings = (t: Operations, nth: number) => t.put("b", nth + 1)
const insert = (t: Operations, nth: number) => t.put(t.inRange(nth), 0)

export const crowds: Record<string, Crowd> = {
  "all write one row": { read: fromRow("a", always), results: upTo, turns: (callers) => callers, runsMax: 3 },
  "three write one row": { read: fromRow("a", seats), results: () => upTo(seats), turns: () => seats, runsMax: 3 },
  "three insert after a count": {
    read: intoRange("count", seats),
    results: () => upTo(seats),
    turns: () => seats,
    runsMax: 4
  },
  "three insert after a list": {
    read: intoRange("list", seats),
    results: () => upTo(seats),
    turns: () => seats,
    runsMax: 4
  },
  "all insert after a count": {
    read: intoRange("count", always),
    results: upTo,
    turns: (callers) => callers,
    runsMax: 4
  },
  "all read a row that changes once": {
    read: readSettings,
    other: { times: 1, write: changeSettings },
    turns: () => 0,
    runsMax: 2
  },
  "all read a row that changes for a while": {
    read: readSettings,
    other: { times: 8, write: changeSettings },
    turns: () => 0,
    runsMax: 4
  },
  "all read a busy row": {
    read: readSettings,
    other: { times: always, write: changeSettings },
    turns: () => 0,
    runsMax: 4
  },
  "all count a range that changes once": {
    read: copying((t) => t.count()),
    other: { times: 1, write: insert },
    turns: () => 0,
    runsMax: 2
  },
  "all list a busy range": {
    read: copying((t) => t.list()),
    other: { times: always, write: insert },
    needsReservation: true,
    turns: () => 0,
    runsMax: 4
  },
  "all read a busy row, and write one of ten rows": {
    read: afterSettings((t, id) => fromRow(t.outside(id % products), always)(t)),
    other: { times: always, write: changeSettings },
    results: (callers) => upTo(callers).map((i) => Math.floor(i / products)),
    turns: (callers) => callers / products,
    runsMax: 6,
    // In four clients, a caller sends 12 requests in a crowd of up to 200, and 15 or 16 in one of 400 to 2,000.
    manyCallers: 2_000
  },
  "all read a busy row, and three insert after a count": {
    read: afterSettings(intoRange("count", seats)),
    other: { times: always, write: changeSettings },
    results: () => upTo(seats),
    turns: () => seats,
    runsMax: 6
  },
  "all read two rows, and write one of them": {
    read: async (t, id) => {
      const [own, other] = id % 2 === 0 ? ["a", t.outside("a")] : [t.outside("a"), "a"]
      const [mine, theirs] = [await t.get(own), await t.get(other)]
      return () => t.put(own, mine + 1) - 1 + theirs
    },
    results: upTo,
    turns: (callers) => callers,
    runsMax: 6
  },
  "half list a range, and half insert into it": {
    read: async (t, id) => (id % 2 === 0 ? copying((own) => own.list())(t, id) : () => void insert(t, 10_000 + id)),
    other: { times: always, write: insert },
    needsReservation: true,
    turns: () => 0,
    runsMax: 4
  }
}
