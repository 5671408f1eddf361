/**
 * The systems that benchmarks of clusters measure: etcd, and ReefKV on each engine that a configuration can name. With `--against`
 * each engine is measured twice, with this version of the project and with that of another checkout.
 */
import { join, resolve } from "node:path"
import { engineKinds } from "@reefkv/engine"
import { entryIn } from "../entryIn.ts"
import { temporaryDirectory } from "../process/temporaryDirectory.ts"
import { startDefaultNodes } from "./defaultNodes.ts"
import { etcdVersion, startEtcd } from "./etcd.ts"
import type { Engine } from "./reefkv.ts"
import { reefTarget } from "./reefTarget.ts"
import type { Target } from "./Target.ts"
import { tikvName } from "./tikv.ts"

export const etcdName = "etcd"
export const systemNames = [etcdName, ...engineKinds] as const
export type SystemName = typeof etcdName | Engine

export interface Entrant {
  /** As in the results. */
  readonly name: string
  readonly system: SystemName
  /** The directory of the other checkout; undefined for this version. */
  readonly root: string | undefined
}

/** The name of the other version's cluster with the same engine. */
export const otherName = (engine: string): string => `${engine}, the other`

/** The other version may have fewer engines. */
const enginesOf = async (root: string): Promise<ReadonlyArray<unknown>> => {
  const engine: { readonly engineKinds?: unknown } = await import(entryIn(root, "config", "engine"))
  if (!Array.isArray(engine.engineKinds)) throw new Error(`--against: ${root} does not name its engines`)
  return engine.engineKinds
}

/** The versions of an engine to measure: this one, and the other if there is one that has the engine. */
export const versionsOf = async (engine: Engine, against: string | undefined): Promise<ReadonlyArray<Entrant>> => {
  const own: Entrant = { name: engine, system: engine, root: undefined }
  if (against === undefined) return [own]
  const root = resolve(against)
  if ((await enginesOf(root)).includes(engine)) return [own, { name: otherName(engine), system: engine, root }]
  console.log(`The other checkout has no engine "${engine}".`)
  return [own]
}

export const entrantsOf = async (
  systems: ReadonlyArray<SystemName>,
  against: string | undefined,
  againstSystems: ReadonlyArray<SystemName> = systems
): Promise<ReadonlyArray<Entrant>> => {
  const entrants: Array<Entrant> = []
  for (const system of systems) {
    if (system === tikvName) entrants.push({ name: tikvName, system, root: undefined })
    else if (system !== etcdName)
      entrants.push(...(await versionsOf(system, againstSystems.includes(system) ? against : undefined)))
    else if (etcdVersion() !== undefined) entrants.push({ name: etcdName, system, root: undefined })
    else console.log("etcd is not installed: only ReefKV is measured, without a comparison.")
  }
  return entrants
}

export interface WithTargetsOptions {
  readonly entrants: ReadonlyArray<Entrant>
  /** Parent of the data directories; the system's temporary directory if undefined. */
  readonly parent: string | undefined
}

/** Starts three servers of each system, with default settings, for `use`. Afterwards they are stopped, and their data is deleted. */
export const withTargets = async <A>(
  { entrants, parent }: WithTargetsOptions,
  use: (targets: ReadonlyArray<Target>) => Promise<A>
): Promise<A> => {
  using directory = temporaryDirectory(parent)
  const targets: Array<Target> = []
  try {
    for (const entrant of entrants) targets.push(await start(entrant, directory.path))
    return await use(targets)
  } finally {
    for (const target of targets) await target.close()
  }
}

const start = async ({ name, root, system }: Entrant, directory: string): Promise<Target> => {
  if (system === etcdName) return startEtcd(directory)
  const cluster = await startDefaultNodes({ engine: system, directory: join(directory, name), root })
  return { ...(await reefTarget(cluster, name)), cluster }
}
