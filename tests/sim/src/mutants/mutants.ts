/** All planted bugs. */

import { inBackups } from "./inBackups.ts"
import { inBlocks } from "./inBlocks.ts"
import { inBurial } from "./inBurial.ts"
import { inClient } from "./inClient.ts"
import { inCollection } from "./inCollection.ts"
import { inDisturbances } from "./inDisturbances.ts"
import { inDual } from "./inDual.ts"
import { inGroup } from "./inGroup.ts"
import { inHandovers } from "./inHandovers.ts"
import { inHealth } from "./inHealth.ts"
import { inJobs } from "./inJobs.ts"
import { inLateRequests } from "./inLateRequests.ts"
import { inLeases } from "./inLeases.ts"
import { inLive } from "./inLive.ts"
import { inMerges } from "./inMerges.ts"
import { inPlacement } from "./inPlacement.ts"
import { inRaft } from "./inRaft.ts"
import { inRecovery } from "./inRecovery.ts"
import { inReferences } from "./inReferences.ts"
import { inRepair } from "./inRepair.ts"
import { inRerunLocks } from "./inRerunLocks.ts"
import { inRoundTrips } from "./inRoundTrips.ts"
import { inRows } from "./inRows.ts"
import { inSerializable } from "./inSerializable.ts"
import { inServices } from "./inServices.ts"
import { inSingleWrites } from "./inSingleWrites.ts"
import { inStores } from "./inStores.ts"
import { inTransactions } from "./inTransactions.ts"
import { inWatches } from "./inWatches.ts"
import type { Mutant } from "./Mutant.ts"

export const mutants: ReadonlyArray<Mutant> = [
  inRaft,
  inStores,
  inMerges,
  inServices,
  inRepair,
  inRecovery,
  inPlacement,
  inBurial,
  inDisturbances,
  inClient,
  inGroup,
  inHealth,
  inDual,
  inTransactions,
  inSerializable,
  inRoundTrips,
  inSingleWrites,
  inRerunLocks,
  inLateRequests,
  inLeases,
  inCollection,
  inBlocks,
  inWatches,
  inBackups,
  inHandovers,
  inLive,
  inRows,
  inReferences,
  inJobs
].flatMap((list) => Object.entries(list).map(([name, mutant]) => ({ name, ...mutant })))
