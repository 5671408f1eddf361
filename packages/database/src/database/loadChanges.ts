/**
 * Loads upgrades, downgrades, changes of references, bulk deletions and the repair of old queues on demand, because few
 * processes call them.
 */
import { importLoadRows } from "../collections/bulk/loadRowsOnDemand.ts"
import { importGrouping } from "../collections/reports/groupingOnDemand.ts"
import { loadIndexSteps } from "../collections/schemaChanges/loadIndexSteps.ts"

type Changes = typeof import("./rareChanges.ts")

let loaded: Changes | undefined

/**
 * Also loads the steps of the `Indexer`, `load` and `groupBy`. A simulation calls this function before its first run,
 * because virtual time does not wait for an import.
 */
export const loadChanges = async (): Promise<Changes> => {
  await Promise.all([loadIndexSteps(), importLoadRows(), importGrouping()])
  loaded ??= await import("./rareChanges.ts")
  return loaded
}

/** Lets a call skip its `await`, which would change the order of the events in the run of a seed. */
export const changesIfLoaded = (): Changes | undefined => loaded
