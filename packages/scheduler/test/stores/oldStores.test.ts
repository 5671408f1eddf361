/** Stores of releases that may not run beside this one. */
import { expect, test } from "bun:test"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { metapb, RELEASE } from "@reefkv/wire"
import { Effect } from "effect"
import { makeCommandLog } from "../../src/records/persist.ts"
import { MemoryDisk, makeRegion, makeStore, refusalOf, run, startScheduler, statsOf } from "../support.ts"

const started = { startTimestamp: 1_700_000_000 }
const ofRelease = (gitHash: string) => ({ ...started, gitHash, apiVersion: "V1" })
const runOf = (id: number, more = {}) => metapb.StoreRun.create({ id, ...more })
const whole = makeRegion(10, "", "")

/** Every row of the scheduler's engine. */
const rowsOf = (engine) => {
  const rows: Array<string> = []
  engine.latest.scan("default", { start: new Uint8Array(), end: new Uint8Array(), limit: 1_000 }, (key, value) => {
    rows.push(`${key} ${value}`)
  })
  return rows
}

test.each([
  ["0.1", started, "a release of ReefKV before 0.14"],
  ["0.2", { ...started, gitHash: "0.1.0" }, "a release of ReefKV before 0.14"],
  ["0.9", ofRelease("0.9.0"), "ReefKV 0.9.0"],
  ["0.13", ofRelease("0.13.0"), "ReefKV 0.13.0"]
])("a store of %s can neither bootstrap nor register, and nothing is written", (_, fields, runs) =>
  run(
    Effect.gen(function* () {
      const { engine, service } = yield* startScheduler(new MemoryDisk())
      const isRefused = Effect.fnUntraced(function* (request, id: number) {
        const before = rowsOf(engine)
        expect(before).not.toEqual([])
        const { message, reason } = yield* refusalOf(request)
        expect(reason).toBe("refused")
        expect(message).toStartWith(`store ${id} at store-${id}:20160 runs ${runs}, which cannot work with`)
        expect(rowsOf(engine)).toEqual(before)
      })
      yield* isRefused(service.bootstrap(makeStore(1, fields), whole), 1)
      yield* service.bootstrap(makeStore(1, ofRelease(RELEASE)), whole)
      for (const run of [undefined, runOf(1, { isProbe: true }), runOf(1, { highestId: 1_000_000 })])
        yield* isRefused(service.putStore(makeStore(2, { ...fields, run })), 2)
    })
  )
)

test.each([
  ["0.14", ofRelease("0.14.0")],
  ["this release", ofRelease(RELEASE)],
  ["0.100", ofRelease("0.100.0")],
  ["an embedded or simulated store", { apiVersion: "V1" }],
  ["TiKV", { ...started, deployPath: "/bin", gitHash: "0123abc" }],
  ["TiKV without a commit", { ...started, deployPath: "/bin" }]
])("%s is accepted", (_, fields) =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk())
      yield* service.bootstrap(makeStore(1, fields), whole)
      yield* service.putStore(makeStore(2, fields))
      expect((yield* service.storeHeartbeat(statsOf(2))).state).toBe(metapb.NodeState.Serving)
    })
  )
)

test("an upgraded scheduler refuses the heartbeats of old stores, and accepts each store once it is upgraded", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const first = yield* startScheduler(disk)
      yield* first.service.bootstrap(makeStore(1, ofRelease(RELEASE)), whole)
      yield* first.stop
      const log = makeCommandLog(makeMemoryEngine({ disk }))
      const records = [1, 2].flatMap((id) => [
        { type: "store", store: makeStore(id, ofRelease("0.13.0")) },
        { type: "storeRun", storeId: id, run: runOf(7) }
      ])
      yield* log.write(records, { sync: true })

      const { service } = yield* startScheduler(disk)
      const heartbeat = (id: number, runId: number) => service.storeHeartbeat(statsOf(id, { run: runOf(runId) }))
      expect(yield* refusalOf(heartbeat(2, 7))).toMatchObject({
        reason: "refused",
        message: expect.stringContaining("store 2 at store-2:20160 runs ReefKV 0.13.0")
      })
      expect((yield* service.getStore(2)).stats).toBeUndefined()
      // Another process is told to register, because the record may be older than its upgrade.
      expect((yield* refusalOf(heartbeat(2, 8))).reason).toBe("stale")
      for (const id of [2, 1]) {
        yield* service.putStore(makeStore(id, { ...ofRelease(RELEASE), run: runOf(8) }))
        expect((yield* heartbeat(id, 8)).state).toBe(metapb.NodeState.Serving)
      }
    })
  ))
