/** `DirectReads` with promises instead of Effects. */
import {
  type DirectReads,
  directReads,
  type HasDirectReads,
  type LookedUp,
  type Lookup
} from "@reefkv/network-client/internal"
import type { PairPage } from "@reefkv/wire/internal"
import type { Effect } from "effect"
import type { KvSnapshot } from "./ByteStore.ts"
import { hold, run } from "./idle.ts"
import { iterate } from "./Scan.ts"

type Promised<Read extends "count" | "peekKeys"> = (
  ...args: Parameters<DirectReads[Read]>
) => Promise<Effect.Success<ReturnType<DirectReads[Read]>>>

export interface KvDirectReads
  extends Pick<DirectReads, "lookUpNow" | "mayScanNow" | "mayHaveLocked" | "relyOn" | "timestampNow"> {
  readonly lookUpLater: (lookup: Lookup) => Promise<LookedUp | undefined> | undefined
  readonly pages: (...args: Parameters<DirectReads["pages"]>) => AsyncIterable<PairPage>
  readonly count: Promised<"count">
  readonly peekKeys: Promised<"peekKeys">
}

const own = Symbol("own")
interface Marked extends KvSnapshot {
  [own]?: Pick<KvSnapshot, "getMany" | "scan"> & { readonly reads: KvDirectReads }
}

/** Attaches the direct reads of `source` to `snapshot`, and returns `snapshot`. Both must read the same data. */
export const withDirectReads = (snapshot: Marked, source: HasDirectReads): KvSnapshot => {
  const direct = source[directReads]
  if (direct !== undefined) snapshot[own] = { getMany: snapshot.getMany, scan: snapshot.scan, reads: promised(direct) }
  return snapshot
}

/**
 * Returns the direct reads of a snapshot or a frozen view. Returns undefined for a copy that overrides `getMany` or
 * `scan`, because direct reads would bypass the override.
 */
export const directReadsOf = (reader: Marked): KvDirectReads | undefined => {
  const marked = reader[own]
  return marked?.scan === reader.scan && marked.getMany === reader.getMany ? marked.reads : undefined
}

const promised = (direct: DirectReads): KvDirectReads => ({
  mayHaveLocked: (range) => direct.mayHaveLocked(range),
  mayScanNow: (range) => direct.mayScanNow(range),
  timestampNow: () => direct.timestampNow(),
  lookUpNow: (lookup) => direct.lookUpNow(lookup),
  lookUpLater: (lookup) => {
    const send = direct.lookUpLater(lookup)
    return send && hold(new Promise(send))
  },
  pages: (range, limit, reverse) => ({ [Symbol.asyncIterator]: () => iterate(direct.pages(range, limit, reverse)) }),
  relyOn: (name, absence) => direct.relyOn(name, absence),
  count: (range, limit, reverse) => run(direct.count(range, limit, reverse)),
  peekKeys: (range, limit) => run(direct.peekKeys(range, limit))
})
