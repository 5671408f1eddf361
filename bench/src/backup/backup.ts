/**
 * `bench backup`: how fast a cluster is backed up, and what its clients notice.
 *
 *   without clients, alternating: write a plain file ─▶ back up
 *   under load, alternating:      some seconds of a backup ─▶ some seconds without one
 *
 * The backup is the command that operators run, as a process of its own. Its speed is compared with the plain file on the same disk.
 */

import { existsSync, readdirSync, statSync } from "node:fs"
import { mkdtemp, open, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { connect, type Kv } from "@reefkv/client"
import { counted } from "@reefkv/wire"
import { median } from "../cluster/closedLoop.ts"
import { keepRegions } from "../cluster/keepRegions.ts"
import { type Engine, startReef } from "../cluster/reefkv.ts"
import { cpuSeconds } from "../process/procfs.ts"
import { keyOf, randomBytes, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { loop } from "../txn/loop.ts"

export interface BackupOptions {
  readonly engine: Engine
  readonly megabytes: number
  readonly concurrency: number
  readonly rounds: number
  /** The directory of another checkout, whose restores are measured in the same run. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const backupDefaults = { engine: "sqlite", megabytes: 256, concurrency: 16, rounds: 3 } as const

const megabyte = 1_000_000
const valueBytes = 1_000
const fillAtOnce = 200
const fillCallers = 4
/** Short trials, because the speed of a shared machine changes more within a minute than a backup changes it. */
const trialSeconds = 4
const trialsPerRound = 3
/** The stores finish the blocks that a killed backup has asked for. */
const settleSeconds = 3
const warmUpSeconds = 15
/** The project's goals. */
const diskShareGoal = 0.5
const loadRatioGoal = 0.9

const program = fileURLToPath(new URL("../../../packages/reefkv/src/cli/reefkv.ts", import.meta.url))

/** Half of the data is transactional, and half is raw. */
const fill = async (kv: Kv, keys: number): Promise<void> => {
  const valueOf = valuesOf(seededRandom(seedDefault), valueBytes)
  let next = 0
  const filler = async (): Promise<void> => {
    while (next < keys) {
      const from = next
      next += fillAtOnce
      const some = Array.from(
        { length: Math.min(fillAtOnce, keys - from) },
        (_, i) => [keyOf(from + i), valueOf()] as const
      )
      if (from % (2 * fillAtOnce) === 0) await kv.putMany(some)
      else
        await kv.transaction((tx) => {
          for (const [key, value] of some) tx.put(key, value)
        })
    }
  }
  await Promise.all(Array.from({ length: fillCallers }, filler))
}

/** Megabytes per second of a plain file, written and synced. */
const writeFile = async (path: string, megabytes: number): Promise<number> => {
  const chunk = randomBytes(seededRandom(seedDefault), megabyte)
  const file = await open(path, "w")
  const startMs = performance.now()
  for (let i = 0; i < megabytes; i++) await file.write(chunk)
  await file.sync()
  const seconds = (performance.now() - startMs) / 1_000
  await file.close()
  await rm(path)
  return megabytes / seconds
}

interface Done {
  readonly megabytes: number
  readonly megabytesPerSecond: number
  /** CPU time for each megabyte, in milliseconds; that of the stores includes their clients. */
  readonly storesMs: number
  readonly commandMs: number
}

/** With `nice` as docs/guide/backup.md says, because the stores are on the same machine. */
const startBackup = (pd: string, folder: string) =>
  Bun.spawn(["nice", "-n", "19", process.execPath, program, "ctl", "--pd", pd, "--json", "backup", folder], {
    stdout: "pipe",
    stderr: "ignore"
  })

const megabytesIn = (folder: string): number =>
  (existsSync(folder) ? readdirSync(folder) : []).reduce(
    (sum, name) => sum + (statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0) / megabyte,
    0
  )

/** Calls per second of clients with and without a backup, and the speed of that backup. */
interface Trial {
  readonly during: number
  readonly without: number
  readonly megabytesPerSecond: number
}

/** `load` runs the clients for so many seconds, and returns their rate. */
const runTrial = async (pd: string, folder: string, load: (seconds: number) => Promise<number>): Promise<Trial> => {
  const child = startBackup(pd, folder)
  while (child.exitCode === null && megabytesIn(folder) < 1) await load(1)
  const before = megabytesIn(folder)
  const during = await load(trialSeconds)
  const megabytesPerSecond = (megabytesIn(folder) - before) / trialSeconds
  if (child.exitCode !== null) {
    throw new Error(child.exitCode === 0 ? "the backup is too short: raise --megabytes" : "the backup has failed")
  }
  child.kill("SIGKILL")
  await child.exited
  await rm(folder, { recursive: true })
  await load(settleSeconds)
  return { during, without: await load(trialSeconds), megabytesPerSecond }
}

const backUp = async (pd: string, folder: string, stores: ReadonlyArray<number>): Promise<Done> => {
  const startMs = performance.now()
  const cpuBefore = cpuSeconds(stores)
  const child = startBackup(pd, folder)
  const [text, code] = await Promise.all([new Response(child.stdout).text(), child.exited])
  if (code !== 0) throw new Error(`the backup ended with ${code}`)
  const seconds = (performance.now() - startMs) / 1_000
  const { bytes }: { readonly bytes: number } = JSON.parse(text)
  await rm(folder, { recursive: true })
  const megabytes = bytes / megabyte
  return {
    megabytes,
    megabytesPerSecond: megabytes / seconds,
    storesMs: ((cpuSeconds(stores) - cpuBefore) * 1_000) / megabytes,
    commandMs: Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1_000 / megabytes
  }
}

export const benchBackup = async (options: BackupOptions): Promise<void> => {
  console.log(environmentLine(environment(undefined)))
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-backup-"))
  const storeFlags = { "storage.api-version": "v2" }
  const cluster = await startReef({ engine: options.engine, directory, stores: 3, storeFlags })
  await keepRegions(cluster)
  const kv = await connect(cluster.schedulerAddress, { apiVersion: "V2" })
  const pids = cluster.stores.map(({ child }) => child.pid)
  try {
    const keys = Math.ceil((options.megabytes * megabyte) / valueBytes)
    await fill(kv, keys)
    process.stderr.write("  the data is written\n")
    const random = seededRandom(seedDefault)
    const value = randomBytes(random, valueBytes)
    // These are the raw keys of the load, so that gets find something.
    const key = () => keyOf(Math.floor((random() * keys) / (2 * fillAtOnce)) * 2 * fillAtOnce)
    const call = () => (random() < 0.5 ? kv.put(key(), value) : kv.get(key()))
    const load = async (seconds: number) => (await loop(call, options.concurrency, seconds, pids)).keysPerSecond

    const folder = join(directory, "backup")
    const disk: Array<number> = []
    const alone: Array<Done> = []
    for (let round = 0; round < options.rounds; round++) {
      disk.push(await writeFile(join(directory, "plain"), options.megabytes))
      alone.push(await backUp(cluster.schedulerAddress, folder, pids))
    }
    process.stderr.write("  measured without clients\n")
    await load(warmUpSeconds)
    const rates: Array<Trial> = []
    while (rates.length < trialsPerRound * options.rounds)
      rates.push(await runTrial(cluster.schedulerAddress, folder, load))
    const of = (all: ReadonlyArray<Done>, part: keyof Done) => median(all.map((one) => one[part]))
    const speed = (all: ReadonlyArray<Done>) => of(all, "megabytesPerSecond")
    const loadedSpeed = median(rates.map(({ megabytesPerSecond }) => megabytesPerSecond))
    const diskSpeed = median(disk)
    const rows = [
      ["plain file, MB/s", diskSpeed, undefined, undefined],
      ["backup, MB/s", speed(alone), speed(alone) / diskSpeed, diskShareGoal],
      ["CPU time of the stores, ms/MB", of(alone, "storesMs"), undefined, undefined],
      ["CPU time of the command, ms/MB", of(alone, "commandMs"), undefined, undefined],
      ["backup under load, MB/s", loadedSpeed, loadedSpeed / diskSpeed, undefined],
      ["calls per second without a backup", median(rates.map(({ without }) => without)), undefined, undefined],
      [
        "calls per second during a backup",
        median(rates.map(({ during }) => during)),
        median(rates.map(({ during, without }) => during / without)),
        loadRatioGoal
      ]
    ]
    console.log(
      `\n${options.engine}, ${alone[0]?.megabytes.toFixed(0)} MB, ${counted(options.concurrency, "caller")}, medians of ${counted(options.rounds, "round")}`
    )
    console.log(table(["", "", "ratio", "goal"], rows))
    await writeJson(options.json, { bench: "backup", environment: environment(undefined), options, rows })
  } finally {
    await kv.close()
    await cluster.stop()
    await rm(directory, { recursive: true, force: true })
  }
}
