/** Plays every anomaly with both isolation levels and each way to read, and compares the outcomes with the table. */
import { expect, test } from "bun:test"
import type { Database } from "../../../packages/database/src/database/Database.ts"
import { beginActor } from "./Actor.ts"
import { anomalies, type Stage } from "./anomalies.ts"
import { collections, ways } from "./cells.ts"

export interface Deployment extends AsyncDisposable {
  /** The transactions of a case take turns on these. */
  readonly databases: ReadonlyArray<Database>
  /** A TTL that does not end by itself during a case. */
  readonly ttlMs: number
  pass(ms: number): Promise<void>
  /** Called when a case has written its first cells. */
  beforeCase?(): Promise<void>
  /** Called once in each case, between the reads and the first commit. */
  beforeCommit?(): Promise<void>
}

let runs = 0

const stageOf = async (deployment: Deployment, way: string, isolation: string): Promise<Stage> => {
  const { databases, ttlMs } = deployment
  const cells = ways[way](++runs)
  const [db] = databases
  await db.transaction((tx) => Promise.all([cells.write(tx, 1, 1), cells.write(tx, 2, 1)]))
  await deployment.beforeCase?.()
  // The ways differ in which database has the first transaction.
  let turn = Object.keys(ways).indexOf(way)
  let changed: Promise<void> | undefined
  const beforeCommit = async () => {
    changed ??= deployment.beforeCommit?.()
    await changed
  }
  return {
    begin: () => beginActor(databases[turn++ % databases.length], isolation, cells, beforeCommit),
    read: (...ids) => db.transaction((tx) => cells.read(tx, ids), { isolation }),
    writeExpiring: async (id) => {
      await db.transaction((tx) => cells.write(tx, id, 1, { ttl: `${ttlMs}ms` }))
      return () => deployment.pass(ttlMs + 1)
    }
  }
}

/** The other ways send the same kinds of requests as one of these, so one deployment is enough for them. */
const mainWays = ["get", "list", "count", "by", "listBy", "rows that expire", "counters"]

export const testTable = (where: string, openDeployment: () => Promise<Deployment>, wayNames = mainWays): void => {
  for (const way of wayNames) {
    test(`${where}, through ${way}`, async () => {
      await using deployment = await openDeployment()
      for (const db of deployment.databases) for (const one of collections) await db.indexed(one)
      const occurred = { snapshot: [], serializable: [] }
      for (const [isolation, names] of Object.entries(occurred)) {
        for (const [name, { play }] of Object.entries(anomalies)) {
          if (await play(await stageOf(deployment, way, isolation))) names.push(name)
        }
      }
      const allowed = way.startsWith("counters") ? ["always", "with counters"] : ["always"]
      const snapshot = Object.keys(anomalies).filter((name) => allowed.includes(anomalies[name].inSnapshots))
      expect(occurred).toEqual({ snapshot, serializable: [] })
    }, 120_000)
  }
}
