/**
 * Loads upgrades, downgrades, changes of references, bulk deletions, and the counts, status, cleanup and repair of queues
 * on demand, because few processes call them.
 */
import { hold } from "@reefkv/client"
import { copyRowsModule } from "../collections/bulk/copyFrom.ts"
import { loadRowsModule } from "../collections/bulk/loadRowsOnDemand.ts"
import { explainPlanModule } from "../collections/find/explainPlanOnDemand.ts"
import { groupByModule } from "../collections/reports/groupingOnDemand.ts"
import { loadIndexSteps } from "../collections/schemaChanges/loadIndexSteps.ts"
import { consumerLoopModule } from "../queues/consuming/consume.ts"
import { passingFieldsModule } from "../schemas/unknownFields/converted.ts"

type Changes = typeof import("./rareChanges.ts")

let loaded: Changes | undefined

/**
 * Also loads the other code that is imported on demand. A simulation calls this function before its first run,
 * because virtual time does not wait for an import.
 */
export const loadChanges = async (): Promise<Changes> => {
  const modules = [
    loadRowsModule,
    copyRowsModule,
    groupByModule,
    explainPlanModule,
    passingFieldsModule,
    consumerLoopModule
  ]
  await Promise.all([loadIndexSteps(), ...modules.map(({ load }) => load())])
  loaded ??= await import("./rareChanges.ts")
  return loaded
}

/** Lets a call skip its `await`, which would change the order of the events in the run of a seed. */
export const changesIfLoaded = (): Changes | undefined => loaded

/** Returns the changes at once if they are loaded. The process stays alive while they load. */
export const rareChanges = async () => changesIfLoaded() ?? hold(loadChanges())
