/** The type of `db.in(queue)`. */

import type { Backlog } from "./administration/backlog.ts"
import type { DeadLetters } from "./administration/deadLetters.ts"
import type { DeleteGroupOptions } from "./administration/deleteGroup.ts"
import type { Pausing } from "./administration/pausing.ts"
import type { QueueCounts } from "./administration/status.ts"
import type { ConsumeOptions, Consumer } from "./consuming/consume.ts"
import type { Job } from "./jobs/Attempt.ts"
import type { Schedules } from "./schedules/schedules.ts"
import type { QueueWriter } from "./sending/send.ts"

/** Sends and consumes the messages of a queue. */
export interface QueueAccess<Input, Output>
  extends QueueWriter<Input>,
    Backlog<Output>,
    DeadLetters<Output>,
    Pausing,
    Schedules<Input, Output> {
  /**
   * Calls `handle` for each message until you call `stop`. If `handle` returns, the message is deleted. If it throws,
   * or returns a failed Exit, or an Effect or a generator without running it, the message is retried later.
   *
   * Each message is processed at least once. It is processed again if this process dies before the message is deleted.
   * A single consumer without `concurrency` gets the messages in the order in which they are due, unless they have
   * a `priority` or a `group`.
   */
  consume(handle: (job: Job<Output, Input>) => unknown, options?: ConsumeOptions): Consumer
  /**
   * Counts the messages in each state, in one snapshot. To find the running messages, it reads the messages that are
   * due within the queue's longest lease.
   */
  counts(): Promise<QueueCounts>
  /**
   * Deletes a group's schedules, its dead letters, and its messages in every state. Returns the number of messages and
   * dead letters. A running handler continues, but is not retried, and its `job.done` rejects. Stop the group's
   * senders first. The call reads the whole queue, usually two or three times, and uses several transactions.
   */
  deleteGroup(group: string, options?: DeleteGroupOptions): Promise<number>
}
