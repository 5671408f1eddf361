/** `bench owners`: four processes write to one directory, and the one that owns it is killed again and again. It needs Linux. */
import { readdirSync, readlinkSync } from "node:fs"
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type RealProcess, spawnProcess } from "@reefkv/node/testing"
import { open } from "reefkv"
import { until } from "../process/child.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { counter, rows } from "./rows.ts"

export interface OwnersOptions {
  readonly kills: number
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const ownersDefaults = { kills: 50 } as const

const processes = 4
const waitMsMax = 60_000

export interface OwnersResult {
  /** For each kill, until the last of the other processes has committed again. */
  readonly pausesMs: ReadonlyArray<number>
  readonly acknowledged: number
  readonly lost: number
  readonly failures: ReadonlyArray<string>
  readonly rows: number
  readonly counter: number
}

const commitsOf = ({ lines }: RealProcess): ReadonlyArray<readonly [number: number, atMs: number]> =>
  lines.flatMap(({ text }) => {
    const [, number, atMs] = /^(\d+) (\d+)$/.exec(text) ?? []
    return number === undefined ? [] : [[Number(number), Number(atMs)] as const]
  })

/** Only the owner has the files open. */
const isOwner = ({ pid }: RealProcess): boolean =>
  readdirSync(`/proc/${pid}/fd`).some((fd) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`).endsWith("store/data.db")
    } catch {
      // The descriptor was closed meanwhile.
      return false
    }
  })

const killOwners = async (directory: string, kills: number): Promise<OwnersResult> => {
  const all: Array<RealProcess> = []
  const start = (): void => {
    const name = `writer-${all.length + 1}`
    all.push(spawnProcess({ name, main: join(import.meta.dir, "writer.ts"), args: [directory, name] }))
  }
  const running = () => all.filter((one) => one.isRunning())
  /** The time of the second commit after it: the first may have been answered before. */
  const commitAfter = (one: RealProcess, sinceMs: number): Promise<number> =>
    until(`a commit of ${one.name}`, waitMsMax, async () => {
      if (!one.isRunning()) throw new Error(`${one.name} has ended: ${(await one.ended).stderr}`)
      return commitsOf(one).filter(([, atMs]) => atMs > sinceMs)[1]?.[1]
    })
  const pausesMs: Array<number> = []
  try {
    for (let i = 0; i < processes; i++) start()
    while (pausesMs.length < kills) {
      const sinceMs = Date.now()
      await Promise.all(running().map((one) => commitAfter(one, sinceMs)))
      const [owner, ...others] = running().filter(isOwner)
      if (owner === undefined || others.length > 0) throw new Error("the directory does not have exactly one owner")
      const killedMs = Date.now()
      await owner.kill()
      pausesMs.push(Math.max(...(await Promise.all(running().map((one) => commitAfter(one, killedMs))))) - killedMs)
      if (pausesMs.length < kills) start()
    }
  } finally {
    await Promise.all(running().map((one) => one.kill()))
  }
  await using db = await open(directory)
  const snapshot = db.snapshot()
  const found = new Set((await snapshot.in(rows).list().toArray()).map(([key]) => key.join(" ")))
  const acknowledged = all.flatMap((one) => commitsOf(one).map(([number]) => `${one.name} ${number}`))
  return {
    pausesMs,
    acknowledged: acknowledged.length,
    lost: acknowledged.filter((key) => !found.has(key)).length,
    failures: all.flatMap(({ lines }) => lines.flatMap(({ text }) => (/^\d+ \d+$/.test(text) ? [] : [text]))),
    rows: found.size,
    counter: Number(await snapshot.total(counter))
  }
}

export const benchOwners = async (options: OwnersOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-owners-"))
  try {
    const result = await killOwners(directory, options.kills)
    const sorted = result.pausesMs.toSorted((a, b) => a - b)
    console.log(`\n${processes} processes on one directory; milliseconds until all others have committed again`)
    console.log(
      table(
        ["kills of the owner", "median", "longest", "acknowledged", "lost", "failed calls", "rows", "counter"],
        [
          [String(sorted.length), sorted[sorted.length >> 1], sorted.at(-1)].concat(
            [result.acknowledged, result.lost, result.failures.length, result.rows, result.counter].map(String)
          )
        ]
      )
    )
    for (const failure of result.failures) console.log(failure)
    await writeJson(options.json, { bench: "owners", environment: env, options, result })
    if (result.lost > 0 || result.rows !== result.counter) throw new Error("the directory has lost writes")
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}
