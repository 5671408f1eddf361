/**
 * If all nodes stop at once, each of them asks the leader for a flush. A node that has its answer stops, which would fail the
 * requests of the others. So an answer waits for the requests that arrive a little later, and for the flushes that are running.
 */
import { Duration, Effect } from "effect"

/** The signals for the nodes of a cluster do not arrive in the same millisecond. */
const gatherMs = 1_000
const othersPollMs = 10

/** `answerMsMax`: no request waits for others beyond this time after its arrival, since its sender would give up. */
export const answeredTogether = <A>(flush: Effect.Effect<A>, answerMsMax: number): Effect.Effect<A> => {
  let running = 0
  // The requests of one stop must be answered at the same moment, so only the first of them gathers.
  const gathered = Effect.zipWith(flush, Effect.sleep(gatherMs), (result) => result, { concurrent: true })
  const counted = Effect.acquireUseRelease(
    Effect.sync(() => running++),
    (earlier) => (earlier === 0 ? gathered : flush),
    () => Effect.sync(() => running--)
  )
  const others = Effect.gen(function* () {
    while (running > 0) yield* Effect.sleep(othersPollMs)
  })
  return Effect.gen(function* () {
    const [took, result] = yield* Effect.timed(counted)
    yield* Effect.timeoutOption(others, Math.max(0, answerMsMax - Duration.toMillis(took)))
    return result
  })
}
