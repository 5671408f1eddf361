/**
 * Makes the leader answer concurrent flush requests at the same moment. If all nodes stop at once, each asks the leader
 * for a flush of the backup. A node stops as soon as it has its answer, which would make the flushes of the other nodes
 * fail. Each answer therefore waits for the requests that arrive a little later, and for all running flushes.
 */
import { Duration, Effect, Latch } from "effect"

/**
 * How long the first request waits for further requests, because the nodes of a cluster do not get their stop signals
 * at exactly the same time.
 */
const gatherMs = 1_000

/**
 * Wraps `flush` so that concurrent calls return together. A call waits for other calls only until `answerMsMax` after
 * its arrival, because its sender would then give up.
 */
export const answeredTogether = <A>(flush: Effect.Effect<A>, answerMsMax: number): Effect.Effect<A> => {
  let running = 0
  const noneRunning = Latch.makeUnsafe(true)
  // Only the first request waits for `gatherMs`. If each request did, they would not be answered at the same moment.
  const gathered = Effect.zipWith(flush, Effect.sleep(gatherMs), (result) => result, { concurrent: true })
  const counted = Effect.acquireUseRelease(
    Effect.sync(() => {
      noneRunning.closeUnsafe()
      return running++
    }),
    (earlier) => (earlier === 0 ? gathered : flush),
    // `openUnsafe` resumes the other requests synchronously, unlike `open`. If they resumed in a later task, the leader
    // could already have its own answer and end its term.
    () => Effect.sync(() => --running === 0 && noneRunning.openUnsafe())
  )
  return Effect.gen(function* () {
    const [took, result] = yield* Effect.timed(counted)
    yield* Effect.timeoutOption(noneRunning.await, Math.max(0, answerMsMax - Duration.toMillis(took)))
    return result
  })
}
