/** The model of a transaction: its calls give the results of the same calls one after another, in their order. */
import type { Call } from "./Body.ts"

type Value = string | undefined
export type State = (key: string) => Value

export interface Expected {
  /** The result of each call. */
  readonly results: ReadonlyArray<Value>
  /** True if an `insert` finds its key in the transaction's own view. */
  readonly exists: boolean
  readonly written: ReadonlyMap<string, Value>
  /** The keys that were written before they were locked, or without a lock. A write of a rival to one is a conflict. */
  readonly unprotected: ReadonlySet<string>
  /** What the calls have read from the snapshot. */
  readonly read: ReadonlyMap<string, Value>
  readonly locked: ReadonlyMap<string, Value>
}

/** `newest` is the value that a key has when the transaction locks it. */
export const expectedOf = (calls: ReadonlyArray<Call>, snapshot: State, newest: State): Expected => {
  const [written, read, locked] = [new Map<string, Value>(), new Map<string, Value>(), new Map<string, Value>()]
  const unprotected = new Set<string>()
  let exists = false
  const view: State = (key) => (written.has(key) ? written.get(key) : locked.has(key) ? locked.get(key) : snapshot(key))
  const results = calls.map((call): Value => {
    if (call.type === "lock") {
      for (const key of call.keys) locked.set(key, newest(key))
      return undefined
    }
    const { key } = call
    if (call.type === "getForUpdate") locked.set(key, newest(key))
    if (call.type === "get" && !written.has(key) && !locked.has(key)) read.set(key, snapshot(key))
    if (call.type === "get" || call.type === "getForUpdate") return view(key)
    if (call.type === "insert" && view(key) !== undefined) exists = true
    if (!locked.has(key)) unprotected.add(key)
    written.set(key, "value" in call ? call.value : undefined)
    return undefined
  })
  return { results, exists, written, unprotected, read, locked }
}
