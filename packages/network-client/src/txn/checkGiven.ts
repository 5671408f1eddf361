/** The checks of a snapshot's timestamp that a program has passed in. */
import { TIMESTAMP_MAX, terminalLine } from "@reefkv/wire"
import { shown } from "@reefkv/wire/internal"
import { Effect } from "effect"
import { invalidArgument, KvError } from "../contract/KvError.ts"
import type { Routing } from "../routing/makeRouting.ts"
import { learnAbility } from "../servers/abilities.ts"
import type { HistoryStart } from "./HistoryStart.ts"

/** JSON has no bigints, so programs also pass the digits of a timestamp. Any other value is left for the check. */
export const givenTimestampOf = (given: bigint | undefined): bigint | undefined =>
  typeof given === "string" && /^\d+$/.test(given) ? BigInt(given) : given

export const isTimestamp = (given: unknown): boolean => typeof given === "bigint" && given >= 0n

/** Releases report a value that does not compare as zero or more, such as `-1n` or a promise, as `too-old`, so that reason stays. */
const notATimestamp = (given: unknown): KvError => {
  const message = terminalLine(`snapshot: timestamp must be a non-negative bigint, got ${shown(given)}`)
  return typeof given === "symbol" || Number(given) >= 0
    ? invalidArgument(message)
    : new KvError({ reason: "too-old", code: "history-restored", message })
}

/**
 * A TiKV store can end its process after a read in the future, but takes the highest timestamp
 * for "the newest version". Source: tikv `concurrency_manager`, `update_max_ts`.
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
