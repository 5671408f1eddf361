/**
 * Undisturbed clients, one for each region, and the leaders that the stores report meanwhile. Both go to the simulator's checker
 * of bystanders. The timeouts are so long that a busy machine does not reach them, but a call that waits for a disturbance does,
 * because `awaitAnswers` holds the disturbance until that call has ended.
 */
import { connect, type Kv, KvError } from "@reefkv/client"
import { type StoreRegion, storeRegions } from "@reefkv/node/testing"
import { Bystanders, type BystanderVerdict } from "@reefkv/sim-workloads"
import { Effect } from "effect"
import { type Cluster, within } from "../Cluster.ts"
import { firstSplits } from "../Keys.ts"
import type { Member } from "../Member.ts"

const timeoutMs = 45_000
const pauseMs = 200
const listPauseMs = 1_000
const sightingEveryMs = 300

export const largeRows = { start: "large/", end: "large0" }
const largeRowBytes = 100_000

/**
 * Repeats a put once if its answer was lost. The client gives up a connection after 500 ms of silence, which load can
 * cause. The first request may still arrive, but no check depends on the values of these keys.
 */
const putAgainIfLost = (kv: Kv, key: string, value: string | Uint8Array): Promise<void> =>
  kv.put(key, value, { timeoutMs }).catch((error: unknown) => {
    // A put that has used its whole timeout is a finding, and not a lost connection.
    if (!(error instanceof KvError) || error.reason !== "undetermined" || error.message.includes("timed out"))
      throw error
    return kv.put(key, value, { timeoutMs })
  })

/** Writes the large rows with the numbers `[from, to)`. */
export const writeLargeRows = async (kv: Kv, from: number, to: number): Promise<void> => {
  const value = new Uint8Array(largeRowBytes)
  for (let row = from; row < to; row++) await putAgainIfLost(kv, `${largeRows.start}${row}`, value)
}

interface Caller {
  readonly group: string
  /** When its last finished call began. */
  calledMs: number
}

export class Callers {
  private isOver = false
  private readonly kv: Kv
  private readonly cluster: Cluster
  private readonly victims: ReadonlyArray<Member>
  private readonly bystanders: Bystanders
  private readonly callers: Array<Caller> = []
  private readonly running: Array<Promise<void>> = []
  /** The regions that a victim has led. */
  private readonly touched = new Set<string>()
  private readonly names = new Map<number, string>()

  private constructor(kv: Kv, cluster: Cluster, victims: ReadonlyArray<Member>) {
    this.kv = kv
    this.cluster = cluster
    this.victims = victims
    this.bystanders = new Bystanders(
      victims.map(({ name }) => name),
      { excusesElections: true }
    )
  }

  /** With `lists`, one more client reads the first of the large rows again and again. */
  static async start(cluster: Cluster, victims: ReadonlyArray<Member>, lists: boolean): Promise<Callers> {
    const kv = await connect(cluster.endpoints, { apiVersion: "V2", timeoutMs, attemptTimeoutMs: timeoutMs })
    const callers = new Callers(kv, cluster, victims)
    await within(timeoutMs, "all stores list their regions", () => callers.learnStores())
    callers.running.push(...cluster.stores.map((store) => callers.keepSighting(store)))
    for (const key of ["k/0", ...firstSplits].map((start) => `${start}/bystander`)) {
      let calls = 0
      const call = () => (calls++ % 2 === 0 ? putAgainIfLost(kv, key, `${calls}`) : kv.get(key))
      await callers.keepCalling(key, pauseMs, call)
    }
    const listFirst = async (): Promise<void> => {
      for await (const _ of kv.scan(largeRows)) return
    }
    if (lists) await callers.keepCalling(largeRows.start, listPauseMs, listFirst)
    await callers.awaitAnswers()
    return callers
  }

  /** Resolves when each client that the disturbance must not harm has begun and ended a further call. */
  async awaitAnswers(): Promise<void> {
    if (2 * this.victims.length > this.cluster.stores.length) return
    const sinceMs = performance.now()
    await within(3 * timeoutMs, "the calls of undisturbed clients end", () =>
      this.callers.every(({ calledMs, group }) => calledMs >= sinceMs || this.touched.has(group))
    )
  }

  async stop(): Promise<BystanderVerdict> {
    this.isOver = true
    await Promise.all(this.running)
    await Promise.all(this.cluster.stores.map((store) => this.sight(store)))
    await this.kv.close()
    return this.bystanders.verdict()
  }

  private async keepCalling(client: string, afterMs: number, call: () => Promise<unknown>): Promise<void> {
    const [region] = await Effect.runPromise(this.kv.client.regions({ start: client, end: `${client}\0` }))
    const caller = { group: `region ${region!.id}`, calledMs: 0 }
    const work = async (): Promise<void> => {
      while (!this.isOver) {
        const called = performance.now()
        const error = await call().then(() => undefined, textOf)
        this.bystanders.add({ client, groups: [caller.group], called, returned: performance.now(), error })
        caller.calledMs = called
        await Bun.sleep(afterMs)
      }
    }
    this.callers.push(caller)
    this.running.push(work())
  }

  private async learnStores(): Promise<boolean> {
    for (const [i, regions] of (await this.cluster.regions()).entries()) {
      for (const { peer_id, peers } of regions)
        for (const { id, store_id } of peers) if (id === peer_id) this.names.set(store_id, this.cluster.stores[i]!.name)
    }
    return this.names.size === this.cluster.stores.length
  }

  private async keepSighting(store: Member): Promise<void> {
    while (!this.isOver) {
      await this.sight(store)
      await Bun.sleep(sightingEveryMs)
    }
  }

  /** A store that does not answer gives no sighting. That can only make fewer calls protected. */
  private async sight({ name, statusAddress }: Member): Promise<void> {
    const asked = performance.now()
    const regions = await storeRegions(statusAddress).catch((): ReadonlyArray<StoreRegion> => [])
    for (const { id, peers, term } of regions.filter(({ role }) => role === "leader")) {
      const group = `region ${id}`
      if (this.victims.some((victim) => victim.name === name)) this.touched.add(group)
      this.bystanders.see(group, {
        asked,
        answered: performance.now(),
        leader: name,
        term,
        peers: peers.map(({ id, role, store_id }) => ({ id, role, machine: this.names.get(store_id)! }))
      })
    }
  }
}

const textOf = (error: unknown): string => {
  if (!(error instanceof KvError)) throw error
  return `${error.reason}: ${error.message}`
}
