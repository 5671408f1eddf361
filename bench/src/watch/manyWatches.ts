/** The first part of `bench watch`: the CPU time of one put while many watches or live queries are open, in one process. */
import { collection, type Database, open, unchecked } from "reefkv"
import { median } from "../cluster/closedLoop.ts"
import { table } from "../report.ts"
import { sized } from "../tiny.ts"

const scores = collection("scores", { key: [Number], value: unchecked<{ points: number }>(), index: ["points"] })
const readers = sized(1_000, 3)

interface Case {
  readonly name: string
  readonly readers: number
  /** How many readers get something when row 0 is written. */
  readonly notified: number
  readonly start: (db: Database, id: number, signal: AbortSignal) => AsyncIterable<unknown>
}

const watchAll: Case["start"] = (db, _, signal) => db.in(scores).watch({ signal })
const ownRow: Case["start"] = (db, id, signal) => db.live((q) => q.in(scores).get(id), { signal })
const ownRange: Case["start"] = (db, id, signal) =>
  db.live(
    (q) =>
      q
        .in(scores)
        .list({ from: [id], to: [id + 1] })
        .toArray(),
    { signal }
  )
const topTen: Case["start"] = (db, _, signal) =>
  db.live((q) => q.in(scores).listBy("points", { reverse: true, limit: 10 }).toArray(), { signal })

const cases: ReadonlyArray<Case> = [
  { name: "watch of the collection", readers: 1, notified: 1, start: watchAll },
  { name: "watches of the collection", readers, notified: readers, start: watchAll },
  { name: "live query of one row", readers: 1, notified: 1, start: ownRow },
  { name: "live queries of one row each", readers, notified: 1, start: ownRow },
  { name: "live queries of one range each", readers, notified: 1, start: ownRange },
  { name: "live queries of the top ten", readers, notified: readers, start: topTen }
]

/** The median CPU time in milliseconds from a put until all readers that it concerns have their result. */
const measure = async ({ notified, readers, start }: Case, rounds: number): Promise<number> => {
  await using db = await open()
  let points = 0
  let awaited = { points, left: 0, done: () => {} }
  const put = async (): Promise<void> => {
    const { promise, resolve } = Promise.withResolvers<void>()
    awaited = { points: ++points, left: notified, done: resolve }
    await db.in(scores).put([0], { points })
    await promise
  }
  const stops = Array.from({ length: readers }, () => new AbortController())
  const loops = stops.map(async ({ signal }, id) => {
    for await (const item of start(db, id, signal)) {
      if (pointsIn(item) === awaited.points && --awaited.left === 0) awaited.done()
    }
  })
  // Cheap puts need many repetitions, or the time of the JIT compiler hides theirs.
  const putsPerRound = sized(notified === 1 ? 400 : 10, 2)
  const times: Array<number> = []
  for (let round = 0; round <= rounds; round++) {
    const before = process.cpuUsage()
    for (let i = 0; i < putsPerRound; i++) await put()
    const { system, user } = process.cpuUsage(before)
    // The first round warms up.
    if (round > 0) times.push((system + user) / 1_000 / putsPerRound)
  }
  for (const stop of stops) stop.abort()
  await Promise.all(loops)
  return median(times)
}

/** The points of a row, of a change, or of the first row of a list. */
const pointsIn = (item: unknown): unknown => {
  if (Array.isArray(item)) return pointsIn(item[0]?.[1])
  if (typeof item !== "object" || item === null) return undefined
  return "value" in item ? pointsIn(item.value) : "points" in item && item.points
}

export const benchManyWatches = async (rounds: number) => {
  const rows = []
  for (const one of cases) rows.push([`${one.readers} ${one.name}`, one.notified, await measure(one, rounds)])
  console.log(`\n${table(["open in an embedded database", "notified by a put", "CPU ms per put"], rows)}`)
  return rows
}
