/** The life of an embedded database, on each durable engine. */
import { ok, rejects } from "node:assert"
import type { Acked, Check, Scenario, Scenarios, Step } from "./Scenario.ts"
import { items, itemsOf, noise, type Shop, type ShopOptions, withShop } from "./Shop.ts"

/** One thread opens a dozen states, so a call of a check may wait for the journal replays of all the others. */
const checkTimeoutMs = 120_000

/** The memtables fill within a few hundred transactions. */
const tight: ShopOptions = { memory: "128MiB", rowBytes: 8_000 }

export const serve =
  (rounds: number, options: ShopOptions = {}, beforeClose?: () => void): Step =>
  ({ root }, ack) =>
    withShop({ ...options, directory: `${root}/db` }, (shop) => shop.work(ack, rounds).then(beforeClose))

/** The state opens, has all that was acknowledged, and accepts a write. */
export const holds =
  (options: ShopOptions = {}, more?: (shop: Shop, acked: Acked) => Promise<void>): Check =>
  ({ root }, acked) =>
    withShop({ ...options, directory: `${root}/db`, timeoutMs: checkTimeoutMs }, async (shop) => {
      await shop.verify(acked)
      await more?.(shop, acked)
      await shop.order(0)
    })

const kill = (): void => void process.kill(process.pid, "SIGKILL")

const load = (options: ShopOptions): Scenario => ({
  setup: serve(1, options),
  steps: [
    ({ root }, ack) =>
      withShop({ ...options, directory: `${root}/db` }, async ({ db }) => {
        ack("loaded", await db.in(items).load(itemsOf(2_500), { onProgress: (rows) => ack("loaded", rows) }))
      })
  ],
  check: holds(options, async ({ db }, acked) => {
    const keys = await db.in(items).list().keys()
    ok(keys.length >= acked("loaded"), "lost: loaded rows")
    ok(
      keys.every(([n], i) => n === i),
      "wrong: the loaded rows have a hole"
    )
  })
})

export const embedded = (engine: string): Scenarios => {
  const usual = { engine }
  const small = { ...tight, engine }
  const running = { setup: serve(2, small), check: holds(small) }
  return {
    "first-open": { steps: [serve(1, usual), serve(1, usual)], check: holds(usual), share: 2 },
    steady: { setup: serve(2, usual), steps: [serve(40, usual), serve(3, usual)], check: holds(usual) },
    killed: { ...running, steps: [serve(30, small, kill), serve(3, small, kill), serve(3, small)] },
    flush: { ...running, steps: [serve(80, small), serve(3, small)], reaches: /synced db\/store\/data.journal1/ },
    "journal-reuse": { ...running, steps: [serve(130, small)], volume: "96m", reaches: /synced .*raft.journal1/ },
    "failed-sync": {
      ...running,
      steps: [(sandbox, ack) => rejects(serve(200, small)(sandbox, ack), /EIO/), serve(3, small)],
      inject: "fdatasync:error=EIO:when=20",
      reaches: /sync-failed/
    },
    load: load(small)
  }
}

/** The sizes decide how SQLite's file shrinks: by VACUUM, by moving pages, or by a copy. The pauses give it the idle time for that. */
const shrink = (keptMb: number, deletedMb: number, pauseMs: number): Scenario => {
  const valueOfKey = (key: string): string => noise(key, 100_000)
  const kept = Array.from({ length: keptMb * 10 }, (_, i) => `kept${i}`)
  const deleted = Array.from({ length: deletedMb * 10 }, (_, i) => `deleted${i}`)
  return {
    setup: ({ root }) =>
      withShop({ ...tight, directory: `${root}/db` }, async ({ db }) => {
        for (const key of [...deleted, ...kept]) await db.raw.put(key, valueOfKey(key))
      }),
    steps: [
      ({ root }, ack) =>
        withShop({ directory: `${root}/db` }, async (shop) => {
          await Promise.all(deleted.map((key) => shop.db.raw.delete(key)))
          ack("deleted")
          await shop.work(ack, 25, { pauseMs })
        })
    ],
    check: holds({}, async (shop, acked) => {
      for (const key of kept) ok((await shop.rawText(key)) === valueOfKey(key), "lost: an old key")
      for (const key of acked("deleted") ? deleted : [])
        ok((await shop.rawText(key)) === "", "wrong: a deleted key is back")
    })
  }
}

export const shrinking: Scenarios = {
  vacuum: shrink(1, 12, 600),
  pages: shrink(12, 8, 600),
  copy: { ...shrink(9, 72, 2_000), reaches: /rename db\/store\/data.db/ }
}
