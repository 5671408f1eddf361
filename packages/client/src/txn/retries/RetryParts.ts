import type { Holds } from "../history/Holds.ts"
import type { QueueParts } from "../locks/QueueWait.ts"
import type { RerunQueue } from "./RerunQueue.ts"

/** The client's state that retries use. */
export interface RetryParts extends QueueParts {
  readonly holds: Holds
  readonly reruns: RerunQueue
}
