/** All workloads. */

import type { Workload } from "../Workload.ts"
import { backup } from "./backup/index.ts"
import { clusterWorkloads } from "./clusterWorkloads.ts"
import { deploys, durable } from "./deploys/index.ts"
import { standbys } from "./deploys/standbys.ts"
import { disturbedWorkloads } from "./disturbed/index.ts"
import { embeddedWatch } from "./embeddedWatch.ts"
import { feedHistory } from "./feedHistory.ts"
import { genericRuns } from "./generic/index.ts"
import { late, lateAndCalmer } from "./late.ts"
import { recovery } from "./recovery/index.ts"

const plainWorkloads: ReadonlyArray<Workload> = [
  ...clusterWorkloads,
  backup,
  deploys,
  durable,
  standbys,
  embeddedWatch,
  feedHistory,
  recovery,
  ...disturbedWorkloads
]

/** These workloads check their clients' results, and need none of their faults for that. */
const calmable = ["append", "bank", "lookups", "older-clients", "raw", "reservations", "serializable", "single-writes"]
/** The scripts of these workloads expect exactly their own faults, or their clients use no network. */
const withoutLate = [
  "scenario",
  "weak",
  "aging",
  "generic",
  "disturbed",
  "health",
  "leases",
  "recovery",
  "deploys",
  "durable",
  "standbys",
  "embedded-watch"
]

const lateOf = (workload: Workload): ReadonlyArray<Workload> => {
  if (calmable.includes(workload.name)) return [lateAndCalmer(workload)]
  const isRandom = genericRuns.some(({ name }) => workload.name === `generic/${name}`)
  return isRandom || !withoutLate.includes(workload.name.replace(/\/.*/, "")) ? [late(workload)] : []
}

export const workloads: ReadonlyArray<Workload> = [...plainWorkloads, ...plainWorkloads.flatMap(lateOf)]

/**
 * Returns true if `name` is the workload's name or one of its path prefixes. For example, `scenario` matches every
 * `scenario/…`.
 */
export const isNamed = (workload: { readonly name: string }, name: string): boolean =>
  workload.name === name || workload.name.startsWith(`${name}/`)

export const workloadsNamed = (name: string): ReadonlyArray<Workload> => workloads.filter((one) => isNamed(one, name))

export const workloadNamed = (name: string): Workload | undefined => workloads.find((one) => one.name === name)
