/** All workloads. */

import type { Workload } from "../Workload.ts"
import { backup } from "./backup/index.ts"
import { clusterWorkloads } from "./clusterWorkloads.ts"
import { deploys, durable } from "./deploys/index.ts"
import { disturbedWorkloads } from "./disturbed/index.ts"
import { embeddedWatch } from "./embeddedWatch.ts"
import { feedHistory } from "./feedHistory.ts"

export const workloads: ReadonlyArray<Workload> = [
  ...clusterWorkloads,
  backup,
  deploys,
  durable,
  embeddedWatch,
  feedHistory,
  ...disturbedWorkloads
]

/**
 * Returns true if `name` is the workload's name or one of its path prefixes. For example, `scenario` matches every
 * `scenario/…`.
 */
export const isNamed = (workload: { readonly name: string }, name: string): boolean =>
  workload.name === name || workload.name.startsWith(`${name}/`)

export const workloadsNamed = (name: string): ReadonlyArray<Workload> => workloads.filter((one) => isNamed(one, name))

export const workloadNamed = (name: string): Workload | undefined => workloads.find((one) => one.name === name)
