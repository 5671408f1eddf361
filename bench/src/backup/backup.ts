/**
 * `bench backup`: how fast a cluster is backed up, and what its clients notice.
 *
 *   each round: write a plain file ─▶ back up, without clients ─▶ back up under load ─▶ the same load alone
 *
 * The backup is the command that operators run, as a process of its own. Its speed is compared with the plain file on the same disk.
 */
import { mkdtemp, open, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { connect, type Kv } from "@reefkv/client"
import { median } from "../cluster/closedLoop.ts"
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
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const backupDefaults = { engine: "sqlite", megabytes: 256, concurrency: 16, rounds: 3 } as const

const megabyte = 1_000_000
const valueBytes = 1_000
const fillAtOnce = 200
const fillCallers = 4
/** The load is measured in pieces of this length, and only those count that the backup outlasts. */
const pieceSeconds = 1
/** Plain files and backups without clients in each round. They take seconds, and their speed varies much. */
const quietRuns = 3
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

const backUp = async (pd: string, folder: string, stores: ReadonlyArray<number>): Promise<Done> => {
  const startMs = performance.now()
  const cpuBefore = cpuSeconds(stores)
  // As docs/guide/operate.md says, because the stores are on the same machine.
  const child = Bun.spawn(
    ["nice", "-n", "19", process.execPath, program, "ctl", "--pd", pd, "--json", "backup", folder],
    {
      stdout: "pipe",
      stderr: "ignore"
    }
  )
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
  const kv = await connect(cluster.schedulerAddress, { apiVersion: "V2" })
  const pids = cluster.stores.map(({ child }) => child.pid)
  try {
    const keys = Math.ceil((options.megabytes * megabyte) / valueBytes)
    await fill(kv, keys)
    process.stderr.write("  the data is written\n")
    const random = seededRandom(seedDefault)
    const value = randomBytes(random, valueBytes)
    // Of the raw keys, so that gets find something.
    const key = () => keyOf(Math.floor((random() * keys) / (2 * fillAtOnce)) * 2 * fillAtOnce)
    const call = () => (random() < 0.5 ? kv.put(key(), value) : kv.get(key()))
    const load = async () => (await loop(call, options.concurrency, pieceSeconds, pids)).keysPerSecond

    const disk: Array<number> = []
    const alone: Array<Done> = []
    const loaded: Array<Done> = []
    const rates: Array<{ readonly during: number; readonly without: number }> = []
    for (let round = 0; round < options.rounds; round++) {
      const folder = join(directory, `backup-${round}`)
      for (let i = 0; i < quietRuns; i++) {
        disk.push(await writeFile(join(directory, "plain"), options.megabytes))
        alone.push(await backUp(cluster.schedulerAddress, folder, pids))
      }
      const during: Array<number> = []
      let isRunning = true
      const running = backUp(cluster.schedulerAddress, folder, pids).finally(() => {
        isRunning = false
      })
      while (isRunning) {
        const rate = await load()
        if (isRunning) during.push(rate)
      }
      loaded.push(await running)
      const without: Array<number> = []
      for (let i = 0; i < Math.max(1, during.length); i++) without.push(await load())
      if (during.length > 0) rates.push({ during: median(during), without: median(without) })
      process.stderr.write(`  round ${round + 1} of ${options.rounds}\n`)
    }
    const of = (all: ReadonlyArray<Done>, part: keyof Done) => median(all.map((one) => one[part]))
    const speed = (all: ReadonlyArray<Done>) => of(all, "megabytesPerSecond")
    const diskSpeed = median(disk)
    const rows = [
      ["plain file, MB/s", diskSpeed, undefined, undefined],
      ["backup, MB/s", speed(alone), speed(alone) / diskSpeed, diskShareGoal],
      ["CPU time of the stores, ms/MB", of(alone, "storesMs"), undefined, undefined],
      ["CPU time of the command, ms/MB", of(alone, "commandMs"), undefined, undefined],
      ["backup under load, MB/s", speed(loaded), speed(loaded) / diskSpeed, undefined],
      ["calls per second without a backup", median(rates.map(({ without }) => without)), undefined, undefined],
      [
        "calls per second during a backup",
        median(rates.map(({ during }) => during)),
        median(rates.map(({ during, without }) => during / without)),
        loadRatioGoal
      ]
    ]
    console.log(
      `\n${options.engine}, ${alone[0]?.megabytes.toFixed(0)} MB, ${options.concurrency} callers, medians of ${options.rounds} rounds`
    )
    console.log(table(["", "", "ratio", "goal"], rows))
    await writeJson(options.json, { bench: "backup", environment: environment(undefined), options, rows })
  } finally {
    await kv.close()
    await cluster.stop()
    await rm(directory, { recursive: true, force: true })
  }
}
