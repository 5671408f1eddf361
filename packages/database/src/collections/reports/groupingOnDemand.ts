/** Imports the code of a list's `groupBy` on demand, because most programs never call it. */
import { onDemand } from "../../calls/onDemand.ts"

export const groupByModule = onDemand(() => import("./groupBy.ts"))

/** The first report waits for the import itself, so that its read keeps its place among the calls of a transaction. */
export const groupingOnDemand: typeof import("./groupBy.ts").grouping = (...args) =>
  groupByModule.loaded?.grouping(...args) ?? (async (pages) => (await groupByModule.load()).grouping(...args)(pages))
