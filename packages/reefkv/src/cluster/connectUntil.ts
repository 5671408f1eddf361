/** The last step of `open`. The cluster has served, but it may have lost its leader since, or the node may be moving to another process. */
import { errorIn } from "@reefkv/database/internal"
import { KvError, type OnEvent } from "@reefkv/database/internal/api"
import type { SharedNode } from "./SharedNode.ts"

/** An attempt cannot be cancelled, so it is short enough to notice the end of the node. */
const attemptMs = 10_000
const pauseMs = 100

/** `deadlineMs` is on the clock of `performance.now`. */
export const connectUntil = async <Store>(
  deadlineMs: number,
  node: Pick<SharedNode, "ended" | "isEnding">,
  connect: (timeoutMs: number) => Promise<Store>,
  onEvent: OnEvent
): Promise<Store> => {
  const leftMs = () => Math.ceil(deadlineMs - performance.now())
  const nextAttemptMs = () => Math.max(pauseMs, Math.min(attemptMs, leftMs()))
  // The first attempt is never cut short, because the wait for the replicas may have used up the time.
  for (let timeoutMs = attemptMs; ; timeoutMs = nextAttemptMs()) {
    try {
      return await connect(timeoutMs)
    } catch (error) {
      if (node.isEnding) throw (await node.ended) ?? errorIn("open", "the node has ended", "closed")
      if (!(error instanceof KvError) || error.reason !== "unavailable" || leftMs() <= 0) throw error
      onEvent({ type: "node-waits", message: `open waits for the cluster: ${error.message}` })
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
}
