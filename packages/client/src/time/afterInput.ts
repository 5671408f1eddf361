/**
 * Makes a client read its sockets before it writes to them. While the client's event loop was blocked, a store may have
 * sent its last responses and exited. A write to that socket would fail, and the runtime would then discard the unread
 * responses.
 */
import type { Defer } from "./Defer.ts"

/**
 * If the sockets were not read for this long, they are read before the next write. It is half of the time for which a
 * stopping server still accepts bytes (`CLOSE_MS` in GrpcServer.ts).
 */
const unreadMsMax = 500
/**
 * The maximum number of extra event-loop ticks that a task waits. A program in which every tick is long must still send
 * its requests.
 */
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
