/**
 * The program that `bench burst` starts for each measurement: `node oneBurst.ts MODULE DIRECTORY BURST ROWS`. It prints
 * one `BurstRun` as JSON. It imports only types of the workspace, so Node runs it as it is.
 */
import { pathToFileURL } from "node:url"
import type * as Reefkv from "reefkv"

export interface BurstRun {
  /** Resident memory of the open store before the burst. */
  readonly idleMb: number
  /** The most resident memory that the process has had, with all its threads. */
  readonly peakMb: number
  /** The longest time between two runs of a timer that is due every millisecond. */
  readonly holdMs: number
  readonly ms: number
  readonly cpuMs: number
}

const [module = "", directory = "", name = "", count = ""] = process.argv.slice(2)
const { collection, open, unchecked }: typeof Reefkv = await import(pathToFileURL(module).href)

const definition = collection("users", { key: [Number], value: unchecked<ReturnType<typeof userOf>>() })
const db = await open(directory)
const users = db.in(definition)
const ids = Array.from({ length: Number(count) }, (_, id) => id)
const userOf = (id: number) => ({ name: `user ${id}`, email: `user${id}@example.org`, age: id % 100 })
const callers = 64

const fill = async (): Promise<void> => {
  for (let at = 0; at < ids.length; at += 500) {
    await users.putMany(ids.slice(at, at + 500).map((id) => [[id], userOf(id)]))
  }
}

/** Each function prepares its burst, which is not measured, and returns it. */
const bursts = {
  callers: async () => () => {
    let next = 0
    const caller = async (): Promise<void> => {
      for (let id = next++; id < ids.length; id = next++) await users.put([id], userOf(id))
    }
    return Promise.all(Array.from({ length: callers }, caller))
  },
  putMany: async () => {
    const rows = ids.map((id): [[number], ReturnType<typeof userOf>] => [[id], userOf(id)])
    return () => users.putMany(rows)
  },
  all: async () => () => Promise.all(ids.map((id) => users.put([id], userOf(id)))),
  transaction: async () => () =>
    db.transaction(async (tx) => {
      const table = tx.in(definition)
      for (const id of ids) await table.put([id], userOf(id))
    }),
  getMany: () => fill().then(() => () => users.getMany(ids.map((id) => [id]))),
  list: () => fill().then(() => () => users.list().toArray()),
  deleteMany: () => fill().then(() => () => users.deleteMany(ids.map((id) => [id]))),
  clear: () => fill().then(() => () => users.clear())
} satisfies Record<string, () => Promise<() => Promise<unknown>>>

export type BurstName = keyof typeof bursts

await users.put([0], userOf(0))
const idleMb = process.memoryUsage.rss() / 1e6
const burst = await bursts[name as BurstName]()

let holdMs = 0
let lastMs = performance.now()
const onTick = (): void => {
  const nowMs = performance.now()
  holdMs = Math.max(holdMs, nowMs - lastMs)
  lastMs = nowMs
}
const timer = setInterval(onTick, 1)
const [startMs, startCpu] = [performance.now(), process.cpuUsage()]
await burst()
const ms = performance.now() - startMs
// A large transaction commits most of its keys after the call has returned. This read waits for them.
await users.get([ids.length - 1])
onTick()
clearInterval(timer)
const { system, user } = process.cpuUsage(startCpu)
const peakMb = (process.resourceUsage().maxRSS * 1024) / 1e6

const expected = name === "deleteMany" || name === "clear" ? 0 : ids.length
const found = await users.count()
if (found !== expected) throw new Error(`${name} has left ${found} rows instead of ${expected}`)
await db.close()
const run: BurstRun = { idleMb, peakMb, holdMs, ms, cpuMs: (system + user) / 1000 }
console.log(JSON.stringify(run))
