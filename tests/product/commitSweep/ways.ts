/** The ways to commit. Keys below "m" are in one region, and the others in a second one. */
import type { Servers } from "./World.ts"

export interface Way {
  readonly reads?: ReadonlyArray<string>
  readonly locks?: ReadonlyArray<string>
  /** Each run of the transaction's function also writes a key of its own, after the last of these keys. */
  readonly writes?: ReadonlyArray<string>
  /**
   * Gives the first run a commit limit that has passed. Its renewal extends the limit, finds that it has ended, or fails.
   */
  readonly limit?: "extended" | "ended" | "failing"
  /** True if the function inserts its own key without reading it first, as collections do. */
  readonly presumes?: boolean
  /** Without it, the transaction asks for snapshot isolation. */
  readonly isolation?: "serializable"
  /** True to call `transaction` with an Effect, instead of `transactionAsync`. */
  readonly usesEffect?: boolean
  /** True if the store offers to obtain the commit's timestamp. */
  readonly takesTimestamps?: boolean
  /** True if the client does not know the regions yet, which rules out the fast path. */
  readonly isCold?: boolean
  /** The requests without an accident, as `kindOf` names them, without repetitions. Other servers skip the way. */
  readonly shape: Partial<Record<Servers, string>>
}

/** Five of these keys exceed the size limit of a small transaction, at a fraction of the cost of 257 keys. */
const long = (...keys: ReadonlyArray<string>) => keys.map((key) => key.padEnd(900, "."))
const onBoth = (shape: string) => ({ ReefKV: shape, TiKV: shape })

export const ways: Readonly<Record<string, Way>> = {
  "one phase on the fast path": { reads: ["a"], writes: ["a", "c"], shape: onBoth("prewrite:1pc") },
  "one phase on the fast path, Effect": { writes: ["a", "c"], usesEffect: true, shape: onBoth("prewrite:1pc") },
  "one phase on the general path": { writes: ["a", "c"], isCold: true, shape: onBoth("prewrite:1pc") },
  "one phase with the store's timestamp": {
    reads: ["a"],
    writes: ["a", "c"],
    takesTimestamps: true,
    shape: { ReefKV: "prewrite:1pc:ts" }
  },
  async: {
    reads: ["a"],
    writes: ["a", "c", "x"],
    shape: { ReefKV: "prewrite:async commit", TiKV: "prewrite commit" }
  },
  "async with the store's timestamp": {
    reads: ["a"],
    writes: ["a", "c", "x"],
    takesTimestamps: true,
    usesEffect: true,
    shape: { ReefKV: "prewrite:async:ts commit" }
  },
  "two phases": { writes: long("a", "c", "e", "x"), shape: onBoth("prewrite commit") },
  "large single phase": {
    writes: long("a", "c", "e", "g"),
    shape: { ReefKV: "prewrite:1pc", TiKV: "prewrite commit" }
  },
  "serializable in one region": {
    isolation: "serializable",
    reads: ["b"],
    writes: ["a", "c"],
    shape: { ReefKV: "prewrite:reads", TiKV: "prewrite batchGet commit" }
  },
  "serializable across regions": {
    isolation: "serializable",
    reads: ["b"],
    writes: ["a", "x"],
    shape: onBoth("prewrite batchGet commit")
  },
  "pessimistic in one region": { locks: ["a"], writes: ["a", "c"], shape: onBoth("pessimisticLock prewrite:1pc") },
  "pessimistic across regions": {
    locks: ["x"],
    writes: ["a", "x"],
    usesEffect: true,
    shape: { ReefKV: "pessimisticLock prewrite:async commit", TiKV: "pessimisticLock prewrite commit" }
  },
  "limit that is extended": { writes: ["a"], limit: "extended", shape: onBoth("prewrite:1pc commit") },
  "limit that has ended": { writes: ["a"], limit: "ended", shape: { ReefKV: "prewrite:1pc batchRollback" } },
  "large single phase with a failing limit": {
    writes: long("a", "c", "e", "g"),
    limit: "failing",
    shape: { ReefKV: "prewrite batchRollback prewrite:1pc" }
  },
  "presumed absence": { writes: ["a"], presumes: true, shape: onBoth("prewrite:1pc") },
  "locks only": {
    locks: ["a", "x"],
    shape: onBoth("pessimisticLock batchGet txnHeartBeat pessimisticRollback")
  }
}
