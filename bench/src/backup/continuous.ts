/**
 * `bench backup --only continuous`: what a continuous backup into a folder costs.
 *
 * - Two databases run in alternating trials under the same load, one with a backup and one without: embedded, and on three nodes.
 * - The lag is computed afterwards from the archive's files, so it does not depend on what the writer reports.
 * - The embedded database then stays open and idle until the end.
 * - sizes.ts measures a backup and a restore of two sizes.
 */

import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { counted } from "@reefkv/wire"
import { connect, type Database, open } from "reefkv"
import { median } from "../cluster/closedLoop.ts"
import { startDefaultNodes } from "../cluster/defaultNodes.ts"
import { until } from "../process/child.ts"
import { keyOf, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import { type Cell, environment, environmentLine, table, writeJson } from "../report.ts"
import { loop } from "../txn/loop.ts"
import type { BackupOptions } from "./backup.ts"
import { costParts, measureCosts } from "./costs.ts"
import { measureDurable } from "./durable.ts"
import { filesIn, lagsOf, type Period } from "./lags.ts"
import { measureRestores, restoreParts } from "./restores.ts"
import { measureSizes } from "./sizes.ts"

export const continuousParts = ["embedded", "nodes", "durable", "sizes", ...restoreParts, ...costParts] as const

const keys = 20_000
const valueBytes = 256
/** A trial ends just after its third object of the log, so that it pays for nearly all of its own uploads. */
const trialSeconds = 1.6
const trialsPerRound = 4
/** After the trials the load runs without a pause for the rest of this time, so that a lag can build up. */
const loadSecondsPerRound = 17
const steadySecondsMin = 3
/** Three nodes compile their code at the same time, which takes longer. */
const warmUpSeconds = { embedded: 3, "three nodes": 10 }
const waitMsMax = 60_000
/** The project's goals. */
const rateGoal = 0.85
const lagSecondsGoal = 3
const timelyShareGoal = 0.99

type Rows = Array<ReadonlyArray<Cell>>

interface Comparison {
  readonly rows: Rows
  /** See `lagsOf`. */
  readonly lags: ReadonlyArray<number>
}

interface Contestant {
  readonly db: Database
  /** The processes of a cluster. */
  readonly pids: ReadonlyArray<number>
}

interface Trial {
  /** Transactions per second, and the CPU time of each. */
  readonly rate: number
  readonly micros: number
}

/** The trials must be equally long. */
const meanOf = (trials: ReadonlyArray<Trial>): Trial => {
  const rates = trials.reduce((sum, { rate }) => sum + rate, 0)
  return {
    rate: rates / trials.length,
    micros: trials.reduce((sum, { micros, rate }) => sum + micros * rate, 0) / rates
  }
}

const untilCurrent = (db: Database) =>
  until("a current backup", waitMsMax, async () => {
    const status = await db.backupStatus()
    return status?.state === "following" && status.lagMs === 0 ? true : undefined
  })

const compareRates = async (
  name: keyof typeof warmUpSeconds,
  contestants: { readonly plain: Contestant; readonly backedUp: Contestant; readonly archive: string },
  { concurrency, rounds }: BackupOptions
): Promise<Comparison> => {
  const { archive, backedUp, plain } = contestants
  const random = seededRandom(seedDefault)
  const valueOf = valuesOf(random, valueBytes)
  const periods: Array<Period> = []
  const load = async ({ db, pids }: Contestant, seconds: number): Promise<Trial> => {
    let next = Math.floor(random() * keys)
    // Neighboring callers get distant keys, and no two transactions conflict.
    const call = () => {
      const key = keyOf((next++ * 7_919) % keys)
      return db.raw.transaction((tx) => tx.put(key, valueOf()))
    }
    const fromMs = Date.now()
    const round = await loop(call, concurrency, seconds, pids)
    if (db === backedUp.db) periods.push({ fromMs, untilMs: Date.now() })
    return { rate: round.keysPerSecond, micros: round.serverMicros + round.clientMicros }
  }
  await untilCurrent(backedUp.db)
  for (const contestant of [backedUp, plain]) await load(contestant, warmUpSeconds[name])
  const trials: Array<{ readonly during: Trial; readonly without: Trial }> = []
  for (let trial = 0; trial < trialsPerRound * rounds; trial++) {
    trials.push({ during: await load(backedUp, trialSeconds), without: await load(plain, trialSeconds) })
  }
  const loadedSeconds = warmUpSeconds[name] + trials.length * trialSeconds
  await load(backedUp, Math.max(steadySecondsMin, loadSecondsPerRound * rounds - loadedSeconds))
  await untilCurrent(backedUp.db)
  const lags = await lagsOf(archive, periods)
  // All trials count, because a median would hide work that is done only in some of them.
  const during = meanOf(trials.map((trial) => trial.during))
  const without = meanOf(trials.map((trial) => trial.without))
  const rows = [
    [`${name}: transactions per second without a backup`, without.rate],
    [`${name}: transactions per second with a backup`, during.rate, during.rate / without.rate, `at least ${rateGoal}`],
    [
      `${name}: the same in the median trial`,
      undefined,
      median(trials.map((trial) => trial.during.rate / trial.without.rate))
    ],
    [`${name}: CPU time per transaction with a backup, µs`, during.micros, during.micros / without.micros],
    [`${name}: highest lag within a second, median of ${lags.length} seconds, s`, median(lags) / 1_000],
    [`${name}: highest lag of all, s`, Math.max(...lags) / 1_000]
  ]
  return { rows, lags }
}

const onNodes = async (directory: string, options: BackupOptions): Promise<Comparison> => {
  const archive = join(directory, "archive-of-nodes")
  await using stack = new AsyncDisposableStack()
  const start = async (name: string, flags: ReadonlyArray<string>): Promise<Contestant> => {
    const cluster = await startDefaultNodes({ engine: options.engine, directory: join(directory, name), flags })
    stack.defer(() => cluster.stop())
    const db = stack.use(await connect(cluster.schedulerAddress))
    return { db, pids: cluster.stores.map(({ child }) => child.pid) }
  }
  const [plain, backedUp] = await Promise.all([start("plain-nodes", []), start("nodes", ["--backup.to", archive])])
  return await compareRates("three nodes", { plain, backedUp, archive }, options)
}

export const benchContinuous = async (options: BackupOptions, parts: ReadonlyArray<string>): Promise<void> => {
  console.log(environmentLine(environment(undefined)))
  await using stack = new AsyncDisposableStack()
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-continuous-"))
  stack.defer(() => rm(directory, { recursive: true, force: true }))
  const rows: Rows = []
  const lags: Array<number> = []
  const add = (comparison: Comparison): void => {
    rows.push(...comparison.rows)
    lags.push(...comparison.lags)
  }
  const archive = join(directory, "archive")
  let idle: { readonly sinceMs: number; readonly files: number } | undefined
  if (parts.includes("embedded")) {
    await using plain = await open(join(directory, "plain"))
    const db = stack.use(await open(join(directory, "embedded"), { backup: { to: archive } }))
    const contestants = { plain: { db: plain, pids: [] }, backedUp: { db, pids: [] }, archive }
    add(await compareRates("embedded", contestants, options))
    idle = { sinceMs: performance.now(), files: filesIn(archive).length }
  }
  if (parts.includes("nodes")) add(await onNodes(directory, options))
  if (lags.length > 0) {
    const timely = lags.filter((ms) => ms <= lagSecondsGoal * 1_000).length
    rows.push([
      `seconds under load in which the archive was at most ${lagSecondsGoal} s behind`,
      `${timely} of ${lags.length}`,
      timely / lags.length,
      `at least ${timelyShareGoal}`
    ])
  }
  if (parts.includes("durable")) rows.push(...(await measureDurable(directory, options.rounds)))
  if (parts.includes("sizes")) rows.push(...(await measureSizes(directory, options.megabytes)))
  rows.push(...(await measureRestores(directory, parts, options)))
  rows.push(...(await measureCosts(parts, options.against)))
  if (idle !== undefined && parts.length > 1) {
    const seconds = Math.round((performance.now() - idle.sinceMs) / 1_000)
    rows.push([
      `objects of an idle database in ${seconds} s`,
      String(filesIn(archive).length - idle.files),
      undefined,
      "0"
    ])
  }
  console.log(
    `\ncontinuous backup, ${counted(options.concurrency, "caller")}, ${trialsPerRound * options.rounds} trials`
  )
  console.log(table(["", "", "ratio", "goal"], rows))
  await writeJson(options.json, { bench: "continuous backup", environment: environment(undefined), options, rows })
}
