/**
 * The checks after the faults: does every region have all replicas, are they equal, and is all acknowledged data there?
 * Each check has a time limit, and exceeding it is an error.
 */
import { join } from "node:path"
import { type Kv, toText } from "@reefkv/client"
import { Engine, rawFamilies } from "@reefkv/engine"
import { loadEngine } from "@reefkv/node"
import { storePending } from "@reefkv/node/testing"
import type { History } from "@reefkv/sim"
import { PendingCounts } from "@reefkv/sim-workloads"
import { Effect } from "effect"
import { storedRows } from "../../../packages/engine-sqlite/src/testingBlocks.ts"
import { type Cluster, storeCount, within } from "./Cluster.ts"
import { idOf, valueOf } from "./Keys.ts"

const voter = 0
/** How many of the newest keys are written and read once more. */
const rewritten = 50
/** Keys read in one call. */
const readBatch = 500
const encoder = new TextEncoder()

/**
 * Waits until every region has a leader and a voter on each store, all with the same applied index. Returns the number
 * of regions.
 */
export const awaitWhole = async (cluster: Cluster, timeoutMs: number): Promise<number> => {
  let count = 0
  await within(timeoutMs, "three equal replicas of every region", async () => {
    const views = await cluster.regions()
    const ids = new Set(views.flatMap((regions) => regions.map(({ id }) => id)))
    count = ids.size
    for (const id of ids) {
      const replicas = views.map((regions) => regions.find((region) => region.id === id))
      const applied = replicas[0]?.applied_index
      for (const replica of replicas) {
        if (replica === undefined) throw new Error(`region ${id} is not on every store`)
        if (replica.leader_peer_id === 0) throw new Error(`region ${id} has no leader`)
        if (replica.applied_index !== applied)
          throw new Error(`region ${id} has applied indexes ${applied} and ${replica.applied_index}`)
        if (replica.peers.length !== storeCount || replica.peers.some(({ role }) => role !== voter)) {
          throw new Error(`region ${id} has the peers ${JSON.stringify(replica.peers)}`)
        }
      }
    }
    return ids.size > 0
  })
  return count
}

/** After the last client has gone, all that stores count while a request or task lasts must return to 0. */
export const awaitNothingPending = async (cluster: Cluster, timeoutMs: number): Promise<void> => {
  const counts = new PendingCounts()
  await within(timeoutMs, "all pending counts of the stores return to 0", async () => {
    const pending = await Promise.all(
      cluster.stores.map(async ({ name, statusAddress }) => counts.look(name, await storePending(statusAddress)))
    )
    const why = pending.find((one) => one !== undefined)
    if (why !== undefined) throw new Error(why)
    return true
  })
}

/** Reads all keys that were ever used, then writes and reads the newest ones. */
export const readAll = async (
  kv: Kv,
  names: ReadonlyArray<string>,
  history: History,
  timeoutMs: number,
  onBroken: (what: string) => void
): Promise<void> => {
  const call = { timeoutMs }
  for (let at = 0; at < names.length; at += readBatch) {
    const keys = names.slice(at, at + readBatch)
    const called = history.now()
    const values = await kv.getMany(keys, call)
    const returned = history.now()
    for (const [i, key] of keys.entries()) {
      const value = values[i]
      const found = value === undefined ? undefined : idOf(toText(value))
      if (value !== undefined && found === undefined) onBroken(`${key} has a value that no client wrote`)
      history.add(key, { client: "last", called, returned, operation: { type: "get", found } })
    }
  }
  for (const key of names.slice(-rewritten)) {
    const id = `last.${key}`
    const putCalled = history.now()
    await kv.put(key, valueOf(id), { ...call, atomic: true })
    const putReturned = history.now()
    const getCalled = history.now()
    const value = await kv.getString(key, call)
    const found = value === undefined ? undefined : idOf(value)
    const getReturned = history.now()
    // Recorded in the history like other operations: a write with unknown outcome may still be applied between the two.
    const put = { type: "put", value: id } as const
    history.add(key, { client: "last", called: putCalled, returned: putReturned, operation: put })
    history.add(key, { client: "last", called: getCalled, returned: getReturned, operation: { type: "get", found } })
  }
}

/** The scheduler's regions must cover the key space without gaps or overlaps. */
export const checkTiles = async (kv: Kv, timeoutMs: number, onBroken: (what: string) => void): Promise<void> => {
  const regions = await Effect.runPromise(kv.client.regions({ start: "" }, { timeoutMs }))
  let end: Uint8Array | undefined = encoder.encode("")
  for (const region of regions) {
    if (end === undefined || !Buffer.from(end).equals(region.start))
      onBroken(`region ${region.id} does not begin where its neighbour ends`)
    end = region.end.length === 0 ? undefined : region.end
  }
  if (end !== undefined) onBroken("the last region has an end")
}

type Entries = Map<string, string>
const families = ["default", "lock", "write", "raw", "raw_lock", "raw_write"] as const
const note = (entries: Entries, family: string, key: Uint8Array, value: Uint8Array): void => {
  entries.set(`${family} ${Buffer.from(key).toString("latin1")}`, Buffer.from(value).toString("latin1"))
}

/** Reads SQLite's file without the engine's journal and caches, which could hide a mistake. */
const sqliteEntries = (directory: string): Entries => {
  const entries: Entries = new Map()
  for (const { cf, key, value } of storedRows(join(directory, "data.db"), families)) note(entries, cf, key, value)
  return entries
}

const engineEntries = (name: string, directory: string): Promise<Entries> => {
  const entries: Entries = new Map()
  const everything = { start: new Uint8Array(0), end: new Uint8Array(0), limit: Number.MAX_SAFE_INTEGER }
  const read = Effect.map(Engine, ({ hasRawFamilies, latest }) => {
    const kept = families.filter((family) => hasRawFamilies || !rawFamilies.some((raw) => raw === family))
    for (const family of kept) latest.scan(family, everything, (key, value) => note(entries, family, key, value))
    return entries
  })
  return Effect.runPromise(
    Effect.flatMap(loadEngine(name), (engine) => Effect.provide(read, engine.layer({ directory })))
  )
}

/** Compares the data files of all stores after a clean stop. Returns the number of entries in each. */
export const compareFiles = async (cluster: Cluster, onBroken: (what: string) => void): Promise<number> => {
  const contents: Array<{ readonly name: string; readonly entries: Entries }> = []
  for (const [i, { name }] of cluster.stores.entries()) {
    const directory = cluster.storeDirectory(name)
    const entries =
      cluster.engineOf(i) === "sqlite" ? sqliteEntries(directory) : await engineEntries(cluster.engineOf(i), directory)
    contents.push({ name, entries })
  }
  const [first, ...others] = contents
  for (const { name, entries } of others) {
    const different = [...first!.entries.keys(), ...entries.keys()].filter(
      (key) => first!.entries.get(key) !== entries.get(key)
    )
    if (different.length > 0) {
      onBroken(
        `${first!.name} and ${name} differ in ${new Set(different).size} keys, such as ${JSON.stringify(different[0])}`
      )
    }
  }
  return first!.entries.size
}
