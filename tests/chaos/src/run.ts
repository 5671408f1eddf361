/**
 * One run: start → faults (clients, nemesis) → heal → wait for complete replicas → read everything → stop cleanly →
 * check. Errors are collected and the run continues as far as possible, because a second error helps to explain the
 * first.
 */
import { readFileSync } from "node:fs"
import { connect, type Kv } from "@reefkv/client"
import { History, Rng, Timestamps } from "@reefkv/sim"
import { Effect } from "effect"
import { administrationStrand, splitTransactional } from "./administration.ts"
import { Bank } from "./Bank.ts"
import { Cluster, type Layout } from "./Cluster.ts"
import { type Counts, runClient } from "./clients.ts"
import { type DisturbOptions, disturb, disturbedSetup } from "./disturb/disturb.ts"
import { firstSplits, Keys } from "./Keys.ts"
import { type FaultCounts, linkStrand, processStrand } from "./nemesis.ts"
import { awaitGroup, nodeStrand } from "./nodeFaults.ts"
import { Once } from "./once.ts"
import { Serializable } from "./Serializable.ts"
import { runTimestampClient } from "./timestamps.ts"
import { awaitNothingPending, awaitWhole, checkTiles, compareFiles, readAll } from "./verdict.ts"

export interface ChaosOptions {
  readonly seed: string
  /** How long faults are added. Start and checks take additional time, with their own limits. */
  readonly seconds: number
  readonly clients: number
  /** The engines of the stores, in turn. */
  readonly engines: ReadonlyArray<string>
  /** Default: `apart`. */
  readonly layout?: Layout
  /** The checkouts whose source the stores or nodes run, in turn. Default: this one. */
  readonly checkouts?: ReadonlyArray<string> | undefined
  /** Harmless disturbances take the place of the faults, and `seconds` is not used. They need the layout `apart`. */
  readonly disturbances?: DisturbOptions | undefined
  readonly print: (line: string) => void
}

export interface ChaosResult {
  /** The errors found; empty after a clean run. */
  readonly broken: ReadonlyArray<string>
  readonly totals: ReadonlyArray<string>
  /** Logs and data of the processes; deleted after a clean run. */
  readonly directory: string
}

/** Large enough for slow machines; a timeout is an error. */
const startTimeoutMs = 60_000
const wholeTimeoutMs = 180_000
const lastCallTimeoutMs = 60_000
const nothingPendingTimeoutMs = 60_000
const clientsEndMs = 120_000
const reportIntervalMs = 5_000
/** Further errors are dropped; the first ones say most. */
const brokenMax = 20
/** Connections that all clients share. */
const connections = 3
const onceWriters = 2
const bankClients = 2
const timestampClients = 2

export const runChaos = async ({
  seed,
  seconds,
  clients,
  engines,
  layout = "apart",
  checkouts,
  disturbances,
  print
}: ChaosOptions): Promise<ChaosResult> => {
  const broken: Array<string> = []
  const onBroken = (what: string): void => {
    if (broken.length >= brokenMax) return
    broken.push(what)
    print(`BROKEN: ${what}`)
  }
  const history = new History()
  const timestamps = new Timestamps()
  const once = new Once()
  const bank = new Bank(onBroken)
  const serializable = new Serializable()
  const faults: FaultCounts = new Map()
  const work: FaultCounts = new Map()
  const counts: Counts = { answered: 0, unknown: 0, failed: 0 }
  const startedMs = performance.now()
  const elapsed = (): string => `${((performance.now() - startedMs) / 1_000).toFixed(0).padStart(4)} s`

  const cluster = await Cluster.start(
    seed,
    engines,
    onBroken,
    startTimeoutMs,
    layout,
    checkouts,
    disturbances && disturbedSetup
  )
  const kvs: Array<Kv> = []
  const keys = new Keys(new Rng(`${seed}/keys`))
  let regions = 0
  let entries = 0
  try {
    const { endpoints } = cluster
    while (kvs.length < connections) {
      kvs.push(
        await connect(endpoints, { connectTimeoutMs: startTimeoutMs, attemptTimeoutMs: 2_000, apiVersion: "V2" })
      )
    }
    const kv = kvs[0]!
    await Effect.runPromise(kv.client.splitRegions(firstSplits, { timeoutMs: startTimeoutMs }))
    await bank.open(kv, startTimeoutMs)
    await splitTransactional(cluster, startTimeoutMs)
    await serializable.open(kv, startTimeoutMs)
    await awaitWhole(cluster, startTimeoutMs)
    print(`${elapsed()}  up: seed ${seed}, logs in ${cluster.directory}`)

    let stopping = false
    const isStopping = (): boolean => stopping
    const parts = { keys, history, counts, stopping: isStopping, onBroken }
    // A disturbed run spends its time on starts and large rows, so it has fewer clients of these kinds.
    const some = (usual: number, fewer: number): number => (disturbances === undefined ? usual : fewer)
    const running = [
      ...Array.from({ length: clients }, (_, i) =>
        runClient({ ...parts, name: `c${i}`, kv: kvs[i % connections]!, rng: new Rng(`${seed}/client/${i}`) })
      ),
      ...Array.from({ length: some(onceWriters, 1) }, (_, i) => once.run(kvs[i % connections]!, isStopping)),
      ...Array.from({ length: some(bankClients, 1) }, (_, i) =>
        bank.run(kvs[i % connections]!, new Rng(`${seed}/bank/${i}`), isStopping)
      ),
      ...kvs
        .slice(0, some(connections, 0))
        .map((one, i) => serializable.run(one, `s${i}`, new Rng(`${seed}/serializable/${i}`), isStopping)),
      // Each stays with one scheduler, so a leader that was paused is asked after its term has ended.
      ...Array.from({ length: some(timestampClients, 0) * endpoints.length }, (_, i) =>
        runTimestampClient({
          address: endpoints[i % endpoints.length]!,
          timestamps,
          rng: new Rng(`${seed}/timestamps/${i}`),
          stopping: isStopping,
          onBroken
        })
      )
    ].map((client) => client.catch((error) => onBroken(`a client threw: ${describe(error)}`)))
    const corrupted = (): number => cluster.links.reduce((sum, link) => sum + link.corrupted, 0)
    const addFaults = async (): Promise<void> => {
      const strands = [
        (layout === "nodes" ? nodeStrand : processStrand)(cluster, new Rng(`${seed}/processes`), faults, onBroken),
        ...(layout === "nodes" ? [] : [linkStrand(cluster, new Rng(`${seed}/links`), faults)]),
        administrationStrand(cluster, new Rng(`${seed}/administration`), work)
      ]
      const line = (): string => {
        const now = strands.map((strand) => strand.now()).filter((text) => text !== "")
        return `${elapsed()}  ${counts.answered} answers, ${counts.unknown} unknown, ${counts.failed} failed; ${timestamps.count} timestamps; ${sum(faults)} faults${now.length === 0 ? "" : `: ${now.join(", ")}`}`
      }
      const endMs = performance.now() + seconds * 1_000
      while (performance.now() < endMs && broken.length === 0) {
        await Bun.sleep(Math.min(reportIntervalMs, Math.ceil(endMs - performance.now())))
        print(line())
      }
      await Promise.all(strands.map((strand) => strand.stop()))
    }
    if (disturbances === undefined) await addFaults()
    else {
      const printNow = (line: string): void => print(`${elapsed()}  ${line}`)
      await attempt(onBroken, () =>
        disturb({ ...disturbances, cluster, kv, seed, counts: faults, print: printNow, onBroken })
      )
    }

    await cluster.heal()
    print(`${elapsed()}  healed`)
    stopping = true
    if (!(await settles(Promise.all(running), clientsEndMs))) onBroken("client calls did not end")
    // Without faults every region must become complete again, and old connections must serve new requests.
    await attempt(onBroken, async () => {
      regions = await awaitWhole(cluster, wholeTimeoutMs)
    })
    if (layout === "nodes") await attempt(onBroken, () => awaitGroup(cluster, wholeTimeoutMs))
    await attempt(onBroken, () => readAll(kv, keys.names, history, lastCallTimeoutMs, onBroken))
    await attempt(onBroken, () => once.verify(kv, lastCallTimeoutMs, onBroken))
    await attempt(onBroken, () => bank.audit(kv, lastCallTimeoutMs))
    await attempt(onBroken, () => serializable.verify(kv, new Rng(`${seed}/serializable`), lastCallTimeoutMs))
    await attempt(onBroken, () => checkTiles(kv, lastCallTimeoutMs, onBroken))
    await attempt(onBroken, async () => {
      await awaitWhole(cluster, wholeTimeoutMs)
    })
    print(`${elapsed()}  ${regions} regions complete again, all keys read`)
    await Promise.all(kvs.map((one) => one.close()))
    await attempt(onBroken, () => awaitNothingPending(cluster, nothingPendingTimeoutMs))
    for (const member of cluster.members) {
      if (!(await member.stop())) onBroken(`${member.name} did not stop cleanly:\n${member.lastLines()}`)
    }
    await attempt(onBroken, async () => {
      entries = await compareFiles(cluster, onBroken)
    })
    checkLogs(cluster, onBroken)
    history.check({ fail: onBroken })
    const totals = [
      ...(disturbances === undefined
        ? [
            `faults: ${sum(faults)} (${listed(faults)}); ${corrupted()} pieces of data corrupted`,
            `administration: ${listed(work)}`
          ]
        : [`disturbances: ${listed(faults)}`]),
      `processes: ${cluster.members.map(({ name, lives }) => `${name} ${lives} lives`).join(", ")}`,
      `operations: ${history.operations} on ${keys.names.length} keys, of them ${counts.unknown} of unknown outcome; ${counts.failed} calls failed without effect`,
      `written once: ${once.acked.length} acknowledged and found, ${once.maybe.length} unknown`,
      `transactions: ${bank.transfers} transfers, ${bank.failed} failed, ${bank.audits} audits found the total`,
      `checked for strict serializability: ${listed(serializable.counts)}`,
      `timestamps: ${timestamps.count}, unique and rising`,
      `replicas: ${regions} regions on three stores, equal in ${entries} entries`,
      `histories too long to check: ${history.undecided}`
    ]
    if (broken.length === 0) cluster.removeFiles()
    return { broken, totals, directory: cluster.directory }
  } finally {
    await Promise.all(kvs.map((one) => one.close()))
    await cluster.close()
  }
}

/** Log lines that must not appear in any run. */
const badLine = /^\s+at .*\(|panic|AssertionError|assertion/i
const damageLine = /is damaged/i

const checkLogs = (cluster: Cluster, onBroken: (what: string) => void): void => {
  for (const { name, logPath, mayReportDamage } of cluster.members) {
    const bad = readFileSync(logPath, "utf8")
      .split("\n")
      .find((line) => badLine.test(line) || (!mayReportDamage && damageLine.test(line)))
    if (bad !== undefined) onBroken(`${name} logged: ${bad}`)
  }
}

const listed = (counts: FaultCounts): string => [...counts].map(([name, count]) => `${name} ${count}`).join(", ")

const sum = (counts: FaultCounts): number => [...counts.values()].reduce((total, count) => total + count, 0)

const describe = (error: unknown): string => (error instanceof Error ? (error.stack ?? error.message) : String(error))

/** An exception counts as an error of the run. */
const attempt = async (onBroken: (what: string) => void, ask: () => Promise<void> | void): Promise<void> => {
  try {
    await ask()
  } catch (error) {
    onBroken(describe(error))
  }
}

const settles = async (work: Promise<unknown>, timeoutMs: number): Promise<boolean> => {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const timer = setTimeout(() => resolve(false), timeoutMs)
  const settled = await Promise.race([work.then(() => true), promise])
  clearTimeout(timer)
  return settled
}
