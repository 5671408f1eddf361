/** The workloads that need only a simulated cluster, and therefore run in a browser too. */

import type { Workload } from "../Workload.ts"
import { append } from "./append.ts"
import { bank } from "./bank.ts"
import { changes } from "./changes.ts"
import { dual } from "./dual.ts"
import { genericWorkloads } from "./generic/index.ts"
import { group } from "./group/index.ts"
import { health } from "./health/index.ts"
import { leaseWorkloads } from "./leases/index.ts"
import { lifecycle } from "./lifecycle.ts"
import { lookups } from "./lookups.ts"
import { mix, small } from "./mix.ts"
import { narrowLinks } from "./narrowLinks.ts"
import { olderClients } from "./olderClients.ts"
import { raw } from "./raw.ts"
import { reservations } from "./reservations.ts"
import { reshape } from "./reshape.ts"
import { rot, rotOfTwo } from "./rot.ts"
import { workloadsOf } from "./scenarios/calm.ts"
import { scenarios } from "./scenarios/index.ts"
import { membership } from "./scenarios/membership/aimed.ts"
import { merges } from "./scenarios/merge/aimed.ts"
import { elections } from "./scenarios/raft/aimed.ts"
import { reads } from "./scenarios/serving/aimedReads.ts"
import { swaps } from "./scenarios/serving/aimedSwaps.ts"
import { snapshots } from "./scenarios/snapshots/aimed.ts"
import { splits } from "./scenarios/splits/aimed.ts"
import { longChurn } from "./scenarios/transactions/churn.ts"
import { serializable } from "./serializable.ts"
import { singleWrites } from "./singleWrites/index.ts"
import { ttl } from "./ttl.ts"
import { watch } from "./watch.ts"

const checkingLeases = (workload: Workload): Workload => ({
  ...workload,
  options: (seed) => ({ ...workload.options(seed), checksLeases: true })
})

export const clusterWorkloads: ReadonlyArray<Workload> = [
  checkingLeases(mix),
  checkingLeases(small),
  lifecycle,
  changes,
  raw,
  ttl,
  bank,
  append,
  olderClients,
  reshape,
  serializable,
  reservations,
  lookups,
  singleWrites,
  watch,
  dual,
  checkingLeases(reads),
  checkingLeases(elections),
  checkingLeases(splits),
  checkingLeases(merges),
  snapshots,
  membership,
  swaps,
  rot,
  rotOfTwo,
  group,
  health,
  narrowLinks,
  ...leaseWorkloads,
  ...scenarios,
  ...genericWorkloads,
  ...workloadsOf("aging", longChurn)
]
