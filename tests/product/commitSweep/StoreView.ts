/** Reads and changes the store of a world from outside: its regions, and the locks and versions of its keys. */
import { epochOf, kvrpcpb, services, toRegionKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { World } from "./World.ts"

export interface Version {
  readonly startTs: bigint
  readonly commitTs: bigint
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined
}

const mergePollsMax = 100

export class StoreView {
  /** True if a record of another transaction has taken the place of a version that `look` had seen. */
  hasReplacedVersion = false
  private readonly world: World
  private readonly bytesOf: (key: string) => Uint8Array
  /** Every version that `look` has seen, by key and commit timestamp. Garbage collection does not change it. */
  private readonly seen = new Map<string, Map<bigint, Version>>()

  constructor(world: World, bytesOf: (key: string) => Uint8Array) {
    this.world = world
    this.bytesOf = bytesOf
  }

  /** Returns the key as requests contain it. */
  encoded(key: string): Uint8Array {
    return this.world.codec.encodeKey(this.bytesOf(key))
  }

  /** Returns the context of a request for the key's current region. */
  async contextOf(key: string): Promise<kvrpcpb.Context> {
    const { part, rivalRequests, run } = this.world
    const { leader: peer, region } = await run(part.pd.region(this.regionKey(key)))
    return { ...rivalRequests[0].value.context, regionId: region.id, regionEpoch: epochOf(region), peer }
  }

  async split(key: string): Promise<void> {
    // A new region needs a moment to elect its leader.
    await this.world.clock.pause(1)
    await this.world.split(await this.contextOf(key), this.encoded(key))
    await this.world.clock.pause(1)
  }

  /** Merges the region of `left` into its neighbour, the region of `right`. */
  async merge(left: string, right: string): Promise<void> {
    const { clock, part, run } = this.world
    // Stores have no request for a merge, but they pass their router to a command of the type "store".
    const command = {
      method: services.Tikv.methods.UnsafeDestroyRange,
      plan: () => ({ type: "store", run: ({ router }) => Effect.succeed({ router }) })
    }
    const context = await this.contextOf(left)
    const { router } = await new Promise((done) => part.storage.run(command, { context }, 0, done))
    for (let polls = 0; polls < mergePollsMax; polls++) {
      const [source, target] = [left, right].map((key) => router.regionByKey(this.regionKey(key)).region)
      if (source.id === target.id) return
      const header = { regionId: source.id, epoch: epochOf(source), peer: undefined, term: 0, deadlineMs: 0 }
      await run(router.adminEffect({ header, command: { type: "merge", target } }))
      await clock.pause(1)
    }
    throw new Error(`the regions of ${left} and ${right} have not merged`)
  }

  /**
   * Lets the store calculate commit timestamps as a store of a cluster does, which does not know the scheduler's last
   * timestamp. See rule 7 in CommitTimestamps.ts.
   */
  async forgetScheduler(): Promise<void> {
    const command = {
      method: services.Tikv.methods.UnsafeDestroyRange,
      plan: (_, env) => ({ type: "store", run: () => Effect.succeed({ env }) })
    }
    const context = await this.contextOf("a")
    const { env } = await new Promise((done) => this.world.part.storage.run(command, { context }, 0, done))
    if (env.lastTimestamp === undefined) throw new Error("the store does not know the scheduler's last timestamp")
    env.lastTimestamp = undefined
  }

  /** Records the key's versions, and returns its lock. Unlike a read, this changes nothing in the store. */
  async look(key: string): Promise<kvrpcpb.MvccLock | undefined> {
    const { part, run } = this.world
    const request = { context: await this.contextOf(key), key: this.encoded(key) }
    const reply = await run(part.stores.connected(part.storeId).call(services.Tikv.methods.MvccGetByKey, request, 0))
    if (reply.info === undefined) throw new Error(`no versions of ${key}: ${reply.regionError?.message ?? reply.error}`)
    const versions = this.seen.get(key) ?? new Map()
    this.seen.set(key, versions)
    for (const { commitTs, shortValue, startTs, type } of reply.info.writes) {
      if ((versions.get(commitTs)?.startTs ?? startTs) !== startTs) this.hasReplacedVersion = true
      if (type !== kvrpcpb.Op.Put && type !== kvrpcpb.Op.Del) continue
      versions.set(commitTs, { startTs, commitTs, value: type === kvrpcpb.Op.Put ? shortValue.slice() : undefined })
    }
    return reply.info.lock
  }

  /** Returns the recorded versions of the key, oldest first. */
  versionsOf(key: string): ReadonlyArray<Version> {
    return [...(this.seen.get(key)?.values() ?? [])].sort((a, b) => Number(a.commitTs - b.commitTs))
  }

  valueAt(key: string, ts: bigint): Uint8Array | undefined {
    return this.versionsOf(key).findLast(({ commitTs }) => commitTs <= ts)?.value
  }

  /** Returns one timestamp for each state that the keys have had together. */
  states(): ReadonlyArray<bigint> {
    return [...new Set([...this.seen.values()].flatMap((versions) => [...versions.keys()]))]
  }

  private regionKey(key: string): Uint8Array {
    return toRegionKey("V2", "txn", this.encoded(key))
  }
}
