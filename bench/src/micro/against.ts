/**
 * `bench micro --against CHECKOUT`. Each round starts a new process for each checkout, and the two alternate in short trials of
 * each row.
 *
 * The samples of one process are not independent: they share its compiled code, its heap and the layout of its files. Two processes
 * of the same code can differ for as long as they live. So a round yields only one ratio for each row, and the margin comes
 * from the variation between the rounds.
 */
import { existsSync, readFileSync } from "node:fs"
import { join, resolve } from "node:path"
import { type Difference, differenceOf } from "./difference.ts"
import type { Progress } from "./progress.ts"
import { type Part, type Row, type Runner, type RunnerOptions, titleOf } from "./Runner.ts"
import { type MicroResult, measureRow, resultOf, samplesMin, warmUpMsOf } from "./results.ts"
import type { Footprint } from "./Suite.ts"
import type { Trial } from "./sample.ts"
import { startRunner } from "./startRunner.ts"

/** An even number, so that each checkout goes first equally often. The fewest rounds then still yield `samplesMin` samples. */
const trialsPerRound = 2 * Math.ceil(samplesMin / 6)

export type Obstacle = "only in this checkout" | "only in the other checkout" | "measured differently"

export type Comparison = Pick<Row, "name" | "variant" | "unit"> &
  (Difference | { readonly verdict: "not compared"; readonly reason: Obstacle })

export interface Compared {
  readonly results: ReadonlyArray<MicroResult>
  /** The other checkout's figures for the rows that were compared. */
  readonly otherResults: ReadonlyArray<MicroResult>
  readonly comparisons: ReadonlyArray<Comparison>
}

export interface AgainstOptions extends RunnerOptions {
  readonly otherRoot: string
  readonly parts: ReadonlyArray<Part>
  readonly isChosen: (row: Row) => boolean
  readonly rounds: number
  readonly timeMs: number
  readonly progress: Progress
}

/** Returns the absolute path. */
export const checkCheckout = (path: string): string => {
  const root = resolve(path)
  const refuse = (why: string) => new Error(`--against: ${root} ${why}`)
  if (!existsSync(root)) throw refuse("does not exist")
  const manifest = join(root, "bench/package.json")
  if (!existsSync(manifest) || !existsSync(join(root, "bench/src/micro/Suite.ts")))
    throw refuse("is not the root of a ReefKV checkout with microbenchmarks")
  const { version } = JSON.parse(readFileSync(manifest, "utf8")) as { version: string }
  if (Bun.semver.order(version, "0.6.0") < 0)
    throw refuse(`has version ${version}, but bench micro can only run the rows of 0.6 and later`)
  if (!existsSync(join(root, "bench/node_modules/@reefkv/engine")))
    throw refuse("has no installed packages; run `bun install` there first")
  return root
}

export const obstacleOf = (own: Row | undefined, other: Row | undefined): Obstacle | undefined => {
  if (own === undefined) return "only in the other checkout"
  if (other === undefined) return "only in this checkout"
  const isSame = own.revision === other.revision && own.items === other.items && own.unit === other.unit
  return isSame ? undefined : "measured differently"
}

interface Side {
  readonly trials: Array<Trial>
  footprint?: Footprint | undefined
}

/** What the rounds so far have found for a row. Index 0 is this checkout, and index 1 the other. */
interface Tally {
  readonly part: Part
  readonly row: Row
  readonly obstacle: Obstacle | undefined
  readonly sides: readonly [Side, Side]
  readonly ratios: Array<number>
  /** This checkout's figures for a row that cannot be compared. */
  alone?: MicroResult
}

type Pair = readonly [Runner, Runner]

export const compareCheckouts = async (options: AgainstOptions): Promise<Compared> => {
  const { cacheBytes, directory, engines, otherRoot, parts, progress, root, rounds, timeMs } = options
  const tallies: Array<Tally> = []
  const isComparable = ({ obstacle }: Tally): boolean => obstacle === undefined
  for (let round = 0; round < rounds && (round === 0 || tallies.some(isComparable)); round++) {
    await using stack = new AsyncDisposableStack()
    const start = (at: string) => startRunner(at, { root: at, engines, cacheBytes, directory }, stack)
    const pair: Pair = await Promise.all([start(root), start(otherRoot)])
    for (const part of parts) {
      const ofPart = () => tallies.filter((tally) => tally.part === part)
      if (round > 0 && !ofPart().some(isComparable)) continue
      const [own, other] = await Promise.all([pair[0].open(part), pair[1].open(part)])
      if (round === 0) tallies.push(...talliesOf(part, own, other).filter(({ row }) => options.isChosen(row)))
      for (const tally of ofPart()) {
        const isAlone = round === 0 && !isComparable(tally) && tally.obstacle !== "only in the other checkout"
        if (!isAlone && !isComparable(tally)) continue
        progress.show(`round ${round + 1}/${rounds}, ${part.position} ${titleOf(tally.row)}`)
        if (isAlone) tally.alone = await measureRow(pair[0], tally.row, timeMs)
        else await runTrials(pair, tally, timeMs)
      }
      await Promise.all(pair.map((runner) => runner.close()))
    }
  }
  const resultAt = ({ row, sides }: Tally, side: 0 | 1) => resultOf(row, sides[side].trials, sides[side].footprint)
  return {
    results: tallies.flatMap((tally) => (isComparable(tally) ? resultAt(tally, 0) : (tally.alone ?? []))),
    otherResults: tallies.filter(isComparable).map((tally) => resultAt(tally, 1)),
    comparisons: tallies.map(({ obstacle, ratios, row: { name, unit, variant } }) => ({
      name,
      variant,
      unit,
      ...(obstacle === undefined ? differenceOf(ratios) : { verdict: "not compared" as const, reason: obstacle })
    }))
  }
}

const talliesOf = (part: Part, own: ReadonlyArray<Row>, other: ReadonlyArray<Row>): ReadonlyArray<Tally> => {
  const find = (rows: ReadonlyArray<Row>, { name }: Row) => rows.find((row) => row.name === name)
  return [...own, ...other.filter((row) => find(own, row) === undefined)].map((row) => ({
    part,
    row,
    obstacle: obstacleOf(find(own, row), find(other, row)),
    sides: [{ trials: [] }, { trials: [] }],
    ratios: []
  }))
}

/** One round of a row. Each checkout is measured for half of `timeMs`. */
export const runTrials = async (pair: Pair, { ratios, row: { name }, sides }: Tally, timeMs: number): Promise<void> => {
  await Promise.all(pair.map((runner) => runner.prepare(name, warmUpMsOf(timeMs))))
  const trialRatios: Array<number> = []
  for (let trial = 0; trial < trialsPerRound; trial++) {
    for (const side of (trial + ratios.length) % 2 === 0 ? ([0, 1] as const) : ([1, 0] as const))
      sides[side].trials.push(await pair[side].sample(name, timeMs / 2 / trialsPerRound, 1))
    const medianAt = (side: 0 | 1): number => median(sides[side].trials.at(-1)!.samplesMs)
    trialRatios.push(medianAt(0) / medianAt(1))
  }
  ratios.push(median(trialRatios))
  for (const side of [0, 1] as const) sides[side].footprint = await pair[side].finish(name)
}

/** Takes the geometric mean of the two middle values, so that swapping the checkouts inverts a ratio exactly. */
const median = (values: ReadonlyArray<number>): number => {
  const sorted = Float64Array.from(values).sort()
  return Math.sqrt(sorted[(sorted.length - 1) >> 1]! * sorted[sorted.length >> 1]!)
}
