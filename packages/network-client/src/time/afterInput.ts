/**
 * A client reads its sockets before it writes to them. While its event loop was blocked, a store may have sent its last answers and
 * exited. A write to that socket would fail, and the runtime would then discard the unread answers.
 */
import type { Defer } from "./Defer.ts"

/** Half of the time for which a server that stops still accepts bytes (`CLOSE_MS` in GrpcServer.ts). */
const unreadMsMax = 500
/** A program in which every event-loop tick is that long must still send its requests. */
const extraLoopTicksMax = 2

/** As `defer`, but the task waits for another event-loop tick unless the sockets were read a moment ago. */
export const afterInput = (defer: Defer, nowMs: () => number): Defer => {
  let readAfterMs = Number.NEGATIVE_INFINITY
  const run = (task: () => void, loopTicks: number): void => {
    const atMs = nowMs()
    if (atMs - readAfterMs < unreadMsMax || loopTicks === extraLoopTicksMax) task()
    else {
      defer(() => {
        readAfterMs = atMs
        run(task, loopTicks + 1)
      })
    }
  }
  return (task) => defer(() => run(task, 0))
}
