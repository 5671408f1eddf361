/** Replays the calls that three TiKV stores made to the scheduler of 0.10. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { scaled } from "../../../node/src/testing/deadlines.ts"
import { run } from "../../../scheduler/test/support.ts"
import { startScheduler } from "./cluster.ts"
import { schedulerDifferences } from "./differences.ts"
import { type OpenCall, Port, pass } from "./Port.ts"
import { type Fields, readRecording, valueAt } from "./recordings.ts"
import { countsOf, Tally } from "./Tally.ts"

interface Line {
  readonly ms: number
  readonly call: number
  readonly method: string
  readonly request?: Fields
  readonly reply?: Fields
  readonly grpc_status?: number
}

const lines = readRecording<Line>("scheduler")
const clusterId = BigInt(valueAt<string>(lines[1], "reply.header.cluster_id"))
/** From here on, the recording lacks the heartbeats of regions that later calls name. */
const endMs = 148_000
const storeHeartbeatMs = 10_000
const controllerKey = btoa("resource_group/controller")
const stepKinds = ["change_peer", "change_peer_v2", "transfer_leader"]

const start = Effect.gen(function* () {
  const { bindings, scheduler } = yield* startScheduler({ clusterId })
  const urls = valueAt<Array<string>>(lines[1], "reply.leader.client_urls")
  yield* scheduler.announce({ name: "scheduler-1", clientUrls: urls, peerUrls: urls })
  return new Port(bindings)
})

test(
  "TiKV's stores start, replicate, split and move leaders, with the recorded replies",
  () =>
    run(
      Effect.gen(function* () {
        const port = yield* start
        const tally = new Tally(schedulerDifferences)
        const calls = new Map<number, OpenCall>()
        let nowMs = 0
        for (const { call: id, grpc_status, method, ms, reply, request } of lines.filter((line) => line.ms < endMs)) {
          yield* TestClock.adjust(ms - nowMs)
          nowMs = ms
          if (request !== undefined) {
            const call = calls.get(id) ?? port.open(`/${method}`)
            calls.set(id, call)
            call.send(request)
            yield* pass(2)
            // The recording has only the first heartbeat of each store.
            if (method.endsWith("StoreHeartbeat")) {
              const repeat = Effect.sync(() => port.open(`/${method}`).send(request))
              yield* repeat.pipe(Effect.delay(storeHeartbeatMs), Effect.forever, Effect.forkScoped)
            }
          } else if (calls.has(id) && !method.endsWith("RegionHeartbeat")) {
            const step = { cmd: method, req: {}, resp: reply ?? { grpc_error: grpc_status } }
            tally.add(`scheduler:${id}`, step, yield* calls.get(id)!.next)
          }
        }
        expect(tally.unlisted).toEqual([])
        expect(tally.counts).toEqual(countsOf(schedulerDifferences))
        // The scheduler chooses among equal stores at random, so only the kinds of its operator steps are compared.
        const unread = [...calls.values()].flatMap(({ replies }) => replies)
        expect(unread.filter((one) => "grpc_error" in one || valueAt(one, "header.error") !== undefined)).toEqual([])
        expect(stepKinds.filter((kind) => unread.some((one) => kind in one))).toEqual(stepKinds)
      })
    ),
  scaled(60_000)
)

test("TiKV gets the controller config that it accepted, unless a client has saved another", () =>
  run(
    Effect.gen(function* () {
      const port = yield* start
      const request = lines.find((line) => valueAt<string>(line, "request.key") === controllerKey)!.request!
      const accepted = lines.find((line) => valueAt<string>(line, "reply.kvs.0.key") === controllerKey)
      const get = (fields: Fields) =>
        Effect.map(port.call("/meta_storagepb.MetaStorage/Get", fields), (reply) =>
          valueAt<string>(reply, "kvs.0.value")
        )
      expect(yield* get(request)).toBe(valueAt<string>(accepted, "reply.kvs.0.value"))
      expect(yield* get({ key: controllerKey })).toBeUndefined()
      yield* port.call("/meta_storagepb.MetaStorage/Put", { key: controllerKey, value: btoa("{}") })
      expect(yield* get(request)).toBe(btoa("{}"))
    })
  ))
