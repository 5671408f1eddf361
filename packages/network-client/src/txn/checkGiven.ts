/** The checks of a snapshot's timestamp that a program has passed in. */
import { TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { invalidArgument, type KvError } from "../contract/KvError.ts"
import { serversOf } from "../contract/Servers.ts"
import type { Routing } from "../routing/makeRouting.ts"
import type { HistoryStart } from "./HistoryStart.ts"

/**
 * A TiKV store can end its process after a read in the future, but takes the highest timestamp
 * for "the newest version". Source: tikv `concurrency_manager`, `update_max_ts`.
 */
export const makeCheckGiven = (routing: Routing, history: HistoryStart) => {
  let pastTs = 0n
  return Effect.fnUntraced(function* (ts: bigint, deadlineMs: number): Effect.fn.Return<void, KvError> {
    const { name } = yield* serversOf(routing).learn(deadlineMs)
    yield* history.check("snapshot", ts, deadlineMs)
    if (name === "ReefKV" || ts <= pastTs || ts === TIMESTAMP_MAX) return
    const now = yield* routing.pd.timestamp(deadlineMs)
    if (now > pastTs) pastTs = now
    if (ts > now)
      return yield* invalidArgument(
        `snapshot: timestamp ${ts} is in the future of this TiKV cluster, which is at ${now}`
      )
  })
}
