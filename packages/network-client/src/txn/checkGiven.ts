/** The checks of a snapshot's timestamp that a program has passed in. */
import { physicalMsOf, TIMESTAMP_MAX, terminalLine } from "@reefkv/wire"
import { shown } from "@reefkv/wire/internal"
import { Effect } from "effect"
import { invalidArgument, KvError } from "../contract/KvError.ts"
import { serversOf } from "../contract/Servers.ts"
import type { HistoryStart } from "./HistoryStart.ts"
import type { TxnParts } from "./TxnParts.ts"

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

export const isPastByClock = ({ routing }: TxnParts, ts: bigint): boolean =>
  physicalMsOf(ts) <= routing.runner.clock.currentTimeMillisUnsafe()

/** How long a timestamp that is in the past by this machine's clock waits for the scheduler to confirm that. */
const confirmMsMax = 250

/**
 * Checks a given timestamp, and returns the one to read at. No store may get a read in the future:
 *
 * - Ours would calculate its next commit timestamps above that read, so acknowledged commits would be invisible until then. The
 *   snapshot reads at the present instead, which shows the same commits.
 * - TiKV's can end its process, so the snapshot is refused. Source: tikv `concurrency_manager`, `update_max_ts`.
 *
 * Both take the highest timestamp for "the newest version". See docs/decisions/0012-calculated-commit-timestamps.md.
 */
export const makeCheckGiven = (parts: TxnParts, history: HistoryStart) => {
  const { routing } = parts
  const { runner } = routing
  const present = (deadlineMs: number): Effect.Effect<bigint, KvError> =>
    Effect.map(parts.timestamp(deadlineMs), (now) => {
      if (now > parts.pastTs) parts.pastTs = now
      return now
    })
  /** Reads of the past must go on while the scheduler is down. */
  const presentOrGiven = (ts: bigint, deadlineMs: number): Effect.Effect<bigint, KvError> =>
    Effect.catch(present(Math.min(deadlineMs, runner.nowMs() + confirmMsMax)), (error) =>
      error.reason === "unavailable" || error.reason === "deadline" ? Effect.succeed(ts) : Effect.fail(error)
    )

  return Effect.fnUntraced(function* (ts: bigint, deadlineMs: number): Effect.fn.Return<bigint, KvError> {
    if (!isTimestamp(ts)) return yield* notATimestamp(ts)
    const { name } = yield* serversOf(routing).learn(deadlineMs)
    yield* history.check("snapshot", ts, deadlineMs)
    if (ts <= parts.pastTs || ts === TIMESTAMP_MAX) return ts
    const isOurs = name === "ReefKV"
    const now = yield* isOurs && isPastByClock(parts, ts) ? presentOrGiven(ts, deadlineMs) : present(deadlineMs)
    if (ts <= now) return ts
    if (isOurs) return now
    return yield* invalidArgument(`snapshot: timestamp ${ts} is in the future of this TiKV cluster, which is at ${now}`)
  })
}
