/** The measured program: `node runPhase.mjs TASK` runs one phase of one system. */
import type { Phase, Task } from "../Task.ts"
import { readAged } from "./agedRows.ts"
import { serveConsumers } from "./consumers.ts"
import { measureHotRow, serveRestocks } from "./hotRow.ts"
import { measureInbox } from "./inboxRows.ts"
import { measureJobs } from "./jobRows.ts"
import { measureOrderEntry } from "./orderEntryRows.ts"
import { clearOrders, countAfterWrites, loadOrders, reportBySql, streamOrders, useOrders } from "./orderRows.ts"
import { ownDirectory } from "./ownDirectory.ts"

const phases: Readonly<Record<Phase, (task: Task) => Promise<void>>> = {
  load: loadOrders,
  stream: streamOrders,
  sql: reportBySql,
  use: useOrders,
  count: countAfterWrites,
  aged: readAged,
  clear: clearOrders,
  jobs: measureJobs,
  "hot-row": measureHotRow,
  "order-entry": measureOrderEntry,
  inbox: measureInbox,
  paired: async (task) => (await import("../paired/serveSlices.ts")).serveSlices(task),
  own: ownDirectory,
  consume: serveConsumers,
  restock: serveRestocks
}

const task = JSON.parse(process.argv[2]!) as Task
await phases[task.phase](task)
// The connections of the job systems are still open.
process.exit(0)
