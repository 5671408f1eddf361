/** Sends calls to the ready instances, and checks the answers and the final data against the acknowledged writes. */
import { deepStrictEqual, equal, ok } from "node:assert/strict"
import { awaitCondition } from "@reefkv/node/testing"
import type { Instance } from "./Instance.ts"
import { say } from "./Report.ts"
import type { Site } from "./Site.ts"

const kinds = ["write", "read", "sql", "live"] as const
/** A prime, which spreads the picks over the items. */
const stride = 7_919
const drainMs = 300_000

export class Users {
  private readonly acknowledged: Array<number> = []
  private lastId = 0

  constructor(
    private readonly site: Site,
    private readonly rows: number,
    /** For each ready instance, whether or not it has answered the earlier calls. */
    private readonly callsPerSecond: number
  ) {}

  /** Sends calls until `action` ends, and waits for their answers. */
  async during(action: () => Promise<unknown>): Promise<void> {
    const calls: Array<Promise<void>> = []
    let round = 0
    const timer = setInterval(() => {
      round++
      for (const [at, instance] of this.site.instances.entries()) {
        if (instance.isReady) calls.push(this.send(instance, kinds[(round + at) % kinds.length]!))
      }
    }, 1_000 / this.callsPerSecond)
    await action().finally(() => clearInterval(timer))
    await Promise.all(calls)
  }

  async checkData(): Promise<void> {
    const first = this.site.instances[0]!
    const isDrained = async () => {
      const { delayed, running, waiting } = await first.call("jobs")
      return delayed + running + waiting === 0 || undefined
    }
    await awaitCondition("the consumers have emptied the queue", isDrained, drainMs)
    const [items, picks, shipments] = await first.call("lists")
    const stored = new Set(picks.map(({ id }) => id))
    ok(this.acknowledged.length > 0, "no write was acknowledged")
    for (const id of this.acknowledged) ok(stored.has(id), `the acknowledged pick ${id} is lost`)
    equal(items.length, this.rows, "items are lost")
    const byItem = Map.groupBy(picks, ({ item }) => item)
    for (const { id, picked } of items) equal(picked, byItem.get(id)?.length ?? 0, `item ${id} differs from its picks`)
    const eachOnce = picks.map(({ id }) => ({ id, count: 1 }))
    deepStrictEqual(shipments, eachOnce, "a pick was not shipped exactly once")
    const newest = picks.slice(-10).reverse()
    for (const instance of this.site.instances) {
      ok(Bun.deepEquals(await instance.call("tables"), [items, picks]), `SQL on ${instance.name} differs from list`)
      const isCurrent = async () => Bun.deepEquals(await instance.call("live", { id: 0 }), newest) || undefined
      await awaitCondition(`the live query on ${instance.name} shows the newest picks`, isCurrent)
    }
    say(`rows, SQL, live queries and jobs agree with ${this.acknowledged.length} acknowledged writes`)
  }

  /** Each kind of read asks for the last acknowledged write, which another instance may have made. */
  private async send(instance: Instance, kind: (typeof kinds)[number]): Promise<void> {
    const { report } = this.site
    const { kills, name } = instance
    const known = this.acknowledged.length
    const id = kind === "write" ? ++this.lastId : (this.acknowledged.at(-1) ?? 0)
    const item = (id * stride) % this.rows
    const startedMs = performance.now()
    try {
      const answer = await instance.call(kind, { id, item })
      report.addCall(name, kind, startedMs)
      if (kind === "write") this.acknowledged.push(id)
      const row = answer?.[0]
      const isWrong =
        (kind === "read" && !(row?.id === item && row.picked >= Math.min(known, 1))) ||
        (kind === "sql" && !(row?.items === this.rows && row.picked === row.picks && row.picks >= known))
      if (isWrong) report.faults.push(`after ${known} writes, ${kind} on ${name} returned ${JSON.stringify(answer)}`)
    } catch (error) {
      if (instance.kills === kills) report.addCall(name, kind, startedMs, (error as Error).message)
    }
  }
}
