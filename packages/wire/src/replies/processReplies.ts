/**
 * The single `ReplyMemory` of this process. It is shared by all listening ports, and by the guests (other processes)
 * that use this process's data directories.
 */
import { type MemoryPlan, replyBytesOf, usualPlan } from "../memory.ts"
import { ReplyMemory } from "./ReplyMemory.ts"

interface Timers {
  readonly setImmediate: (task: () => void) => unknown
  readonly setTimeout: (task: () => void, ms: number) => { unref?(): unknown }
}

let memory: ReplyMemory | undefined

/**
 * Returns the process's `ReplyMemory`, and creates it on the first call with that caller's timers. A `plan` other than
 * the default, which comes from a setting or a container's memory limit, resizes the budget.
 */
export const processReplies = (plan: MemoryPlan = usualPlan, timers: Timers = globalThis): ReplyMemory => {
  memory ??= new ReplyMemory(replyBytesOf(plan), (ms, task) => {
    if (ms === 0) timers.setImmediate(task)
    else timers.setTimeout(task, ms).unref?.()
  })
  if (plan !== usualPlan) memory.limitBytes = replyBytesOf(plan)
  return memory
}
