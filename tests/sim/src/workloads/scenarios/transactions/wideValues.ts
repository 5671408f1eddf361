/** The switch for wide values goes on during a rolling upgrade. Here a store "of 0.14" only announces that release. */
import type { SimStore } from "@reefkv/sim"
import { decodeWrite } from "@reefkv/storage/testing"
import { EMPTY, RELEASE } from "@reefkv/wire"
import { Effect } from "effect"
import type { Scenarios } from "../calm.ts"
import { Transacting, textOfValue } from "./transacting.ts"

const old = { gitHash: "0.14.0" }
const keys = ["a", "z"]
const valueOf = (round: number): string => String(round).padEnd(300, ".")

const hasWideRecord = ({ running }: SimStore): boolean => {
  let isFound = false
  running?.engine.latest.scan("write", { start: EMPTY, end: EMPTY, limit: Number.MAX_SAFE_INTEGER }, (_, record) => {
    isFound ||= (decodeWrite(record).shortValue?.length ?? 0) > 255
  })
  return isFound
}

export const wideValues: Scenarios = {
  "txn/wide-values-after-the-last-upgrade": {
    what: "no store writes a wide value while a store of 0.14 is left, even a stopped one, and no transaction fails at the switch",
    options: { storeRecords: [old, old, old] },
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      let rounds = 0
      let isOver = false
      const writer = t.begin("write", (client) =>
        Effect.gen(function* () {
          for (; !isOver; rounds++) {
            yield* client.transaction((txn) =>
              Effect.gen(function* () {
                const before = (yield* txn.batchGet(keys)).map(textOfValue)
                const expected = rounds === 0 ? "" : valueOf(rounds)
                if (before.some((value) => value !== expected)) s.world.fail(`round ${rounds} has read ${before}`)
                for (const key of keys) txn.put(key, valueOf(rounds + 1))
              })
            )
            yield* Effect.sleep(20)
          }
        })
      )
      for (const store of s.rng.shuffle(s.stores)) {
        s.stop(store)
        const stoppedAt = rounds
        s.forMs(500)
        s.until("transactions go on", () => rounds > stoppedAt + 1)
        s.assert(!s.stores.some(hasWideRecord), "a wide value was written before the last upgrade")
        store.release = RELEASE
        s.start(store)
      }
      s.until("all stores have wide values", () => s.stores.every(hasWideRecord))
      isOver = true
      t.end("the writer", writer)
      s.assert(t.read(...keys).join() === keys.map(() => valueOf(rounds)).join(), "the last values are lost")
    }
  }
}
