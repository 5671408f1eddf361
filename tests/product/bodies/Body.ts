/** A generated function of a transaction, and the transactions of a rival beside it. */
import { Rng } from "../../../packages/sim/src/world/Rng.ts"

/** Each of these starts a region, so the keys are in three. */
export const bounds = ["m", "w"]
export const keys = ["a", "b", "c", "m", "n", "x"]

export type Call =
  | { readonly type: "get" | "getForUpdate" | "delete"; readonly key: string }
  | { readonly type: "put" | "insert"; readonly key: string; readonly value: string }
  | { readonly type: "lock"; readonly keys: ReadonlyArray<string> }

/** A transaction that deletes its keys or gives them a new value. */
export interface Rival {
  readonly keys: ReadonlyArray<string>
  readonly value: string | undefined
  readonly takesLocks: boolean
}

/** The calls start at once. When all have returned, the function pauses, and then lets a rival begin. */
export interface Stage {
  readonly calls: ReadonlyArray<Call>
  readonly pauseMs: number
  readonly rival: Rival | undefined
}

export interface Body {
  readonly isolation: "snapshot" | "serializable"
  /** The keys that exist at the start. */
  readonly stored: ReadonlyArray<string>
  readonly stages: ReadonlyArray<Stage>
  /** Requests and replies each take up to this long. */
  readonly latencyMsMax: number
  readonly isLikeCluster: boolean
}

const types = ["get", "getForUpdate", "lock", "put", "insert", "delete"] as const
/** Longer than a lock's life. */
const longMs = 4_500

export const lockedBy = (call: Call): ReadonlyArray<string> =>
  call.type === "lock" ? call.keys : call.type === "getForUpdate" ? [call.key] : []

export const bodyOf = (seed: number): Body => {
  const rng = new Rng(`body ${seed}`)
  // Each body has its own few keys and its own mix of calls, so that its calls often meet.
  const used = rng.shuffle(keys).slice(0, rng.between(2, 5))
  const mix = types.map((type) => [type, rng.pick(type === "insert" ? [0, 0, 1] : [0.1, 1, 3])] as const)
  const someOf = (all: ReadonlyArray<string>) => rng.shuffle(all).slice(0, rng.between(1, 3))
  let values = 0
  const call = (): Call => {
    const type = rng.weighted(mix)
    if (type === "lock") return { type, keys: someOf(used) }
    const key = rng.pick(used)
    return type === "put" || type === "insert" ? { type, key, value: `own${++values}` } : { type, key }
  }
  const locked = new Set<string>()
  const stage = (): Stage => {
    const calls = Array.from({ length: rng.between(1, 4) }, call)
    for (const key of calls.flatMap(lockedBy)) locked.add(key)
    // A rival that needs a locked key waits for the transaction's end, so half of the rivals avoid those keys.
    const free = used.filter((key) => !locked.has(key))
    const rival = {
      keys: someOf(free.length > 0 && rng.chance(0.5) ? free : used),
      value: rng.chance(0.2) ? undefined : `rival${++values}`,
      takesLocks: rng.chance(0.5)
    }
    return { calls, pauseMs: rng.pick([0, 0, 0, longMs]), rival: rng.chance(0.6) ? rival : undefined }
  }
  const readAll = { calls: used.map((key) => ({ type: "get", key }) as const), pauseMs: 0, rival: undefined }
  return {
    isolation: rng.pick(["snapshot", "serializable"]),
    stored: used.filter(() => rng.chance(0.7)),
    stages: [...Array.from({ length: rng.between(1, 4) }, stage), ...(rng.chance(0.5) ? [readAll] : [])],
    latencyMsMax: rng.pick([0, 3]),
    isLikeCluster: rng.chance(0.5)
  }
}

export const textOf = (call: Call): string =>
  `${call.type}(${call.type === "lock" ? call.keys : call.key}${"value" in call ? `, ${call.value}` : ""})`
