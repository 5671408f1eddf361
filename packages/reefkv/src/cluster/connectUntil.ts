/**
 * The last step of `open`: connects to the cluster, and retries until a deadline. The cluster was ready before, but it
 * may have lost its leader since, or another process may be taking over the node.
 */
import { errorIn, KvError, type OnEvent } from "@reefkv/database"
import type { SharedNode } from "./SharedNode.ts"

/**
 * The timeout of one attempt. An attempt cannot be cancelled, so it is kept short, in order to notice soon if the node
 * has ended.
 */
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
  // The first attempt gets its full timeout even after the deadline, because the wait for the replicas may have used up
  // the time.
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
