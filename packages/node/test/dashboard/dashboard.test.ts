/** The dashboard of a whole cluster: a person's transaction, and what its stores say about it. */
import { expect, test } from "bun:test"
import { makeNetworkClient } from "@reefkv/client"
import type { EventRow, KeyReply, KeyRequest, LiveMessage, RegionDetail } from "@reefkv/server"
import { readEventStream } from "@reefkv/server"
import { Deferred, Effect, Fiber, Queue } from "effect"
import { startLocalCluster } from "../../src/local/localCluster.ts"

const json = <A>(url: string, body?: unknown): Effect.Effect<A> =>
  Effect.promise(async () => {
    const post = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) }
    const response = await fetch(url, body === undefined ? {} : post)
    const answer = await response.json()
    if (response.status !== 200) throw new Error(JSON.stringify(answer))
    return answer as A
  })

const startCluster = startLocalCluster({
  stores: 1,
  engine: "memory",
  directory: "/unused",
  port: 0,
  storeFlags: { "storage.api-version": "v1" },
  onStoreEvent: () => {},
  onSchedulerEvent: () => {}
})

test("a key is written in a transaction: the reply names it, and the events show its steps", () =>
  Effect.gen(function* () {
    const { schedulerAddress } = yield* startCluster
    const api = `http://${schedulerAddress}/dashboard/api`
    const events = yield* Queue.unbounded<EventRow>()
    const stream = { address: schedulerAddress, path: "/dashboard/api/live", after: "" }
    yield* Effect.forkScoped(
      readEventStream(stream, (data) => {
        const message: LiveMessage = JSON.parse(data)
        const rows = message.type === "state" ? message.state.events : (message.change.events ?? [])
        Queue.offerAllUnsafe(events, rows)
      })
    )
    const nextOf = (isMeant: (event: EventRow) => boolean) =>
      Effect.gen(function* () {
        for (;;) {
          const event = yield* Queue.take(events)
          if (isMeant(event)) return event
        }
      })
    // It happened before the page was opened, and comes from the store: its stream is open now.
    const elected = yield* nextOf(({ type }) => type === "LeaderElected")

    const ask = (request: KeyRequest) => json<KeyReply>(`${api}/keys`, request)
    const written = yield* ask({ op: "put", key: "city/delft", value: "Delft" })
    expect(written).toMatchObject({ regionId: elected.regionId, storeId: elected.storeId })
    expect(written.steps).toHaveLength(2)
    const step = yield* nextOf(({ transaction }) => transaction?.startTs === written.startTs)
    expect(step.transaction).toMatchObject({ step: "prewrite", keys: ["city/delft"], primary: "city/delft", error: "" })
    expect((yield* ask({ op: "get", key: "city/delft" })).pairs).toEqual([{ key: "city/delft", value: "Delft" }])
    expect((yield* ask({ op: "scan", start: "city/", end: "", limit: 9 })).pairs).toHaveLength(1)

    const detail = yield* json<RegionDetail>(`${api}/region/${elected.regionId}`)
    expect(detail.leaders).toMatchObject([{ storeId: elected.storeId, sinceMs: elected.atMs }])
    expect(detail.progress).toMatchObject([{ storeId: elected.storeId, state: "leader", matchIndex: detail.lastIndex }])
    expect(detail.locks).toEqual([])
  }).pipe(Effect.scoped, Effect.runPromise))

test("an invalid key is refused with a status that the page does not retry", () =>
  Effect.gen(function* () {
    const { schedulerAddress } = yield* startCluster
    const url = `http://${schedulerAddress}/dashboard/api/keys`
    for (const key of ["", "k".repeat(9_000)]) {
      const body = JSON.stringify({ op: "get", key, isTransaction: false })
      const post = { method: "POST", headers: { "content-type": "application/json" }, body }
      const response = yield* Effect.promise(() => fetch(url, post))
      expect([response.status, yield* Effect.promise(() => response.text())]).toEqual([
        400,
        expect.stringMatching(/the key is empty|max key size/)
      ])
    }
  }).pipe(Effect.scoped, Effect.runPromise))

test("a region shows its locks, and who waits for them", () =>
  Effect.gen(function* () {
    const { schedulerAddress } = yield* startCluster
    const { txn } = yield* makeNetworkClient({ endpoints: schedulerAddress })
    const locked = yield* Deferred.make<bigint>()
    const release = yield* Deferred.make<void>()
    const holder = yield* Effect.forkScoped(
      txn.transaction((own) =>
        Effect.gen(function* () {
          yield* own.getForUpdate("stock/tea")
          yield* Deferred.succeed(locked, yield* own.timestamp)
          yield* Deferred.await(release)
        })
      )
    )
    const startTs = String(yield* Deferred.await(locked))
    const waiter = yield* Effect.forkScoped(txn.transaction((own) => own.getForUpdate("stock/tea")))
    const { regionId } = yield* json<KeyReply>(`http://${schedulerAddress}/dashboard/api/keys`, {
      op: "get",
      key: "another"
    })
    const isWaitedFor = json<RegionDetail>(`http://${schedulerAddress}/dashboard/api/region/${regionId}`).pipe(
      Effect.repeat({ until: ({ locks }) => locks[0]?.waiting === 1 })
    )
    const { locks } = yield* isWaitedFor
    expect(locks).toMatchObject([{ key: "stock/tea", primary: "stock/tea", startTs, waiting: 1 }])
    yield* Deferred.succeed(release, undefined)
    yield* Fiber.join(holder)
    yield* Fiber.join(waiter)
  }).pipe(Effect.scoped, Effect.runPromise))
