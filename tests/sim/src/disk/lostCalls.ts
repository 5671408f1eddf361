import type { DiskCall } from "@reefkv/sim"

/** Returns the writes and the log compactions that a later crash in the run undoes. */
export const lostCalls = (calls: ReadonlyArray<DiskCall>): ReadonlySet<DiskCall> => {
  const lost = new Set<DiskCall>()
  let writes: Array<DiskCall> = []
  let compactions: Array<DiskCall> = []
  for (const call of calls) {
    const { type } = call
    if (type === "crash")
      for (const one of [...writes.slice(call.keepWrites), ...(call.keepCompactions ? [] : compactions)]) lost.add(one)
    if (type === "write" && !call.sync) writes.push(call)
    else if (type === "compact") compactions.push(call)
    else if (type === "crash" || type === "open" || type === "sync" || type === "write") writes = []
    if (type === "crash" || type === "append" || type === "destroy") compactions = []
  }
  return lost
}
