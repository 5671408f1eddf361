/** Validates a snapshot timestamp that a program has passed in. */
import { shown, TIMESTAMP_MAX, terminalLine } from "@reefkv/wire"
import { Effect } from "effect"
import { invalidArgument, KvError } from "../../contract/KvError.ts"
import type { Routing } from "../../routing/makeRouting.ts"
import { learnAbility } from "../../servers/abilities.ts"
import type { HistoryStart } from "./HistoryStart.ts"

/**
 * Converts a string of digits to a bigint, because JSON has no bigints. Other values are returned unchanged, and
 * validated later.
 */
export const givenTimestampOf = (given: bigint | undefined): bigint | undefined =>
  typeof given === "string" && /^\d+$/.test(given) ? BigInt(given) : given

export const isTimestamp = (given: unknown): boolean => typeof given === "bigint" && given >= 0n

/**
 * Creates the error for an invalid timestamp. A value that does not compare as zero or more, such as `-1n` or a
 * promise, gets the reason `too-old`, for compatibility with earlier releases.
 */
const notATimestamp = (given: unknown): KvError => {
  const message = terminalLine(`snapshot: timestamp must be a non-negative bigint, got ${shown(given)}`)
  return typeof given === "symbol" || Number(given) >= 0
    ? invalidArgument(message)
    : new KvError({ reason: "too-old", code: "history-restored", message })
}

/**
 * Creates the validation function. On TiKV it also refuses future timestamps, because a read in the future can crash a
 * TiKV store. `TIMESTAMP_MAX` is allowed, because TiKV takes it to mean the newest version. Source: tikv
 * `concurrency_manager`, `update_max_ts`.
 */
export const makeCheckGiven = (routing: Routing, history: HistoryStart) => {
  let pastTs = 0n
  return Effect.fnUntraced(function* (ts: bigint, deadlineMs: number): Effect.fn.Return<void, KvError> {
    if (!isTimestamp(ts)) return yield* notATimestamp(ts)
    const storesCheck = yield* learnAbility(routing, "futureReadCheck", deadlineMs)
    yield* history.check("snapshot", ts, deadlineMs)
    if (storesCheck || ts <= pastTs || ts === TIMESTAMP_MAX) return
    const now = yield* routing.pd.timestamp(deadlineMs)
    if (now > pastTs) pastTs = now
    if (ts > now)
      return yield* invalidArgument(
        `snapshot: timestamp ${ts} is in the future of this TiKV cluster, which is at ${now}`
      )
  })
}
