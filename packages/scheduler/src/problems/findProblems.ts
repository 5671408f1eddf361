/**
 * What is wrong with the cluster now, and what to do next, for the dashboard and control tools. A pure function of the
 * known stores and regions. An empty result means that all is well.
 */

import { defaultKeyspace, findBackupProblem, omittedKeyspace, reportsOfKeyspace } from "@reefkv/wire"
import { isTombstone } from "../cluster/StoreInfo.ts"
import type { Problem } from "../contract/Problem.ts"
import { gapAdvice, gapText, notableGapMs } from "../time/gap.ts"
import { noticeProblems } from "./faultProblems.ts"
import { foldProblems } from "./foldProblems.ts"
import { findGcProblem } from "./gcProblems.ts"
import { findLocationProblems } from "./locationProblems.ts"
import { problem } from "./problem.ts"
import {
  findDamagedReplicas,
  findDownReplicas,
  findMissingReplicas,
  findNoQuorum,
  findUnreportedRegions
} from "./replicaProblems.ts"
import { type ClusterNow, surveyOf } from "./Survey.ts"
import { findFullDisks, findLowSpace } from "./spaceProblems.ts"
import { findStallProblems } from "./stallProblems.ts"
import { findStoreFaults } from "./storeFaults.ts"
import { findSharedAddresses, findSilentStores, findTooFewStores, findUnknownStores } from "./storeProblems.ts"

export const findProblems = (now: ClusterNow): ReadonlyArray<Problem> => {
  const members = now.stores.filter((store) => !isTombstone(store))
  if (!now.bootstrapped || members.length === 0) {
    return [
      problem("no-store", "no store has joined", "Start a store, with this scheduler's address in `pd.endpoints`.")
    ]
  }
  const survey = surveyOf(now, members)
  const { config, scheduler, verdict } = now
  const { space, staying } = survey
  return foldProblems([
    ...findNoQuorum(survey),
    ...findUnfinishedRestore(now),
    ...findFullDisks(members, space),
    ...findSilentStores(survey),
    ...findUnknownStores(survey),
    ...(verdict === undefined ? [] : findStoreFaults(members, verdict, scheduler, now.leader)),
    ...(scheduler === undefined ? [] : noticeProblems(scheduler, scheduler.notices)),
    ...findDamagedReplicas(survey),
    ...findSharedAddresses(survey),
    ...findDownReplicas(survey),
    ...findTooFewStores(survey),
    ...findMissingReplicas(survey),
    ...findStallProblems(space.stalls, config),
    ...findLocationProblems(config, now.stores, staying, space.regions).map(({ advice, kind, text, ...of }) =>
      problem(kind, text, advice, of)
    ),
    ...findUnreportedRegions(survey),
    ...findLowSpace(members, space),
    ...findUpkeepProblems(now)
  ])
}

function* findUnfinishedRestore(now: ClusterNow): Iterable<Problem> {
  if (now.isHalfRestored === true) {
    yield problem(
      "half-restored",
      "a restore is not finished: a part of the data is missing",
      "If it was interrupted, run it again, or give it up with `reefkv ctl restore --abandon`."
    )
  }
}

/** Finds the problems with backups, garbage collection, the clock and halted scheduling. */
function* findUpkeepProblems(now: ClusterNow): Iterable<Problem> {
  const { config } = now
  for (const report of now.backups ?? []) {
    const ofBackup = findBackupProblem(report, "cluster")
    if (ofBackup !== undefined) yield problem(ofBackup.kind, ofBackup.text, ofBackup.advice)
  }
  // Only a backup of a cluster with API version V2 names its keyspace. `DEFAULT` exists even if no client uses it.
  const { backups = [], keyspaces = [] } = now
  for (const name of backups.some(({ keyspace }) => keyspace !== undefined) ? keyspaces : []) {
    if (name === defaultKeyspace || reportsOfKeyspace(backups, name).length > 0) continue
    const { advice, kind, text } = omittedKeyspace(name)
    yield problem(kind, text, advice)
  }
  const ofGc = now.gc && findGcProblem(now.gc, config)
  if (ofGc !== undefined) yield problem(ofGc.kind, ofGc.text, ofGc.advice, ofGc)
  const { aheadOfClockMs = 0 } = now
  if (Math.abs(aheadOfClockMs) >= notableGapMs) {
    yield problem("clock-set", `the cluster's time is ${gapText(aheadOfClockMs)} the scheduler's clock`, gapAdvice)
  }
  if (config.haltScheduling) {
    yield problem(
      "scheduling-halted",
      "scheduling is halted",
      "No replica is repaired or moved until `halt-scheduling` is off again."
    )
  }
}
