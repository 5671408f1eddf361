/** Scenarios check what the table of features leaves out: several clients, real time, and large data. */
import { deepEqual } from "node:assert/strict"
import type { Database, DatabaseEvent } from "reefkv"
import { connectTo } from "../clients.ts"
import type { TikvCluster } from "../TikvCluster.ts"

export interface Context {
  readonly cluster: TikvCluster
  /** Two separate connections. */
  readonly db: Database
  readonly other: Database
  /** No other scenario has a collection, a queue or a key that begins with it. */
  readonly name: string
  /** Starts all calls at once, in turn on the two connections. */
  race<Result>(count: number, call: (db: Database, i: number) => Promise<Result>): Promise<Array<Result>>
}

export type Scenarios = Readonly<Record<string, (context: Context) => Promise<unknown>>>

/** Some jobs are meant to fail, and the checks of queues count their attempts. */
const harmless = /^(job-failed|job-dead|indexes-filled|watch-waits|backup-(base|current|stalled))$/

export const isProblem = (event: DatabaseEvent): boolean =>
  event.type === "sql-build" ? event.cause !== "first-use" : !harmless.test(event.type)

export const runScenario = async (cluster: TikvCluster, name: string, run: Scenarios[string]): Promise<void> => {
  const events: Array<DatabaseEvent> = []
  const onEvent = (event: DatabaseEvent) => void events.push(event)
  await using db = await connectTo(cluster, { onEvent })
  await using other = await connectTo(cluster, { onEvent })
  const race: Context["race"] = (length, call) =>
    Promise.all(Array.from({ length }, (_, i) => call(i % 2 === 0 ? db : other, i)))
  await run({ cluster, db, other, name, race })
  deepEqual(events.filter(isProblem), [])
}

export const decodeUtf8 = (bytes: Uint8Array | undefined): string | undefined => bytes && Buffer.from(bytes).toString()
