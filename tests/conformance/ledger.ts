/**
 * The ledger: all real clients write to one cluster, in each commit mode that they offer, while it is disturbed. Every
 * answer is recorded, and ledgerJudge.ts compares the answers with what is visible afterwards.
 *
 * Keys are `AREA/BUCKET/TRANSACTION/N`. Areas always have their own regions. Splits and merges create and remove the
 * borders between buckets, so the keys of one bucket are always in one region.
 */
import { connect, type Kv, toText } from "@reefkv/client"
import { makeWorkplace } from "@reefkv/node/testing"
import type { Counts } from "./counts.ts"
import { type LedgerCluster, startLedgerCluster } from "./LedgerCluster.ts"
import { type LedgerWriter, startWriter } from "./LedgerWriter.ts"
import {
  type Disturbance,
  type Entry,
  gapsOf,
  judge,
  type Mode,
  type Offers,
  type Phase,
  phases,
  reportOf,
  type Shape,
  shapes,
  type Values,
  type Write
} from "./ledgerJudge.ts"

const areas = ["a", "b", "c"]
const bucketsPerArea = 7
/** In the order of the splits of the healthy phase. */
const borders = Array.from({ length: bucketsPerArea - 1 }, (_, i) => areas.map((area) => `${area}/${i + 1}`)).flat()
/** Each client runs at least this many transactions at a time, so that they can conflict. */
const concurrencyMin = 4
const writePauseMs = 100
const readPauseMs = 50
/** client-go commits in two phases while a far read is pending, so the pause lets it use its other protocols too. */
const farReadPauseMs = 250
/** Ten minutes, as a difference of timestamps. */
const farDistance = 600_000n << 18n
const disturbancePauseMs = 200
/** Rounds of a merge, a leader transfer and a split: before, between and after the restarts. */
const roundsPerPart = 2
/** How long a phase continues after its plan, while the judge finds gaps. */
const extensionMsMax = 60_000
/** Every third value is too long to be stored in its lock. */
const longValueBytes = 300
/** In the disturbed phase, one of this many transactions also writes a key that all of its client's lanes write. */
const contestedOneIn = 5
const writesPerPastRead = 8
const keysPerFinalRead = 500
const readTimeoutMs = 120_000

export interface LedgerProgram extends Offers {
  readonly name: string
  readonly command: (address: string) => ReadonlyArray<string>
}

/** Runs one transaction after the other. */
interface Lane {
  readonly mode: Mode
  readonly writer: LedgerWriter
}

interface Ledger {
  /** Also those without an answer yet. */
  readonly writes: Array<Write>
  readonly entries: Array<Entry>
  readonly disturbances: Array<Disturbance>
  readonly pastReads: Array<{ readonly timestamp: bigint; readonly beganMs: number; readonly values: Values }>
}

const writeOf = (number: number, shape: Shape): Write => {
  const area = areas[number % areas.length]!
  const bucket = number % bucketsPerArea
  const buckets = {
    "one key": [`${area}/${bucket}`],
    "one region": Array.from({ length: 3 }, () => `${area}/${bucket}`),
    // The first key is the primary key for some clients, and the lowest for others.
    "several regions": [area, ...areas].map((one) => `${one}/${bucket}`),
    "changing regions": [bucket, (bucket + 1) % bucketsPerArea].map((one) => `${area}/${one}`)
  }[shape]
  const isLong = Math.floor(number / areas.length) % 3 === 0
  return {
    keys: buckets.map((prefix, i) => `${prefix}/${number}/${i}`),
    value: `value-${number}`.padEnd(isLong ? longValueBytes : 0, ".")
  }
}

const readAt = async (kv: Kv, keys: ReadonlyArray<string>, timestamp?: bigint): Promise<Values> => {
  const found = await kv.snapshot(timestamp === undefined ? {} : { timestamp }).getMany(keys)
  return new Map(found.map((value, i) => [keys[i]!, value === undefined ? undefined : toText(value)]))
}

const runPhase = async (
  phase: Phase,
  { cluster, kv, lanes }: { readonly cluster: LedgerCluster; readonly kv: Kv; readonly lanes: ReadonlyArray<Lane> },
  ledger: Ledger
): Promise<void> => {
  let isOver = false
  let isExtended = false
  const gaps = (): ReadonlyArray<string> => lanes.flatMap(({ mode }) => gapsOf(mode, phase, ledger))
  const repeat = async (pauseMs: number, step: (turn: number) => Promise<void>): Promise<void> => {
    for (let turn = 0; !isOver; turn++) {
      await step(turn)
      await Bun.sleep(pauseMs)
    }
  }
  const write = async ({ mode, writer }: Lane, turn: number): Promise<void> => {
    const shape = shapes[turn % shapes.length]!
    const own = writeOf(ledger.writes.length, shape)
    ledger.writes.push(own)
    const contested = phase === "disturbed" && turn % contestedOneIn === 0 ? [`a/0/${mode.client}`] : []
    const beganMs = performance.now()
    const answer = await writer.commit(mode, { ...own, keys: [...own.keys, ...contested] })
    ledger.entries.push({ ...own, ...answer, mode, shape, phase, beganMs, endedMs: performance.now() })
  }
  const disturb = async (kind: Disturbance["kind"], action: () => Promise<unknown>): Promise<void> => {
    const beganMs = performance.now()
    await action()
    ledger.disturbances.push({ kind, phase, beganMs, endedMs: performance.now() })
  }
  /** These keys have no locks, so the reads never wait. */
  const readOtherKeys = async (): Promise<void> => {
    const timestamp = await kv.snapshot().timestamp()
    await disturb("read of the past", () => readAt(kv, [...areas, ...borders], timestamp))
  }
  const readFarAhead = async (turn: number): Promise<void> => {
    // On a slow machine, a far read is nearly always pending. That must not keep client-go from filling its gaps.
    if (isExtended && !gaps().some((gap) => gap.includes("far read"))) return
    const timestamp = turn % 2 === 0 ? 2n ** 63n - 1n : (await kv.snapshot().timestamp()) + farDistance
    await disturb("far read", () => readAt(kv, [...areas, ...borders], timestamp))
  }
  const readRecentWrites = async (): Promise<void> => {
    // A reader may abort a running transaction, as in TiKV. That must not happen in the healthy phase.
    const recent = (phase === "healthy" ? ledger.entries : ledger.writes).slice(-writesPerPastRead)
    const beganMs = performance.now()
    const timestamp = await kv.snapshot().timestamp()
    const keys = recent.flatMap((one) => one.keys)
    ledger.pastReads.push({ timestamp, beganMs, values: await readAt(kv, keys, timestamp) })
  }
  const change = async (kind: Disturbance["kind"], action: () => Promise<void>): Promise<void> => {
    await Bun.sleep(disturbancePauseMs)
    await disturb(kind, action)
  }
  let rounds = 0
  const runRound = async (): Promise<void> => {
    const border = borders[rounds++ % borders.length]!
    await change("leader transfer", () => cluster.transferLeader(border))
    await change("merge", () => cluster.merge(border))
    await change("split", () => cluster.split(border))
  }
  const runPlan = async (): Promise<void> => {
    if (phase === "healthy") for (const border of borders) await change("split", () => cluster.split(border))
    else {
      for (const how of ["kill", "stop", undefined] as const) {
        for (let i = 0; i < roundsPerPart; i++) await runRound()
        if (how !== undefined) await change(`${how} and restart`, () => cluster.restart(how, "b/0"))
      }
    }
    const endMs = performance.now() + extensionMsMax
    isExtended = true
    while (performance.now() < endMs && gaps().length > 0) {
      await (phase === "healthy" ? Bun.sleep(disturbancePauseMs) : runRound())
    }
  }
  const tasks = [
    runPlan(),
    ...lanes.map((lane) => repeat(writePauseMs, (turn) => write(lane, turn))),
    repeat(readPauseMs, readOtherKeys),
    repeat(farReadPauseMs, readFarAhead),
    repeat(2 * readPauseMs, readRecentWrites)
  ]
  // Only the plan ends by itself, unless a task fails.
  await Promise.race(tasks).finally(() => {
    isOver = true
  })
  await Promise.all(tasks)
}

const modesOf = ({ commits, lockings, name, namesProtocol = false }: LedgerProgram): ReadonlyArray<Mode> =>
  commits.flatMap((commit) => lockings.map((locking) => ({ client: name, commit, locking, namesProtocol })))

const recordAndJudge = async (programs: ReadonlyArray<LedgerProgram>): Promise<Counts> => {
  await using workplace = makeWorkplace()
  await using cluster = await startLedgerCluster(workplace.directory)
  for (const area of areas) await cluster.split(area)
  // Each store leads an area.
  for (const [i, area] of areas.entries()) for (let moves = 0; moves < i; moves++) await cluster.transferLeader(area)
  await using kv = await connect(cluster.address, { timeoutMs: readTimeoutMs })
  await using writers = new AsyncDisposableStack()
  const lanes = programs.flatMap((program) => {
    const writer = writers.use(startWriter(program.name, program.command(cluster.address)))
    const modes = modesOf(program)
    const length = Math.max(concurrencyMin, modes.length)
    return Array.from({ length }, (_, i): Lane => ({ mode: modes[i % modes.length]!, writer }))
  })
  await Promise.all(lanes.map(({ writer }) => writer.ready))

  const ledger: Ledger = { writes: [], entries: [], disturbances: [], pastReads: [] }
  for (const phase of phases) {
    const beganMs = performance.now()
    await runPhase(phase, { cluster, kv, lanes }, ledger)
    const ofPhase = ledger.disturbances.filter((one) => one.phase === phase)
    const counted = Array.from(Map.groupBy(ofPhase, ({ kind }) => kind)).map(([kind, all]) => `${all.length} × ${kind}`)
    console.log(`${phase} phase, ${((performance.now() - beganMs) / 1000).toFixed(1)} s: ${counted.join(", ")}`)
  }

  const keys = ledger.writes.flatMap((write) => write.keys)
  const final = new Map<string, string | undefined>()
  for (let from = 0; from < keys.length; from += keysPerFinalRead) {
    for (const [key, value] of await readAt(kv, keys.slice(from, from + keysPerFinalRead))) final.set(key, value)
  }
  const past = []
  for (const read of ledger.pastReads) {
    past.push({ ...read, repeated: await readAt(kv, [...read.values.keys()], read.timestamp) })
  }
  const reads = { final, past }
  const verdicts = Array.from(new Set(lanes.map(({ mode }) => mode)), (mode) => judge(mode, ledger, reads))
  console.log(reportOf(verdicts))
  const failed = verdicts.filter(({ faults, gaps }) => faults.length + gaps.length > 0).length
  return { passed: verdicts.length - failed, failed, checks: ledger.entries.length }
}

/** Each mode of each client counts as one test. */
export const runLedger = async (programs: ReadonlyArray<LedgerProgram>): Promise<Counts> => {
  if (programs.length === 0) return { passed: 0, failed: 0, checks: 0 }
  console.log(`\n== the ledger, with the servers of ${process.env["TEST_CHECKOUT"] ?? "this checkout"}`)
  const startedMs = performance.now()
  try {
    return await recordAndJudge(programs)
  } catch (error) {
    console.log("FAIL the ledger did not finish:", error)
    return { passed: 0, failed: 1, checks: 0 }
  } finally {
    console.log(`took ${((performance.now() - startedMs) / 1000).toFixed(1)} s`)
  }
}
