/**
 * Runs live queries and watches in processes that are paused, cut off and killed, while other processes write. The
 * checker repeats each query on a plain snapshot, and verifies:
 *
 * - Each result equals the query's result at the timestamp at which it ran, and differs from the previous result.
 * - The timestamps of a live query's results increase.
 * - After the last write and the last expiry, the last result of each live query is current.
 * - Watches that share a feed (those of one collection in one process) get the same changes as a single watch.
 */
import { isDeepStrictEqual } from "node:util"
import { collection, type Database, type DatabaseSnapshot, type RowChange, unchecked } from "reefkv"
import type { Application, ApplicationRun } from "./Application.ts"

const scores = collection("scores", {
  key: [Number],
  value: unchecked<{ points: number; team: number }>(),
  index: ["points"]
})
const teams = collection("teams", { key: [Number], value: unchecked<number>() })

const players = 8
const teamCount = 3
const writesPerProcess = 14
const ttlMsMax = 2_000
/** How long a live query may take to become current after the last write. This allows for a pause of its process. */
const catchUpMsMax = 120_000
/**
 * The catch-up limit in a run without faults. It is short, so that the deletion of expired rows cannot hide an expiry
 * that a live query missed.
 */
const calmCatchUpMsMax = 3_000

const below = (bound: number): number => Math.floor(Math.random() * bound)
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

type Query = (q: DatabaseSnapshot) => Promise<unknown>

const queries: Readonly<Record<string, Query>> = {
  top: (q) => q.in(scores).listBy("points", { reverse: true, limit: 2 }).toArray(),
  count: (q) => q.in(scores).count({ from: [players / 2] }),
  row: (q) => q.in(scores).get(0),
  counter: (q) => q.total(["games"]),
  /**
   * A query whose read set changes from run to run. The query `slow` below sleeps, so that writes arrive while it runs.
   */
  join: async (q) => {
    const [best] = await q.in(scores).listBy("points", { reverse: true, limit: 1 }).toArray()
    return best && [best[0], await q.in(teams).get(best[1].team)]
  },
  slow: async (q) => {
    const all = await q.in(teams).list().toArray()
    await sleep(300)
    return all
  }
}

const write = (db: Database): Promise<unknown> => {
  const options = Math.random() < 0.3 ? ({ ttl: `${1 + below(ttlMsMax)}ms` } as const) : {}
  const score = { points: below(20), team: below(teamCount) }
  const calls = [
    () => db.in(scores).put([below(players)], score, options),
    () => db.in(scores).delete(below(players)),
    () => db.in(scores).clear({ from: [players - 2] }),
    () => db.in(teams).put([below(teamCount)], below(1_000)),
    () => db.add(["games"], 1n, options),
    () =>
      db.transaction(async (tx) => {
        await tx.in(scores).put([below(players)], score, options)
        await tx.in(teams).put([score.team], below(1_000))
      })
  ]
  return calls[below(calls.length)]!()
}

interface Result {
  readonly ts: bigint
  readonly value: unknown
}

/** A live query, and the results that the loop over it has received. */
interface Loop {
  readonly name: string
  readonly query: Query
  readonly results: Array<Result>
}

const follow = async (run: ApplicationRun, db: Database, { name, query, results }: Loop, signal: AbortSignal) => {
  const pauseMsMax = Math.random() < 0.3 ? 1_000 : 0
  let ts = 0n
  const timed: Query = async (q) => {
    ts = await q.timestamp()
    run.count("runs")
    return query(q)
  }
  await sleep(below(500))
  for await (const value of db.live(timed, { signal })) {
    const last = results.at(-1)
    run.assert(last === undefined || last.ts < ts, `${name}: a result is not newer than the one before it`)
    run.assert(last === undefined || !isDeepStrictEqual(last.value, value), `${name}: a result was repeated`)
    results.push({ ts, value })
    if (pauseMsMax > 0) await sleep(below(pauseMsMax))
  }
}

type ScoreChange = RowChange<[number], unknown>

/** What one watch has received. */
interface Watched {
  since: bigint
  readonly changes: Array<ScoreChange>
}

/**
 * Collects the changes of one watch, which may start after a delay. The watch starts either from its process's initial
 * timestamp or from a fresh timestamp.
 */
const watch = async (db: Database, watched: Watched, signal: AbortSignal): Promise<void> => {
  const pauseMsMax = Math.random() < 0.3 ? 300 : 0
  const isResumed = Math.random() < 0.5
  await sleep(below(2) * below(2_000))
  if (!isResumed) watched.since = await db.snapshot().timestamp()
  for await (const change of db.in(scores).watch({ since: watched.since, signal })) {
    watched.changes.push(change)
    if (pauseMsMax > 0) await sleep(below(pauseMsMax))
  }
}

export const live: Application = {
  name: "live",
  what: "live queries, compared with the same queries on snapshots; watches that share their feed",
  plan: (run: ApplicationRun) => {
    const isCalm = run.rng.chance(0.3)
    const loops: Array<Loop> = []
    const watches: Array<Watched> = []
    let busyWriters = 2

    const writer = async (db: Database, { start }: { readonly start: number }): Promise<void> => {
      // A restarted writer makes fewer writes, so that it finishes however often it is killed.
      for (let left = Math.floor(writesPerProcess / start); left > 0; left--) {
        await write(db)
        await sleep(below(200))
      }
      busyWriters -= 1
    }

    const reader = async (db: Database): Promise<void> => {
      const stop = new AbortController()
      const own = Object.entries(queries).map(([name, query]): Loop => ({ name, query, results: [] }))
      const since = await db.snapshot().timestamp()
      const watched = [0, 1, 2].map((): Watched => ({ since, changes: [] }))
      loops.push(...own)
      watches.push(...watched)
      const catchUp = async (): Promise<void> => {
        while (busyWriters > 0) await sleep(100)
        // The last expiries happen during this time, and no write reports them.
        await sleep(ttlMsMax)
        for (let waitedMs = 0; ; waitedMs += 1_000) {
          const behind = await whatIsBehind(db, own, watched)
          if (behind === undefined) break
          run.assert(waitedMs < (isCalm ? calmCatchUpMsMax : catchUpMsMax), behind)
          await sleep(1_000)
        }
        run.count("currentLoops", own.length)
        stop.abort()
      }
      await Promise.all([
        catchUp(),
        ...own.map((loop) => follow(run, db, loop, stop.signal)),
        ...watched.map((one) => watch(db, one, stop.signal))
      ])
    }

    return {
      setup: (db) => db.indexed(scores),
      processes: { w1: writer, w2: writer, r1: reader, r2: reader },
      ...(isCalm ? { faults: false } : {}),
      timeLimit: "10m",
      check: async (db) => {
        for (const loop of loops) await checkResults(run, db, loop)
        for (const watched of watches) await checkChanges(run, db, watched)
      }
    }
  }
}

const whatIsBehind = async (db: Database, loops: ReadonlyArray<Loop>, watches: ReadonlyArray<Watched>) => {
  const snapshot = db.snapshot()
  for (const { name, query, results } of loops) {
    const [last, current] = [results.at(-1), await query(snapshot)]
    if (last === undefined || !isDeepStrictEqual(last.value, current)) return `${name}: the last result is not current`
  }
  const positions = watches.map(({ changes, since }) => changes.at(-1)?.revision ?? since)
  const isMissed = ({ revision }: ScoreChange): boolean => positions.some((position) => position < revision)
  return watches.some(({ changes }) => changes.some(isMissed))
    ? "a watch lacks a change that another one has"
    : undefined
}

const checkResults = async (run: ApplicationRun, db: Database, { name, query, results }: Loop): Promise<void> => {
  for (const { ts, value } of results) {
    const expected = await query(db.snapshot({ timestamp: ts }))
    run.assert(isDeepStrictEqual(value, expected), `${name}: a result differs from the query at timestamp ${ts}`)
    run.count("results")
  }
}

const checkChanges = async (run: ApplicationRun, db: Database, { changes, since }: Watched): Promise<void> => {
  if (changes.length === 0) return
  run.assert(changes[0]!.revision >= since, "a watch has a change from before its start")
  let position = 0
  for await (const expected of db.in(scores).watch({ since })) {
    run.assert(isDeepStrictEqual(changes[position], expected), `change ${position} of a shared watch is wrong`)
    run.count("changes")
    if (++position === changes.length) break
  }
}
