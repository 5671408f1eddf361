/** Processes that share one store on virtual time, for the tests of jobs. */
import { afterEach, beforeEach, expect } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { type DatabaseEvent, queue, unchecked } from "../../../reefkv/src/index.ts"
import { msOf } from "../../src/format/timestamps.ts"
import { observed } from "../observed.ts"

export const work = queue("work", { value: unchecked<string>() })
export const never = () => new Promise<never>(() => {})
export const aborted = (signal: AbortSignal) => new Promise((resolve) => signal.addEventListener("abort", resolve))
export const none = { waiting: 0, delayed: 0, running: 0, dead: 0 }

export const jobWorld = () => {
  let world: VirtualStore
  const events: Array<DatabaseEvent> = []
  beforeEach(async () => {
    world = await virtualStore()
    events.length = 0
  })
  afterEach(async () => {
    await world.close()
    expect(events.filter(({ type }) => type === "failed")).toEqual([])
  })

  /** After `kill` the process writes and reports nothing. `cost` counts what its transactions do. */
  const start = () => {
    const cost = { writes: 0, scanned: 0, runs: 0 }
    let isDead = false
    const onRead = (_, { page }) => {
      cost.scanned += page.count
    }
    const counting = (txn) =>
      new Proxy(observed(txn, onRead), {
        get: (view, name) => {
          if (name === "put" || name === "delete") cost.writes += 1
          return Reflect.get(view, name)
        }
      })
    const transaction = (body, options) =>
      isDead
        ? Promise.reject(new Error("dead"))
        : world.store.transaction((txn) => {
            cost.runs += 1
            return body(counting(txn))
          }, options)
    const db = world.process({ onEvent: (event) => isDead || events.push(event) }, { transaction })
    const kill = () => {
      isDead = true
      void db.close()
    }
    return { db, jobs: db.in(work), kill, cost, isDead: () => isDead }
  }

  return {
    start,
    events,
    world: () => world,
    pause: (ms: number) => world.clock.pause(ms),
    nowMs: async () => msOf(await world.store.snapshot().timestamp()),
    failures: () =>
      events.map((event) => ("queue" in event ? `${event.type} ${event.id} ${event.attempt}` : event.type)),
    /** The first part of the key of each row that the queue has. */
    rows: async () => (await world.process().in(work.messages).list().toArray()).map(([[kind]]) => kind)
  }
}
