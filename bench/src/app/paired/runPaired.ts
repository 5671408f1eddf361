/** `bench app --paired`: starts a process and a control for each version, and measures a plan's rows. */
import { mkdtemp, rm } from "node:fs/promises"
import { loadavg } from "node:os"
import { join } from "node:path"
import { messageOf } from "@reefkv/wire"
import { peersFolder } from "../peers.ts"
import { runTask, type Setup } from "../runPlan.ts"
import { choosePorts, startServer } from "../servers.ts"
import { present } from "../shops/Shop.ts"
import type { Plan, RowName } from "../suites.ts"
import type { Task } from "../Task.ts"
import { alternate } from "./alternate.ts"
import { canPair, type Pairing, slicingOf } from "./pairedPlans.ts"
import { type Side, startSide } from "./Side.ts"
import { steadyNode } from "./steady.ts"
import { type Comparison, compare, type Timings } from "./verdict.ts"

export interface PairedRow {
  readonly row: RowName
  readonly callsPerSlice: number
  /** Of this version, and then of each other one. */
  readonly slicesMs: ReadonlyArray<Timings>
  /** With each other version, if both have the row. */
  readonly comparisons: ReadonlyArray<Comparison | undefined>
}

export interface PairedRun {
  readonly plan: Plan
  /** The names of the other versions. */
  readonly others: ReadonlyArray<string>
  readonly rows: ReadonlyArray<PairedRow>
  readonly problems: ReadonlyArray<string>
  readonly loadAverageAfter: number
}

const portsPerSide = 3

const othersOf = ({ others }: Setup) =>
  others.map(({ label, reefkvModule }) => ({ name: label ?? "the other", reefkvModule }))

/** Each side loads its own data, so the control also shows the noise that comes from the layout of the files. */
const startSides = async (plan: Plan, setup: Setup, stack: AsyncDisposableStack): Promise<ReadonlyArray<Side>> => {
  const { directory, firstPort, reefkvModule, scale, seconds } = setup
  const { rows, size, suite } = plan
  const steady = { ...setup, node: steadyNode(setup.node) }
  const versions = [{ name: "this version", reefkvModule }, ...othersOf(setup)].flatMap((version) => [
    version,
    { ...version, name: `the control of ${version.name}` }
  ])
  const sides: Array<Side> = []
  for (const [i, version] of versions.entries()) {
    const dataDirectory = await mkdtemp(join(directory, "data-"))
    stack.defer(() => rm(dataDirectory, { recursive: true, maxRetries: 10 }))
    const task: Task = {
      ...{ ...version, suite, rows, size, scale, seconds, peersFolder, dataDirectory },
      phase: "paired",
      system: present(plan.systems[0]),
      resultsFile: "/dev/null",
      profileDirectory: undefined,
      server: undefined
    }
    const ports = choosePorts({ ...setup, firstPort: firstPort && firstPort + portsPerSide * i })
    if (suite === "embedded" || suite === "server") await runTask({ ...task, phase: "load" }, setup, ports)
    const server = stack.use(await startServer(task, steady, ports))
    sides.push(stack.use(startSide({ ...task, server: server?.address }, steady)))
  }
  return sides
}

/** Measures rows on one database for each side. */
async function* measureRows(plan: Plan, setup: Setup, pairing: Pairing): AsyncGenerator<PairedRow> {
  await using stack = new AsyncDisposableStack()
  const sides = await startSides(plan, setup, stack)
  const slicings = plan.rows.map((row) => ({ row, ...slicingOf(row, present(plan.systems[0]), setup.scale, pairing) }))
  const callsMax = Math.max(...slicings.map(({ calls, slices, warmUp }) => calls * (warmUp + slices)))
  await Promise.all(sides.map((side) => side.ask({ type: "open", callsMax })))
  for (const { row, ...slicing } of slicings) {
    const bySide = await alternate(sides, row, slicing, pairing.plantPercent)
    const timingsOf = (version: number): Timings => [bySide[2 * version]!, bySide[2 * version + 1]!]
    const [own, others] = [timingsOf(0), setup.others.map((_, i) => timingsOf(i + 1))]
    const comparisons = others.map((other) =>
      own[0].length > 0 && other[0].length > 0 ? compare(own, other) : undefined
    )
    yield { row, callsPerSlice: slicing.calls, slicesMs: [own, ...others], comparisons }
  }
}

export const runPaired = async (plan: Plan, setup: Setup, pairing: Pairing): Promise<PairedRun> => {
  const rows: Array<PairedRow> = []
  const problems: Array<string> = []
  const left = plan.rows.filter(canPair)
  while (left.length > 0) {
    const together = left.slice(0, plan.suite === "order-entry" ? 1 : undefined)
    try {
      for await (const measured of measureRows({ ...plan, rows: together }, setup, pairing)) {
        rows.push(measured)
        setup.onProgress(`${plan.suite}, ${plan.systems[0]}: ${left.shift()} is measured`)
      }
    } catch (error) {
      // The sides may now hold different data, so the later rows are left out. The earlier ones are still printed.
      problems.push(`${plan.systems[0]}, ${left[0]}: ${messageOf(error)}`)
      break
    }
  }
  return { plan, others: othersOf(setup).map(({ name }) => name), rows, problems, loadAverageAfter: loadavg()[0] ?? 0 }
}
