/** The transactions of the late-request sweep. Each adds 1 to the counters that it writes. */

import { smallBytesMax } from "../../../../packages/client/src/txn/commit/CommitPlan.ts"
import { add } from "../../../../packages/database/src/counters/counters.ts"
import { decodeValue, encodeValue } from "../../../../packages/database/src/format/values.ts"
import { storedKey } from "../../../../packages/database/src/store/storedKey.ts"

/** "a" and "c" are in one region, and "x" is in a second one. Two long keys are too many bytes for a small transaction. */
export const bytesOf = (key: string, isLong = false): Uint8Array =>
  Buffer.concat([storedKey([key], "counter"), Buffer.alloc(isLong ? smallBytesMax / 2 : 0, ".")])
export const numberOf = (bytes: Uint8Array | undefined): number => Number(bytes && decodeValue(bytes))
export const valueFor = (count: number): Uint8Array => encodeValue(BigInt(count))

/**
 * One call of the transaction's function, with its key.
 *
 * - `put` writes the value that the run has read, plus 1. `set` writes a value without a read.
 * - `add` is the `add` of a database's counters.
 * - `undo` locks the key in a statement that fails and is rolled back. Only TiKV's clients have statements.
 */
export type Call = `${"get" | "lock" | "put" | "set" | "add" | "undo"} ${string}`

export interface Way {
  readonly calls: ReadonlyArray<Call>
  /** Without it, the transaction asks for snapshot isolation. */
  readonly isolation?: "serializable"
  readonly hasLongKeys?: boolean
  readonly takesTimestamps?: boolean
  /** Makes it a single write of the library, which starts at a spare timestamp or takes a turn. */
  readonly single?: "spare" | "turn"
  /**
   * Another client than today's, against which the store must be safe by itself. "0.12" is today's client without the
   * fields of a prewrite that release 0.12 does not send. "client-go" is in clientGo.ts.
   */
  readonly client?: "0.12" | "client-go"
  /** The prewrite that an undisturbed run sends, as `kindOf` names it. */
  readonly prewrite: string | undefined
}

const each = (call: string, keys: string) => [...keys].map((key) => `${call} ${key}` as Call)
const optimistic = (keys: string) => [...each("get", keys), ...each("put", keys)]
const pessimistic = (keys: string) => [...each("lock", keys), ...each("put", keys)]
const inTwoPhases = { calls: ["lock a", "put a", "set x"], hasLongKeys: true, prewrite: "prewrite" }
const serializable = "serializable"

export const ways: Readonly<Record<string, Way>> = {
  "one phase": { calls: optimistic("ac"), prewrite: "prewrite:1pc" },
  "one phase without reads": { calls: each("set", "ac"), prewrite: "prewrite:1pc" },
  "one phase with the store's timestamp": {
    calls: optimistic("a"),
    takesTimestamps: true,
    prewrite: "prewrite:1pc:ts"
  },
  "at a spare timestamp": { calls: ["set a"], takesTimestamps: true, single: "spare", prewrite: "prewrite:1pc:ts" },
  "with a turn": { calls: optimistic("a"), takesTimestamps: true, single: "turn", prewrite: "prewrite:1pc:ts" },
  "large single phase": { calls: each("set", "ac"), hasLongKeys: true, prewrite: "prewrite:1pc" },
  async: { calls: optimistic("ax"), prewrite: "prewrite:async" },
  "async with the store's timestamp": {
    calls: ["get a", "put a", "set x"],
    takesTimestamps: true,
    prewrite: "prewrite:async:ts"
  },
  "two phases": { ...inTwoPhases, calls: inTwoPhases.calls.with(0, "get a") },
  "serializable in one region": {
    calls: ["get c", ...optimistic("a")],
    isolation: serializable,
    prewrite: "prewrite:reads"
  },
  "serializable across regions": {
    calls: ["get c", ...optimistic("ax")],
    isolation: serializable,
    prewrite: "prewrite"
  },
  "pessimistic in one phase": { calls: pessimistic("ac"), prewrite: "prewrite:1pc" },
  "pessimistic and async": { calls: pessimistic("ax"), prewrite: "prewrite:async" },
  "pessimistic in two phases": inTwoPhases,
  "pessimistic and serializable": {
    calls: ["get c", "lock x", ...pessimistic("a")],
    isolation: serializable,
    prewrite: "prewrite"
  },
  "locks only": { calls: each("lock", "ax"), prewrite: undefined },
  "locks only, serializable": { calls: each("lock", "ax"), isolation: serializable, prewrite: undefined },
  counter: { calls: ["add a"], prewrite: "prewrite:1pc" },
  "0.12, pessimistic in one phase": { calls: pessimistic("a"), client: "0.12", prewrite: "prewrite:1pc" },
  "0.12, pessimistic and async": { calls: pessimistic("ax"), client: "0.12", prewrite: "prewrite:async" },
  "0.12, pessimistic in two phases": { ...inTwoPhases, client: "0.12" },
  "client-go": { calls: pessimistic("ax"), client: "client-go", prewrite: "prewrite" },
  "client-go with a failed statement": {
    calls: ["undo a", ...pessimistic("cx")],
    client: "client-go",
    prewrite: "prewrite"
  }
}

export const keysIn = ({ calls }: Way): ReadonlyArray<string> => [...new Set(calls.map((call) => call.at(-1)))].sort()

/** What one run of the transaction's function has read and written. */
export interface Run {
  readonly read: Map<string, number>
  readonly locked: Map<string, number>
  readonly written: Map<string, number>
}

/** `set` writes a value that no series of increments reaches. */
export const setValue = 1_000

export const runCalls = async (way: Way, txn, { locked, read, written }: Run): Promise<void> => {
  if (way.single === "turn") txn.announceWrite()
  for (const call of way.calls) {
    const [name, key] = call.split(" ")
    const bytes = bytesOf(key, way.hasLongKeys)
    if (name === "get") read.set(key, numberOf(await txn.get(bytes)))
    else if (name === "lock") locked.set(key, numberOf(await txn.getForUpdate(bytes)))
    else if (name === "undo") await txn.lockAndUndo(bytes)
    else if (name === "add") {
      written.set(key, Number(await add(txn, [key], 1n)))
      locked.set(key, written.get(key) - 1)
    } else {
      written.set(key, name === "set" ? setValue : (locked.get(key) ?? read.get(key)) + 1)
      txn.put(bytes, valueFor(written.get(key)))
    }
  }
}
