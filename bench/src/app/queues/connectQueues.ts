import type { Task } from "../Task.ts"
import { bullmqQueues } from "./bullmqQueues.ts"
import type { OpenQueue } from "./JobQueue.ts"
import { pgBossQueues } from "./pgBossQueues.ts"
import { reefkvQueues } from "./reefkvQueues.ts"

export const connectQueues = async (task: Task): Promise<OpenQueue> => {
  if (task.system === "bullmq") return bullmqQueues(task)
  return task.system === "pg-boss" ? pgBossQueues(task) : reefkvQueues(task)
}
