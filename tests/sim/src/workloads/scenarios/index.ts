/**
 * The list of all scenarios, each of which runs on a whole simulated cluster. The folders group them by subject. To add
 * a file, add a line to one of the two lists below.
 */
import type { Workload } from "../../Workload.ts"
import { weakOptions, workloadsOf } from "./calm.ts"
import { damage } from "./damage/detection.ts"
import { failedReads } from "./damage/failedReads.ts"
import { hardRecoveries } from "./damage/hardRecoveries.ts"
import { lostQuorum } from "./damage/lostQuorum.ts"
import { lostWrites } from "./damage/lostWrites.ts"
import { majority } from "./damage/majority.ts"
import { olderCopies } from "./damage/olderCopies.ts"
import { replacement } from "./damage/replacement.ts"
import { twoReplicas } from "./damage/twoReplicas.ts"
import { failover } from "./group/failover.ts"
import { clocks } from "./leases/clocks.ts"
import { lifecycle } from "./leases/lifecycle.ts"
import { oldTimestamps } from "./leases/oldTimestamps.ts"
import { promises } from "./leases/promises.ts"
import { rawReads } from "./leases/rawReads.ts"
import { timestamps } from "./leases/timestamps.ts"
import { listedRawWrites } from "./listedRawWrites.ts"
import { confChanges } from "./membership/confChanges.ts"
import { growth } from "./membership/growth.ts"
import { membership } from "./membership/laggingPeers.ts"
import { pendingChanges } from "./membership/pendingChanges.ts"
import { quorums } from "./membership/quorums.ts"
import { forgottenMerges } from "./merge/forgotten.ts"
import { laggingMerges } from "./merge/lagging.ts"
import { mergeOrders } from "./merge/orders.ts"
import { mergeRaces } from "./merge/races.ts"
import { mergeTransactions } from "./merge/transactions.ts"
import { crashAtBootstrap, crashes } from "./processes/crashes.ts"
import { deadStores } from "./processes/deadStores.ts"
import { scaleIn } from "./processes/scaleIn.ts"
import { stops } from "./processes/stops.ts"
import { elections } from "./raft/elections.ts"
import { hibernation } from "./raft/hibernation.ts"
import { replication } from "./raft/replication.ts"
import { burial } from "./removal/burial.ts"
import { removedPeers } from "./removal/removedPeers.ts"
import { stalePeers } from "./removal/stalePeers.ts"
import { tombstones } from "./removal/tombstones.ts"
import { balance } from "./scheduling/balance.ts"
import { halfBroken } from "./scheduling/halfBroken.ts"
import { heartbeats } from "./scheduling/heartbeats.ts"
import { lateHeartbeats } from "./scheduling/lateHeartbeats.ts"
import { operators } from "./scheduling/operators.ts"
import { placement } from "./scheduling/placement.ts"
import { repair } from "./scheduling/repair.ts"
import { clients } from "./serving/clients.ts"
import { proposals } from "./serving/proposals.ts"
import { reads } from "./serving/reads.ts"
import { severalLeaders } from "./serving/severalLeaders.ts"
import { stalledReaders } from "./serving/stalledReaders.ts"
import { storage } from "./serving/storage.ts"
import { serving } from "./serving/underLoad.ts"
import { direct } from "./snapshots/direct.ts"
import { snapshotLogs } from "./snapshots/logs.ts"
import { slowLinks } from "./snapshots/slowLinks.ts"
import { staging } from "./snapshots/staging.ts"
import { transfers } from "./snapshots/transfers.ts"
import { earlyChildren } from "./splits/earlyChild.ts"
import { splits } from "./splits/faults.ts"
import { forgottenSplits } from "./splits/forgotten.ts"
import { idsAndEpochs } from "./splits/idsAndEpochs.ts"
import { blocks } from "./transactions/blocks.ts"
import { cachedVersions } from "./transactions/cachedVersions.ts"
import { checkedReads } from "./transactions/checkedReads.ts"
import { churn } from "./transactions/churn.ts"
import { collection } from "./transactions/collection.ts"
import { commits } from "./transactions/commits.ts"
import { firstReads } from "./transactions/firstReads.ts"
import { hotRows } from "./transactions/hotRows.ts"
import { largeRerunLocks } from "./transactions/largeRerunLocks.ts"
import { transactions } from "./transactions/locks.ts"
import { lostAnswers } from "./transactions/lostAnswers.ts"
import { rangeDeletions } from "./transactions/rangeDeletions.ts"
import { rerunLocks } from "./transactions/rerunLocks.ts"
import { slowDisks } from "./transactions/slowDisks.ts"
import { spares } from "./transactions/spares.ts"
import { storeTimestamps } from "./transactions/storeTimestamps.ts"
import { turns } from "./transactions/turns.ts"
import { waitingReaders } from "./transactions/waitingReaders.ts"
import { wideValues } from "./transactions/wideValues.ts"

const files = [
  splits,
  forgottenSplits,
  earlyChildren,
  mergeOrders,
  mergeRaces,
  laggingMerges,
  forgottenMerges,
  mergeTransactions,
  stalePeers,
  membership,
  confChanges,
  reads,
  heartbeats,
  elections,
  hibernation,
  replication,
  storage,
  stops,
  deadStores,
  scaleIn,
  operators,
  staging,
  direct,
  snapshotLogs,
  slowLinks,
  tombstones,
  burial,
  replacement,
  repair,
  lostQuorum,
  hardRecoveries,
  pendingChanges,
  serving,
  severalLeaders,
  stalledReaders,
  damage,
  failedReads,
  lostWrites,
  twoReplicas,
  majority,
  olderCopies,
  balance,
  placement,
  halfBroken,
  clients,
  failover,
  transactions,
  cachedVersions,
  collection,
  churn,
  blocks,
  commits,
  lostAnswers,
  firstReads,
  storeTimestamps,
  checkedReads,
  rangeDeletions,
  waitingReaders,
  wideValues,
  hotRows,
  turns,
  spares,
  rerunLocks,
  largeRerunLocks,
  promises,
  lifecycle,
  clocks,
  timestamps,
  rawReads,
  listedRawWrites,
  oldTimestamps,
  slowDisks
]
/**
 * Scenarios for mistakes that similar systems have made. Their names begin with `weak/`, and they run with
 * `weakOptions`.
 */
const weakFiles = [lateHeartbeats, idsAndEpochs, proposals, removedPeers, transfers, quorums, crashes]

export const scenarios: ReadonlyArray<Workload> = [
  ...files.flatMap((file) => workloadsOf("scenario", file)),
  ...growth,
  ...weakFiles.flatMap((file) => workloadsOf("weak", file, weakOptions)),
  crashAtBootstrap
]
