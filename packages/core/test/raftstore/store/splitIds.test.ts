/** A split that waits for ids from the scheduler is answered once, whatever happens to the region meanwhile. */
import { describe, expect, test } from "bun:test"
import type { pdpb } from "@reefkv/wire"
import { Deferred, Effect, type Scope } from "effect"
import type { RegionError } from "../../../src/raftstore/contract/RegionError.ts"
import type { AdminDone, AdminRequest } from "../../../src/raftstore/contract/Router.ts"
import type { SchedulerClientService, SchedulerError } from "../../../src/raftstore/contract/SchedulerClient.ts"
import { tombstoneFor } from "../support/messages.ts"
import { type OneStore, type OneStoreOptions, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { bytes } from "../support/values.ts"

type Ids = ReadonlyArray<pdpb.SplitID>
const splitAt = (key: string): AdminRequest["command"] => ({ type: "split", splitKeys: [bytes(key)] })
const unavailable: SchedulerError = { _tag: "SchedulerError", reason: "unavailable", message: "away" }

/** Changes the scheduler's responses to `askBatchSplit`. */
const answering =
  (change: (ids: Effect.Effect<Ids, SchedulerError>) => Effect.Effect<Ids, SchedulerError>) =>
  (client: SchedulerClientService): SchedulerClientService => ({
    ...client,
    askBatchSplit: (region, count) => change(client.askBatchSplit(region, count))
  })

interface Asked {
  readonly store: OneStore
  /** Every answer that the caller got. */
  readonly answers: ReadonlyArray<AdminDone | RegionError>
  readonly releaseIds: () => void
}
/** Requests a split at "m", and delays its ids until `releaseIds`. Expects exactly one answer at the end. */
const asked = (
  then: (at: Asked) => Effect.Effect<void, never, Scope.Scope>,
  { deadlineInMs = 60_000, change = (ids) => ids }: { deadlineInMs?: number; change?: (ids: Ids) => Ids } = {}
): Promise<void> =>
  runTest(
    Effect.gen(function* () {
      const gate = Deferred.makeUnsafe<void>()
      let waiting = 0
      const store = yield* startOneStore({
        scheduler: answering((ids) =>
          Effect.gen(function* () {
            const given = yield* ids
            const isFirst = waiting++ === 0
            if (isFirst) yield* Deferred.await(gate)
            return isFirst ? change(given) : given
          })
        )
      })
      const answers: Array<AdminDone | RegionError> = []
      const { id, regionEpoch } = store.region("m")
      const deadlineMs = store.nowMs() + deadlineInMs
      store.router.admin(
        { header: { regionId: id, epoch: regionEpoch!, peer: undefined, term: 0, deadlineMs }, command: splitAt("m") },
        (answer) => void answers.push(answer)
      )
      yield* store.until("the scheduler has the question", () => waiting === 1)
      expect(answers).toEqual([])
      const releaseIds = (): void => void Deferred.doneUnsafe(gate, Effect.void)
      yield* then({ store, answers, releaseIds })
      yield* store.until("the caller is answered", () => answers.length > 0)
      releaseIds()
      yield* store.forMs(300)
      expect(answers).toHaveLength(1)
    })
  )

describe("a split that waits for its ids is answered exactly once", () => {
  test("a second split of the region meanwhile is ServerIsBusy, and the first one is done when its ids come", () =>
    asked(({ store, answers, releaseIds }) =>
      Effect.gen(function* () {
        expect((yield* store.admin("a", splitAt("g")))._tag).toBe("ServerIsBusy")
        releaseIds()
        yield* store.until("the split is done", () => answers.length > 0)
        expect(answers[0]?._tag).toBe("AdminDone")
        expect(store.router.regions()).toHaveLength(2)
      })
    ))

  test("when the deadline passes: DeadlineExceeded, and ids that come later are not used", () =>
    asked(
      ({ store, answers, releaseIds }) =>
        Effect.gen(function* () {
          yield* store.until("the deadline has passed", () => answers.length > 0, 200)
          expect(answers[0]?._tag).toBe("DeadlineExceeded")
          releaseIds()
          yield* store.forMs(300)
          expect(store.router.regions()).toHaveLength(1)
        }),
      { deadlineInMs: 100 }
    ))

  test("when the store stops: ServerIsBusy, because nothing was proposed", () =>
    asked(({ store, answers }) =>
      Effect.gen(function* () {
        yield* store.stop
        expect(answers[0]?._tag).toBe("ServerIsBusy")
      })
    ))

  test("when the peer is removed from the store: RegionNotFound", () =>
    asked(({ store, answers }) =>
      Effect.gen(function* () {
        store.router.onRaftMessages([tombstoneFor(store.region("m"))])
        yield* store.until("the caller is answered", () => answers.length > 0, 100)
        expect(answers[0]?._tag).toBe("RegionNotFound")
      })
    ))

  test("too few ids, or not one per peer, are refused, and the next request can succeed", () =>
    asked(
      ({ store, answers, releaseIds }) =>
        Effect.gen(function* () {
          releaseIds()
          yield* store.until("the caller is answered", () => answers.length > 0)
          expect(answers[0]?._tag).toBe("Refused")
          expect(store.router.regions()).toHaveLength(1)
          expect((yield* store.admin("a", splitAt("m")))._tag).toBe("AdminDone")
        }),
      { change: (ids) => ids.map((id) => ({ ...id, newPeerIds: id.newPeerIds.slice(1) })) }
    ))
})

test("a region over its limit whose split failed is split later, without a further write", () =>
  runTest(
    Effect.gen(function* () {
      let refused = 0
      const config: OneStoreOptions["config"] = { regionMaxBytes: 3_000, regionSplitBytes: 2_000 }
      const scheduler = answering((ids) =>
        Effect.suspend(() => (refused < 2 && ++refused > 0 ? Effect.fail(unavailable) : ids))
      )
      const store = yield* startOneStore({ config, scheduler })
      for (let i = 10; i < 50; i++) yield* store.write(`k${i}`, "v".repeat(96))
      yield* store.until("the region is split", () => store.router.regions().length > 1, 10_000)
      expect(refused).toBe(2)
    })
  ))
