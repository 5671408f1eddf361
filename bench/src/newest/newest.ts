/** `bench newest`: the newest 20 rows by an index on a date, in a small and in a large embedded database with files. */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { collection, type Database, open, unchecked } from "reefkv"
import { median } from "../cluster/closedLoop.ts"
import { seedDefault, seededRandom } from "../process/seeded.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { sized } from "../tiny.ts"

export interface NewestOptions {
  readonly keys: number
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const newestDefaults = { keys: 1_000_000 } as const

const fewRows = sized(1_000, 20)
const rowsPerWrite = 1_000
const rounds = sized(15, 1)
const listsPerRound = sized(200, 1)
const yearMs = 365 * 86_400_000

const posts = collection("posts", { key: [Number], value: unchecked<{ at: Date; title: string }>(), index: ["at"] })

const fill = async (db: Database, rows: number): Promise<void> => {
  const random = seededRandom(seedDefault)
  for (let first = 0; first < rows; first += rowsPerWrite) {
    const ids = Array.from({ length: Math.min(rowsPerWrite, rows - first) }, (_, i) => first + i)
    await db
      .in(posts)
      .putMany(ids.map((id) => [[id], { at: new Date(Math.floor(random() * yearMs)), title: `post ${id}` }]))
  }
}

const listMs = async (db: Database): Promise<number> => {
  const startMs = performance.now()
  for (let i = 0; i < listsPerRound; i++) {
    const found = await db.in(posts).listBy("at", { reverse: true, limit: 20 }).toArray()
    if (found.length !== 20) throw new Error(`the list has ${found.length} rows`)
  }
  return (performance.now() - startMs) / listsPerRound
}

export const benchNewest = async (options: NewestOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-newest-"))
  try {
    await using small = await open(join(directory, "small"))
    await using large = await open(join(directory, "large"))
    await fill(small, fewRows)
    await fill(large, options.keys)
    const times: Array<readonly [number, number]> = []
    for (let round = 0; round < rounds; round++) times.push([await listMs(small), await listMs(large)])
    const [smallMs, largeMs] = [median(times.map(([ms]) => ms)), median(times.map(([, ms]) => ms))]
    console.log("\nthe newest 20 rows; milliseconds, medians of interleaved rounds")
    console.log(table([`of ${fewRows}`, `of ${options.keys}`, "ratio"], [[smallMs, largeMs, largeMs / smallMs]]))
    await writeJson(options.json, { bench: "newest", environment: env, options, smallMs, largeMs })
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}
