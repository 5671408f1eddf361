/** Runs `describeKey` directly on the files of a stopped store, where no commands are available. */
import type { ReadView } from "@reefkv/engine"
import type { kvrpcpb } from "@reefkv/wire"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import { describeKey } from "./describeKey.ts"
import { mvccKey } from "./MvccKey.ts"
import { MvccReader } from "./MvccReader.ts"

/**
 * Describes `key`, which has the form used in requests to a store. Returns undefined if its versions exceed `bytesMax`.
 * Throws EngineError.
 */
export const describeStoredKey = (view: ReadView, key: Uint8Array, bytesMax: number): kvrpcpb.MvccInfo | undefined =>
  describeKey(new MvccReader(view), mvccKey(key), new ReplyBudget(bytesMax))
