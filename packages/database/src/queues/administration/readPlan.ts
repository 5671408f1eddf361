/**
 * Executes a `ReadPlan` on a snapshot. A plan describes a search of a queue without doing I/O, so that programs can
 * share it with `ctl` and the dashboard.
 */
import type { KvSnapshot } from "@reefkv/client"
import type { ReadPlan } from "../../inspect/browse/ReadPlan.ts"

export const readPlan = async <A>(snapshot: KvSnapshot, plan: ReadPlan<A>): Promise<A> => {
  for (let step = plan.next(); ; step = plan.next()) {
    if (step.done) return step.value
    const read = step.value
    if ("keys" in read) read.receive(await snapshot.getMany(read.keys))
    else {
      for await (const page of snapshot.scan(read.scan).pages()) {
        if (!page.every(([key, value]) => read.visit(key, value))) break
      }
    }
  }
}
