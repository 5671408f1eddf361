/**
 * `bench growth`: one engine after the other, in this process and without Raft, gets more and more scattered keys. Shows
 * whether an engine slows down as it grows, and what it costs. Stores add Raft to that; `cluster` measures them.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type EngineService, Engine as EngineTag, WriteBatch } from "@reefkv/engine"
import { loadEngine } from "@reefkv/node"
import { Effect } from "effect"
import type { Engine } from "../cluster/reefkv.ts"
import { drive } from "../micro/run.ts"
import { randomBytes, seedDefault, seededRandom } from "../process/seeded.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"

export interface GrowthOptions {
  readonly engines: ReadonlyArray<Engine>
  readonly keys: number
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const growthDefaults = { keys: 1_000_000 } as const

interface GrowthRow {
  readonly engine: Engine
  /** For each fifth of the keys. */
  readonly putsPerSecond: ReadonlyArray<number>
  readonly cpuMicros: number
  readonly slowestMs: number
  readonly getsPerSecond: number
  readonly rowsPerSecond: number
}

const parts = 5
const valueBytes = 256
const batchSize = 64
/** One in this many keys is read afterwards. */
const readEvery = 32
const everything = { start: new Uint8Array(0), end: new Uint8Array(0) }

export const benchGrowth = async (options: GrowthOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-growth-"))
  const rows: Array<GrowthRow> = []
  try {
    // Memory last: what it leaves in the heap would slow the others down.
    for (const engine of options.engines.toSorted((a, b) => Number(a === "memory") - Number(b === "memory"))) {
      const { kind, layer } = await Effect.runPromise(loadEngine(engine))
      const measuring = Effect.flatMap(EngineTag, (one) => measured(kind, one, options.keys))
      rows.push(
        await Effect.runPromise(Effect.provide(measuring, layer({ directory: join(directory, `${rows.length}`) })))
      )
    }
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
  const fifths = Array.from({ length: parts }, (_, i) => `puts/s ${i + 1}/${parts}`)
  console.log(
    `\n${options.keys.toLocaleString("en-US")} scattered keys, ${valueBytes}-byte values, batches of ${batchSize}\n\n${table(
      ["engine", ...fifths, "CPU µs a put", "slowest ms", "gets/s", "scanned rows/s"],
      rows.map((row) => [
        row.engine,
        ...row.putsPerSecond,
        row.cpuMicros,
        row.slowestMs,
        row.getsPerSecond,
        row.rowsPerSecond
      ])
    )}`
  )
  await writeJson(options.json, { environment: env, rows })
}

const measured = (name: Engine, engine: EngineService, keys: number) =>
  Effect.promise(async (): Promise<GrowthRow> => {
    const random = seededRandom(seedDefault)
    const values = randomBytes(random, 1 << 20)
    const toRead: Array<Uint8Array> = []
    const putsPerSecond: Array<number> = []
    let slowestMs = 0
    const cpuBefore = process.cpuUsage()
    for (let part = 0; part < parts; part++) {
      const startedMs = performance.now()
      for (let i = 0; i < keys / parts; i += batchSize) {
        const batch = new WriteBatch()
        for (let j = 0; j < batchSize; j++) {
          const key = Buffer.allocUnsafeSlow(16)
          for (let at = 0; at < 16; at += 4) key.writeUInt32BE(Math.floor(random() * 2 ** 32), at)
          const at = Math.floor(random() * (values.length - valueBytes))
          batch.put("default", key, values.subarray(at, at + valueBytes))
          if ((i + j) % readEvery === 0) toRead.push(key)
        }
        const writtenMs = performance.now()
        await drive(engine.write(batch, { sync: false }))
        slowestMs = Math.max(slowestMs, performance.now() - writtenMs)
      }
      putsPerSecond.push((keys / parts / (performance.now() - startedMs)) * 1000)
    }
    const cpu = process.cpuUsage(cpuBefore)
    const getsPerSecond = rate(() => {
      for (const key of toRead) if (engine.latest.get("default", key) === undefined) throw new Error("a key is missing")
      return toRead.length
    })
    const rowsPerSecond = rate(() => {
      let rows = 0
      engine.latest.scan("default", { ...everything, limit: keys / parts }, () => {
        rows++
      })
      return rows
    })
    return {
      engine: name,
      putsPerSecond,
      cpuMicros: (cpu.user + cpu.system) / keys,
      slowestMs,
      getsPerSecond,
      rowsPerSecond
    }
  })

const rate = (work: () => number): number => {
  const startedMs = performance.now()
  return (work() / (performance.now() - startedMs)) * 1000
}
