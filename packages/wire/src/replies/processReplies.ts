/** The one ReplyMemory of this process, which all its ports and the guests of its directories share. */
import { type MemoryPlan, replyBytesOf, usualPlan } from "../internal/memory.ts"
import { ReplyMemory } from "./ReplyMemory.ts"

interface Timers {
  readonly setImmediate: (task: () => void) => unknown
  readonly setTimeout: (task: () => void, ms: number) => { unref?(): unknown }
}

let memory: ReplyMemory | undefined

/** A plan that comes from a setting or from a container's limit sizes the budget. The first caller's timers are used. */
export const processReplies = (plan: MemoryPlan = usualPlan, timers: Timers = globalThis): ReplyMemory => {
  memory ??= new ReplyMemory(replyBytesOf(plan), (ms, task) => {
    if (ms === 0) timers.setImmediate(task)
    else timers.setTimeout(task, ms).unref?.()
  })
  if (plan !== usualPlan) memory.limitBytes = replyBytesOf(plan)
  return memory
}
