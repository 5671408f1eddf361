/**
 * `db.live`: a query whose result stays current.
 *
 * 1. Runs.ts runs the query on a snapshot that records what it reads (QuerySnapshot.ts, Dependencies.ts).
 * 2. LiveQuery.ts subscribes to these ranges, and yields the result unless it equals the last one.
 * 3. The shared watch of each collection (Feed.ts) marks the query as stale when one of its ranges changes.
 */
import { checkOptions, checkSignal, endedBy } from "@reefkv/client"
import { errorIn } from "../errors/errors.ts"
import type { LiveOptions } from "./LiveOptions.ts"
import { LiveQuery, type QueryHost } from "./LiveQuery.ts"
import { type Query, type RunHost, Runs } from "./Runs.ts"

/** Creates `db.live`. When `closing` is aborted, all open loops over live queries fail with its reason. */
export const makeLive = (parts: RunHost, closing: AbortSignal) => {
  const host: QueryHost = { store: parts.store, clock: parts.clock, runs: new Runs(parts), open: new Set() }
  closing.addEventListener("abort", () => {
    for (const loop of host.open) loop.onFailure(closing.reason)
  })
  return <A>(query: Query<A>, options: LiveOptions = {}): AsyncIterable<A> => {
    if (typeof query !== "function") throw errorIn("live", `the query must be a function, got ${typeof query}`)
    checkOptions("live", options, ["signal"])
    const { signal } = options
    checkSignal("live", signal)
    parts.context.checkOutside("db.live")
    closing.throwIfAborted()
    const begin = (): AsyncIterator<A> => {
      const loop = new LiveQuery(host, query)
      if (closing.aborted) loop.onFailure(closing.reason)
      return loop
    }
    return { [Symbol.asyncIterator]: () => endedBy(signal, begin) }
  }
}
