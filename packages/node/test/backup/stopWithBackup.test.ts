/** The stop of nodes with a backup, on virtual time: the real protocol and gates of the stores, in a model of a cluster. */
import { expect, test } from "bun:test"
import { makeNodeStops } from "@reefkv/server"
import { backuppb, services } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { WriteStop } from "../../../storage/src/runner/WriteStop.ts"
import { makeCluster, onVirtualTime, through } from "./modelCluster.ts"

const { RawPut } = services.Tikv.methods
const minuteMs = 60_000
const admitted = { withhold() {}, whyWithheld() {} }

test(
  "of nodes that stop a minute apart, the one that takes the quorum away completes the backup for the last one too",
  onVirtualTime(function* () {
    const { seen, stopApart } = yield* makeCluster(3)
    expect(yield* stopApart([1, 2, 3], minuteMs)).toEqual(["handed-over", "complete", "complete"])
    expect(seen.isClosed).toBe(true)
  })
)

test.each([0, 2, 150, 400])("nodes that stop %d ms apart all succeed, with every write", (ms) =>
  onVirtualTime(function* () {
    const { seen, stop } = yield* makeCluster(3)
    const outcomes = yield* Effect.forEach([1, 2, 3], (id) => Effect.delay(stop(id), id * ms), { concurrency: 3 })
    expect([outcomes.slice(1), seen.archived]).toEqual([["complete", "complete"], seen.acknowledged])
    expect(["handed-over", "complete"]).toContain(outcomes[0])
    expect(seen.isClosed).toBe(true)
  })()
)

test(
  "a rolling restart refuses no write and does not need the archive",
  onVirtualTime(function* () {
    const { seen, start, stop } = yield* makeCluster(3)
    seen.hasArchive = false
    for (const id of [1, 2, 1]) {
      expect(yield* stop(id)).toBe("handed-over")
      yield* start(id)
    }
    expect(seen).toMatchObject({ refused: 0, flushes: 0, closes: 0, checks: 1 })
  })
)

test(
  "without the archive, the stop that takes the quorum away fails, and so does the next one",
  onVirtualTime(function* () {
    const { seen, stopApart } = yield* makeCluster(3)
    seen.hasArchive = false
    expect(yield* stopApart([1, 2, 3], minuteMs)).toEqual(["handed-over", "the archive is unreachable", "no leader"])
  })
)

test(
  "a keyspace without a backup fails only the stop that takes the quorum away, after the upload and the close",
  onVirtualTime(function* () {
    const { seen, stopApart } = yield* makeCluster(3)
    seen.omitted = "shop has no backup"
    expect(yield* stopApart([1, 2, 3], 0)).toEqual(["handed-over", "shop has no backup", "complete"])
    expect(seen).toMatchObject({ archived: seen.acknowledged, isClosed: true })
  })
)

test(
  "nodes that stop together do not fail because the first one leaves while another checks the keyspaces",
  onVirtualTime(function* () {
    for (const keyspacesMs of [30, 100, 250, 400]) {
      const { seen, stop } = yield* makeCluster(3)
      seen.keyspacesMs = keyspacesMs
      yield* stop(3)
      const outcomes = yield* Effect.forEach([1, 2], (id) => stop(id, { closeMs: 10 }), { concurrency: 2 })
      expect(outcomes).toEqual(["complete", "complete"])
    }
  })
)

test(
  "a node that returns ends the refusal of writes and the seal",
  onVirtualTime(function* () {
    const { kill, seen, start, stop, stopApart } = yield* makeCluster(3)
    yield* stopApart([1, 2], 0)
    yield* start(2)
    yield* Effect.sleep(500)
    const { refused } = seen
    yield* Effect.sleep(1_000)
    expect([seen.refused, seen.acknowledged > seen.archived]).toEqual([refused, true])
    yield* kill(2)
    expect(yield* stop(3)).toBe("no leader")
  })
)

test(
  "a stop that takes the quorum of only some regions away refuses all writes until it has ended, however slowly",
  onVirtualTime(function* () {
    const { seen, stop } = yield* makeCluster(5, [
      [1, 2, 3],
      [3, 4, 5]
    ])
    expect([yield* stop(1), yield* stop(2, { closeMs: 20_000 })]).toEqual(["handed-over", "complete"])
    yield* Effect.sleep(6_000)
    expect(seen.acknowledged).toBeGreaterThan(seen.archived)
    expect(yield* stop(3)).toBe("no quorum")
  })
)

test(
  "the last stop fails if a region's leader cannot stop its writes",
  onVirtualTime(function* () {
    const { seen, stopApart } = yield* makeCluster(3)
    expect(yield* stopApart([1], 0)).toEqual(["handed-over"])
    seen.unreachable = 3
    expect(yield* stopApart([2], 0)).toEqual([expect.stringContaining("store 3 has not stopped its writes")])
  })
)

test("a stopping store lets a transaction commit or expire, but not prolong its locks", () => {
  const gate = new WriteStop()
  const run = through(gate, (done) => done("run"))
  const names = ["KvPrewrite", "KvTxnHeartBeat", "KvCommit", "KvCheckTxnStatus", "KvResolveLock"]
  const admittedAt = (level) => {
    gate.level = level
    const admitted = []
    for (const name of names) {
      const command = { method: services.Tikv.methods[name], regionError: () => "refused" }
      run(command, {}, 0, (reply) => reply === "run" && admitted.push(name))
    }
    return admitted
  }
  expect(["none", "new", "all"].map(admittedAt)).toEqual([names, names.slice(2), names.slice(3)])
})

test(
  "a store is not sealed by a node whose note has expired during the flush",
  onVirtualTime(function* () {
    const note = yield* makeNodeStops(new WriteStop(), Effect.void, admitted)
    const { stopId } = yield* note({ node: "a", step: backuppb.StopStep.StopAll })
    yield* Effect.sleep(6_000)
    yield* note({ node: "a", step: backuppb.StopStep.StopAll })
    expect(yield* note({ node: "a", step: backuppb.StopStep.Seal, stopId })).toMatchObject({ isSealed: false })
  })
)

test(
  "a node that waits for a seal calls each store at most twice a second, because each call costs a TLS handshake",
  onVirtualTime(function* () {
    const { kill, seen, stop } = yield* makeCluster(3)
    yield* Effect.forEach([1, 2], kill)
    seen.notes = 0
    expect(yield* stop(3)).toBe("no leader")
    expect(seen.notes).toBeLessThanOrEqual(3 * 2 * 10)
  })
)

test(
  "a store answers the note that stops its writes only when its running writes have ended",
  onVirtualTime(function* () {
    const gate = new WriteStop()
    const running = []
    const run = through(gate, (done) => running.push(done))
    run({ method: RawPut }, {}, 0, () => {})
    const note = yield* makeNodeStops(gate, Effect.void, admitted)
    const answer = yield* Effect.forkChild(note({ node: "a", step: backuppb.StopStep.StopAll }))
    yield* Effect.sleep(1_000)
    expect(answer.pollUnsafe()).toBeUndefined()
    running[0]("written")
    expect(yield* Fiber.join(answer)).toMatchObject({ leaving: ["a"] })
  })
)
