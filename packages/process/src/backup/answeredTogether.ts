/**
 * If all nodes stop at once, each of them asks the leader for a flush. A node that has its answer stops, which would fail the
 * requests of the others. So an answer waits for the requests that arrive a little later, and for the flushes that are running.
 */
import { Duration, Effect, Latch } from "effect"

/** The signals for the nodes of a cluster do not arrive in the same millisecond. */
const gatherMs = 1_000

/** `answerMsMax`: no request waits for others beyond this time after its arrival, since its sender would give up. */
export const answeredTogether = <A>(flush: Effect.Effect<A>, answerMsMax: number): Effect.Effect<A> => {
  let running = 0
  const noneRunning = Latch.makeUnsafe(true)
  // The requests of one stop must be answered at the same moment, so only the first of them gathers.
  const gathered = Effect.zipWith(flush, Effect.sleep(gatherMs), (result) => result, { concurrent: true })
  const counted = Effect.acquireUseRelease(
    Effect.sync(() => {
      noneRunning.closeUnsafe()
      return running++
    }),
    (earlier) => (earlier === 0 ? gathered : flush),
    // Unlike `open`, this resumes the others at once. In a later task, the leader could have its own answer and end its term.
    () => Effect.sync(() => --running === 0 && noneRunning.openUnsafe())
  )
  return Effect.gen(function* () {
    const [took, result] = yield* Effect.timed(counted)
    yield* Effect.timeoutOption(noneRunning.await, Math.max(0, answerMsMax - Duration.toMillis(took)))
    return result
  })
}
