/** When a cluster with a backup serves. The model fails each story in which a write is acknowledged beside a closed archive. */
import { expect, test } from "bun:test"
import { makeStoreAdmission } from "@reefkv/server"
import { backuppb, clusterRefusalIn } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { WriteStop } from "../../../storage/src/runner/WriteStop.ts"
import { ClusterStart } from "../../src/backup/ClusterStart.ts"
import { makeCluster, onVirtualTime } from "./modelCluster.ts"

const behind = { _tag: "BackupError", code: "behind-archive", message: "it is an older copy" }
const silent = { _tag: "BackupError", reason: "unavailable", message: "the archive does not answer" }
const nodes = [1, 2, 3]

const writesIn = Effect.fnUntraced(function* (seen, ms: number) {
  const before = seen.acknowledged
  yield* Effect.sleep(ms)
  return seen.acknowledged - before
})

test(
  "new leaders and restarted nodes of a serving cluster repeat no check, and close no gate",
  onVirtualTime(function* () {
    const { elect, kill, leader, seen, start, storeOf } = yield* makeCluster(3)
    seen.failure = behind
    for (const id of nodes) {
      yield* kill(id)
      yield* start(id)
      yield* elect(id)
      expect(leader().whyClosed()).toBeUndefined()
      yield* Effect.sleep(250)
      expect(storeOf(id).whyWithheld()).toBeUndefined()
    }
    expect(seen.checks).toBe(1)
  })
)

test(
  "a refusal reaches clients that know the regions, outlasts an outage and a new leader, and ends with its cause",
  onVirtualTime(function* () {
    const { elect, kill, leader, seen, start, storeOf } = yield* makeCluster(3)
    yield* Effect.forEach(nodes, kill)
    seen.failure = behind
    yield* Effect.forEach(nodes, start)
    expect(yield* writesIn(seen, 1_000)).toBe(0)
    seen.failure = silent
    expect(yield* writesIn(seen, 10_000)).toBe(0)
    for (const why of [leader().whyClosed(), leader().whyUnready(), storeOf(1).whyWithheld(), yield* leader().flush()])
      expect(clusterRefusalIn(why)).toEqual({ code: "behind-archive" })
    yield* elect(3)
    expect(leader().whyClosed()).toContain("checks its archive")
    expect(yield* writesIn(seen, 10_000)).toBe(0)
    seen.failure = undefined
    expect(yield* writesIn(seen, 6_000)).toBeGreaterThan(0)
  })
)

test(
  "after a manual restore, clients wait for the next check instead of getting the old refusal",
  onVirtualTime(function* () {
    const { kill, leader, seen, start } = yield* makeCluster(3)
    yield* Effect.forEach(nodes, kill)
    seen.failure = behind
    yield* Effect.forEach(nodes, start)
    yield* Effect.sleep(20_000)
    seen.failure = undefined
    leader().onRestoreEnds()
    expect(clusterRefusalIn(leader().whyClosed() ?? "")).toBeUndefined()
    expect(yield* writesIn(seen, 300)).toBeGreaterThan(0)
  })
)

test(
  "the nodes of a refused cluster stop without an error, and record no close",
  onVirtualTime(function* () {
    const { kill, seen, start, stopApart } = yield* makeCluster(3)
    yield* Effect.forEach(nodes, kill)
    Object.assign(seen, { failure: behind, archived: seen.acknowledged })
    yield* Effect.forEach(nodes, start)
    yield* Effect.sleep(1_000)
    expect([yield* stopApart(nodes, 0), seen.closes]).toEqual([["handed-over", "withheld", "complete"], 0])
  })
)

test(
  "the leader records no close while a store takes writes",
  onVirtualTime(function* () {
    const { leader, seen } = yield* makeCluster(3)
    expect(yield* leader().close()).toContain("can still take writes")
    expect([seen.closes, seen.refused, leader().whyWithheld()]).toEqual([0, 0, undefined])
  })
)

test(
  "a closing leader admits no store, and records no close beside one whose admission may be on its way",
  onVirtualTime(function* () {
    let answer = backuppb.NoteStopResponse.create()
    const writer = { flush: Effect.undefined, recordClose: Effect.undefined }
    const start = new ClusterStart({
      ...{ archiveName: "archive", hold: undefined, save: Effect.void, saveServing: Effect.void, flushMsMax: 8_000 },
      askStores: () => Effect.map(Effect.sleep(100), () => [answer]),
      startWriter: Effect.succeed(writer),
      attempt: () => Effect.never
    })
    yield* Effect.forkScoped(start.run())
    yield* Effect.sleep(200)
    answer = backuppb.NoteStopResponse.create({ isWithheld: true })
    const closing = yield* Effect.forkScoped(start.close())
    yield* Effect.sleep(50)
    expect(start.whyWithheld()).toBeDefined()
    expect(yield* Fiber.join(closing)).toContain("can still take writes")
  })
)

test(
  "a store ignores an admission from before its stop, and asks again only when that stop has ended",
  onVirtualTime(function* () {
    const gate = new WriteStop()
    let questions = 0
    const askToServe = Effect.suspend(() => {
      questions++
      return Effect.delay(Effect.undefined, 2_000)
    })
    const admission = yield* makeStoreAdmission(gate, askToServe)
    yield* Effect.sleep(500)
    const before = questions
    gate.level = "all"
    admission.withhold()
    yield* Effect.sleep(5_000)
    expect([gate.isWithheld, questions]).toEqual([true, before])
    gate.level = "none"
    yield* Effect.sleep(2_500)
    expect(gate.isWithheld).toBe(false)
  })
)

test("after any stops, kills, starts and elections, the cluster serves again beside an open archive", async () => {
  const step = fc.tuple(
    fc.constantFrom("stop", "stop", "kill", "start", "elect"),
    fc.constantFrom(...nodes),
    fc.constantFrom(0, 20, 120, 260, 400, 6_000)
  )
  const story = (steps) =>
    onVirtualTime(function* () {
      const cluster = yield* makeCluster(3)
      const states = new Map(nodes.map((id) => [id, "up"]))
      const end = (id, how) => {
        states.set(id, "stopping")
        return Effect.forkScoped(Effect.map(how, () => states.set(id, "down")))
      }
      for (const [action, id, ms] of steps) {
        if (states.get(id) === "down" && action === "start") {
          states.set(id, "up")
          yield* cluster.start(id)
        } else if (states.get(id) === "up" && action === "elect") yield* cluster.elect(id)
        else if (states.get(id) === "up" && action === "stop") yield* end(id, cluster.stop(id, { mayResume: true }))
        else if (states.get(id) === "up" && action === "kill") yield* end(id, cluster.kill(id))
        yield* Effect.sleep(ms)
      }
      while ([...states.values()].includes("stopping")) yield* Effect.sleep(500)
      for (const [id, state] of states) if (state === "down") yield* cluster.start(id)
      yield* Effect.sleep(1_000)
      expect([(yield* writesIn(cluster.seen, 500)) > 0, cluster.seen.isClosed]).toEqual([true, false])
    })()
  await fc.assert(fc.asyncProperty(fc.array(step, { minLength: 3, maxLength: 10 }), story), {
    numRuns: ciOrHunt(25, 1_000)
  })
})
