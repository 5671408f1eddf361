/** Plays the life of one seed. After each step, one of the servers must read exactly what the model has. */

import { mkdtempSync, rmSync, type Stats } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import { checkAll, expectEntries, patienceMs } from "./checks.ts"
import { Fleet } from "./Fleet.ts"
import { Model } from "./Model.ts"
import { beginFrom } from "./origins.ts"
import { planOf } from "./plan.ts"
import * as history from "./steps/history.ts"
import * as jobs from "./steps/jobs.ts"
import * as operations from "./steps/operations.ts"
import * as space from "./steps/space.ts"
import * as traffic from "./steps/traffic.ts"

const steps = { ...history, ...jobs, ...operations, ...space, ...traffic }

/** What the steps share. The optional fields are left by one step for a later one. */
export interface Life {
  readonly root: string
  readonly fleet: Fleet
  model: Model
  /** Notes that something has happened, and returns how often it has. */
  readonly count: (name: string) => number
  audit?: { readonly timestamp: bigint; readonly model: Model }
  lastBackup?: { readonly folder: string; readonly model: Model }
  beforePurge?: {
    readonly isRaw: boolean
    readonly file: Stats
    readonly regions: Set<number>
    readonly timestamp: bigint
  }
}

export interface LifeOptions {
  readonly seed: number
  readonly origin: string
  readonly episodes: ReadonlyArray<string>
}

/** Lists of writes are only counted. The seed has them. */
const lineOf = ({ lanes, type, writes, ...fields }, i: number) => {
  const calls = (writes ?? lanes?.flat())?.length
  return `${String(i + 1).padStart(3)} ${type} ${JSON.stringify({ calls, ...fields })}`
}

/** Returns how often each thing has happened. Throws an error that has the seed, the steps so far, and the command to repeat them. */
export const live = async ({ episodes, origin, seed }: LifeOptions, onStep = (_line: string) => {}) => {
  const plan = planOf(seed, episodes)
  const root = mkdtempSync(join(tmpdir(), "reefkv-life-"))
  const counts: Record<string, number> = {}
  const count = (name: string) => {
    counts[name] = (counts[name] ?? 0) + 1
    return counts[name]
  }
  const fault = Promise.withResolvers<never>()
  const onFault = (message: string) => fault.reject(new Error(message))
  let timer: Timer | undefined
  const lines: Array<string> = []

  const play = async (life: Life) => {
    const { fleet } = life
    const inherited = await beginFrom(origin, fleet.directory)
    await fleet.fill()
    for (const [i, step] of plan.steps.entries()) {
      lines.push(lineOf(step, i))
      onStep(lines.at(-1))
      timer.refresh()
      await steps[step.type](life, step)
      await checkAll(life, fleet.servers[i % fleet.servers.length])
    }
    expectEntries("the data of the release", await fleet.servers[0].ask("readInherited"), inherited)
    await fleet.closeAll()
    const missing = plan.required.filter((name) => !(name in counts))
    if (missing.length > 0) throw new Error(`this has not happened: ${missing.join(", ")}`)
  }

  try {
    timer = setTimeout(() => onFault("the step does not end"), scaled(2 * patienceMs))
    await using fleet = new Fleet(join(root, "app.db"), onFault, count)
    await Promise.race([play({ root, fleet, count, model: new Model() }), fault.promise])
    return counts
  } catch (error) {
    const command = `bun tests/product/life/main.ts --seed ${seed} --from ${origin} --only ${episodes.join()}`
    const parts = [
      `The life of seed ${seed} has failed in its last step:`,
      ...lines,
      error.message,
      `To repeat it: ${command}`
    ]
    throw new Error(parts.join("\n"))
  } finally {
    clearTimeout(timer)
    if (process.env["TEST_KEEP_FILES"] === undefined) rmSync(root, { recursive: true, force: true })
  }
}
