/**
 * Compares all rows of the store with their digests once, in the background, soon after the store has started. The store's own
 * records come first. The check of the data then resumes where the previous run stopped (resumedCheck.ts of the engine package).
 */
import type { ColumnFamily, EngineError } from "@reefkv/engine"
import { resumedCheck, type VerifyOptions } from "@reefkv/engine"
import { nextKey, type RegionId } from "@reefkv/wire"
import { Effect } from "effect"
import { dataFamiliesOf } from "../disk/dataFamilies.ts"
import type { StoreState } from "../state/StoreState.ts"
import { verifyInBackground } from "../workers/verifyInBackground.ts"
import { containReadDamage } from "./damage.ts"
import { onMismatchFound } from "./mismatch.ts"

/** The delay before the check begins, so that it does not compete with the first requests. */
const verifyAfterMs = 1_000

export const verifyAtStart = Effect.fnUntraced(function* (store: StoreState) {
  const checkData = yield* resumedCheck(store.engine, dataFamiliesOf(store.engine))
  yield* Effect.sleep(verifyAfterMs)
  const verify = (cf: ColumnFamily, options?: VerifyOptions, regionId?: RegionId) =>
    verifyInBackground(store.engine, {
      families: [cf],
      ...options,
      onFound: (error) => (error.range === undefined ? report(store, error, regionId) : onMismatchFound(store))
    })
  // The records come first, because a mismatch in them concerns every region.
  const ofRecords = yield* verify("raft")
  if (ofRecords !== undefined) report(store, ofRecords, store.regions.all()[0]?.id)
  yield* checkData(
    Effect.fnUntraced(function* (cf, options) {
      if ((yield* verify(cf, options)) === undefined) return
      // An unreadable page has aborted the check. Check region by region, so that only the regions with such pages are
      // skipped and reported.
      for (const { endKey, id, startKey } of [...store.regions.all()]) {
        const unreadable = yield* verify(cf, { range: { start: startKey, end: endKey } }, id)
        if (unreadable !== undefined) report(store, unreadable, id)
      }
    })
  )
  store.mailbox.put({
    type: "result",
    run: () => {
      store.isVerified = true
    }
  })
})

/** Reports a corrupt value or page. If the mailbox is full, the report is dropped: a read or the scrub finds the damage again. */
const report = (store: StoreState, error: EngineError, regionId: RegionId | undefined): void => {
  const run = (): void => {
    const { cf, key } = error
    try {
      if (cf === undefined || key === undefined) throw error
      // Read the value again, because it may have been overwritten since the check found it corrupt.
      store.engine.latest.scan(cf, { start: key, end: nextKey(key), limit: 1 }, () => {})
    } catch (found) {
      if (!containReadDamage(store, found, regionId)) throw found
    }
  }
  store.mailbox.offer({ type: "result", run }, 1)
}
