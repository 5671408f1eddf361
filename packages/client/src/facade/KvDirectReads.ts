/** `DirectReads` with promises instead of Effects. */

import type { PairPage } from "@reefkv/wire"
import type { Effect } from "effect"
import type { DirectReads } from "../txn/reads/DirectReads.ts"
import type { LookedUp, Lookup } from "../txn/reads/Lookup.ts"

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
