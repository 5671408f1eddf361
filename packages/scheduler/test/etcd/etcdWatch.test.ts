/** Watches: order, replay, filters, progress, slow clients, and the end of a watch whose events are compacted. */
import { expect, test } from "bun:test"
import { etcdserverpb, mvccpb } from "@reefkv/wire"
import { Clock, Effect, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { type EtcdService, makeEtcd } from "../../src/etcd/EtcdService.ts"
import type { WatchStream } from "../../src/etcd/WatchStream.ts"
import { watchProgressMs, watchResponseEvents } from "../../src/etcd/WatchStream.ts"
import { eventTexts } from "../etcdModel.ts"
import { bytes, MemoryDisk, run, startScheduler } from "../support.ts"

const put = (key: string, value = "", lease = 0n) =>
  etcdserverpb.PutRequest.create({ key: bytes(key), value: bytes(value), lease })
const remove = (key: string) => etcdserverpb.DeleteRangeRequest.create({ key: bytes(key) })
const watchOf = (key: string, partial: Partial<etcdserverpb.WatchCreateRequest> = {}) =>
  etcdserverpb.WatchCreateRequest.create({ key: bytes(key), ...partial })

interface Client {
  readonly stream: WatchStream
  readonly responses: Array<etcdserverpb.WatchResponse>
  /** While false, the client reads nothing. */
  reads: boolean
  /** Responses since the last call, as `id: revision flags events`. */
  take(): ReadonlyArray<string>
}

const connect = (etcd: EtcdService): Client => {
  const client: Client = {
    stream: etcd.watch((response) => {
      client.responses.push(response)
      return client.reads
    }),
    responses: [],
    reads: true,
    take: () =>
      client.responses.splice(0).map((response) => {
        const { canceled, cancelReason, compactRevision, created, header, watchId } = response
        const flags = [created ? "created" : "", canceled ? "canceled" : "", compactRevision || "", cancelReason]
        return [
          `${watchId}@${header?.revision}`,
          ...flags.filter((flag) => flag !== ""),
          ...eventTexts([response])
        ].join(" ")
      })
  }
  return client
}

const withEtcd = <E>(body: (etcd: EtcdService) => Effect.Effect<void, E>) =>
  run(Effect.flatMap(startScheduler(new MemoryDisk()), ({ service }) => body(service.etcd)))

test("many watches on one stream: each gets its own events, in order, and none after it is canceled", () =>
  withEtcd((etcd) =>
    Effect.gen(function* () {
      const client = connect(etcd)
      client.stream.create(watchOf("a"))
      client.stream.create(watchOf("a", { rangeEnd: bytes("c") }))
      expect(client.take()).toEqual(["0@1 created", "1@1 created"])
      yield* etcd.put(put("a", "1"))
      yield* etcd.put(put("b", "2"))
      yield* etcd.put(put("c", "3"))
      expect(client.take()).toEqual(["0@2 2: a=1", "1@2 2: a=1", "1@3 3: b=2"])
      client.stream.cancel(1)
      client.stream.cancel(7)
      yield* etcd.deleteRange(remove("a"))
      expect(client.take()).toEqual(["1@4 canceled", "0@5 5: a deleted"])
      etcd.unwatch(client.stream)
      yield* etcd.put(put("a", "4"))
      expect(client.take()).toEqual([])
    })
  ))

test("a start revision replays all events from there on; a future one skips those before it", () =>
  withEtcd((etcd) =>
    Effect.gen(function* () {
      for (const value of ["1", "2", "3"]) yield* etcd.put(put("a", value))
      const client = connect(etcd)
      client.stream.create(watchOf("a", { startRevision: 3 }))
      client.stream.create(watchOf("a", { startRevision: 6 }))
      expect(client.take()).toEqual(["0@4 created", "0@4 3: a=2 4: a=3", "1@4 created"])
      yield* etcd.put(put("a", "4"))
      yield* etcd.put(put("a", "5"))
      expect(client.take()).toEqual(["0@5 5: a=4", "0@6 6: a=5", "1@6 6: a=5"])
    })
  ))

test("a start revision that is compacted cancels the watch and names the oldest revision", () =>
  withEtcd((etcd) =>
    Effect.gen(function* () {
      for (const value of ["1", "2", "3"]) yield* etcd.put(put("a", value))
      yield* etcd.compact(3)
      const client = connect(etcd)
      client.stream.create(watchOf("a", { startRevision: 2 }))
      client.stream.create(watchOf("a", { startRevision: 3 }))
      expect(client.take()).toEqual(["0@4 created", "0@4 canceled 3", "1@4 created", "1@4 3: a=2 4: a=3"])
    })
  ))

test("a client that does not read costs no memory, and later gets all events or a compaction notice", () =>
  withEtcd((etcd) =>
    Effect.gen(function* () {
      const [slow, slower] = [connect(etcd), connect(etcd)]
      for (const client of [slow, slower]) {
        client.stream.create(watchOf("a"))
        client.reads = false
      }
      for (const value of ["1", "2", "3"]) yield* etcd.put(put("a", value))
      slow.stream.requestProgress()
      expect(slow.take()).toEqual(["0@1 created", "0@2 2: a=1"])
      slow.reads = true
      slow.stream.onWritable()
      expect(slow.take()).toEqual(["0@4 3: a=2 4: a=3", "-1@4"])
      yield* etcd.compact(4)
      slower.reads = true
      slower.stream.onWritable()
      expect(slower.take()).toEqual(["0@1 created", "0@2 2: a=1", "0@4 canceled 4"])
    })
  ))

test("a revision is never divided between two responses", () =>
  withEtcd((etcd) =>
    Effect.gen(function* () {
      yield* etcd.leaseGrant(etcdserverpb.LeaseGrantRequest.create({ id: 1n, ttl: 60n }))
      const count = watchResponseEvents + 10
      for (let at = 0; at < count; at++) yield* etcd.put(put(`k${at}`, "", 1n))
      yield* etcd.leaseRevoke(1n)
      const client = connect(etcd)
      client.stream.create(watchOf("k", { rangeEnd: bytes("l"), startRevision: 2 }))
      expect(client.responses.map(({ events }) => events.length)).toEqual([0, watchResponseEvents, 10 + count])
    })
  ))

test("filters, previous values, progress, and requests that create no watch", () =>
  withEtcd((etcd) =>
    Effect.gen(function* () {
      const { NODELETE, NOPUT } = etcdserverpb.WatchCreateRequest_FilterType
      const client = connect(etcd)
      client.stream.requestProgress()
      client.stream.create(watchOf("a", { filters: [NOPUT], prevKv: true }))
      client.stream.create(watchOf("a", { filters: [NODELETE], watchId: 9 }))
      client.stream.create(watchOf("a", { watchId: 9 }))
      client.stream.create(watchOf("b", { rangeEnd: bytes("a") }))
      expect(client.take()).toEqual([
        "0@1 created",
        "9@1 created",
        "-1@1 created canceled mvcc: duplicate watch ID provided on the WatchStream",
        "-1@1 created canceled mvcc: watcher range is empty"
      ])
      yield* etcd.put(put("a", "1"))
      yield* etcd.deleteRange(remove("a"))
      expect(client.responses.at(-1)?.events[0]?.prevKv?.value).toEqual(bytes("1"))
      expect(client.take()).toEqual(["9@2 2: a=1", "0@3 3: a deleted"])
      client.stream.requestProgress()
      expect(client.take()).toEqual(["-1@3"])
    })
  ))

test("a watch that asked for progress gets a response at intervals, if it had no events", () =>
  run(
    Effect.gen(function* () {
      // Without the scheduler's other timers, so that ten minutes pass quickly.
      const clock = yield* Clock.Clock
      const runTimer = yield* FiberSet.makeRuntime<never, void, never>()
      const etcd = makeEtcd({
        log: { write: () => Effect.void, sync: Effect.void },
        persisted: { revisions: [], compactedRevision: 0, leases: [] },
        nowMs: () => clock.currentTimeMillisUnsafe(),
        nextDouble: () => 0.5,
        fork: (timer) => void runTimer(timer)
      })
      const client = connect(etcd)
      client.stream.create(watchOf("a", { progressNotify: true }))
      client.stream.create(watchOf("a"))
      yield* etcd.put(put("b"))
      client.take()
      yield* TestClock.adjust(watchProgressMs - 1_000)
      expect(client.take()).toEqual([])
      yield* TestClock.adjust(2_000)
      expect(client.take()).toEqual(["0@2"])
    })
  ))

test("a key that two inner transactions put and delete in one revision has both events, and can be compacted", () =>
  withEtcd((etcd) =>
    Effect.gen(function* () {
      const txnOf = (...requests) =>
        etcdserverpb.TxnRequest.create({ success: requests.map((request) => ({ request })) })
      const inner = (kind, value) => ({ case: "requestTxn", value: txnOf({ case: kind, value }) })
      const client = connect(etcd)
      client.stream.create(watchOf("a"))
      yield* etcd.txn(txnOf(inner("requestPut", put("a", "1")), inner("requestDeleteRange", remove("a"))))
      const { DELETE, PUT } = mvccpb.Event_EventType
      expect(client.responses[1]!.events.map(({ type }) => type)).toEqual([PUT, DELETE])
      yield* etcd.put(put("b", "2"))
      yield* etcd.compact(3)
      const { kvs } = yield* etcd.range(etcdserverpb.RangeRequest.create({ key: bytes("a"), rangeEnd: bytes("z") }))
      expect(kvs.map(({ key }) => key)).toEqual([bytes("b")])
    })
  ))
