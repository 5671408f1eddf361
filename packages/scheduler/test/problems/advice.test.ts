/** Each piece of advice is given only in the situation in which it helps. */
import { describe, expect, test } from "bun:test"
import { allowsRestart, metapb } from "@reefkv/wire"
import { reliefOf } from "../../src/balancers/freeSpace.ts"
import { type ProblemKind, problemSeverities } from "../../src/contract/Problem.ts"
import { findProblems } from "../../src/problems/findProblems.ts"
import { foldProblems, unfoldProblems } from "../../src/problems/foldProblems.ts"
import { isRisk } from "../../src/problems/machineRisks.ts"
import { problem } from "../../src/problems/problem.ts"
import { findStallProblems } from "../../src/problems/stallProblems.ts"
import { DecisionWorld, type StoreWords } from "../decisions.ts"

const dead = { silentMs: 30_000 }
const node = (name: string, more: StoreWords = {}): StoreWords => ({ nodeAddress: name, ...more })

/** The stores get the ids from 1 on. One region is on the first three. */
const worldOf = (...stores: ReadonlyArray<StoreWords>): DecisionWorld => {
  const world = new DecisionWorld()
  for (const [at, store] of stores.entries()) world.store(at + 1, store)
  world.region({ stores: [2, 1, 3] })
  return world
}
const adviceIn = ({ cluster, config, nowMs, view }: DecisionWorld, kind: ProblemKind = "silent-store"): string => {
  const { livenessOf, stores } = view
  const now = { bootstrapped: true, config, nowMs, stores, livenessOf, regions: cluster.regions.all() }
  const problems = findProblems({ ...now, reliefOf: (store) => reliefOf(view, store) })
  return unfoldProblems(problems).find((one) => one.kind === kind)!.advice
}

describe("a silent store", () => {
  const others = [node("b:1"), node("c:1")]

  test.each([
    ["of a node with a replacement", [node("a:1", dead), ...others, node("d:1")], "good, run `ctl remove-node a:1`."],
    [
      "of a node with two stores",
      [node("a:1#2", dead), ...others, node("d:1"), node("a:1", dead)],
      "remove-node a:1`."
    ],
    [
      "of a node without a replacement",
      [node("a:1", dead), ...others],
      "add a permanent node, and then run `ctl remove-node a:1`"
    ],
    ["beside a node's second store", [node("a:1", dead), ...others, node("c:1#2")], "add a permanent node"],
    [
      "beside an extra node",
      [node("a:1", dead), ...others, node("d:1", { tenure: metapb.Tenure.Sharing })],
      "add a permanent node"
    ],
    ["of a node that runs", [node("a:1#2", dead), ...others, node("a:1")], "good, run `ctl remove-store 1`."],
    ["in a process of its own", [dead, {}, {}, {}], "good, run `ctl remove-store 1`."]
  ])("%s", (_, stores, advice) => {
    expect(adviceIn(worldOf(...stores))).toContain(advice)
  })

  test("is not to be removed, and is not being replaced, while a quorum needs it", () => {
    const advice = adviceIn(worldOf(dead, dead, {}, {}, {}))
    expect(advice).not.toContain("ctl remove")
    expect(advice).toEndWith("cannot be replaced in regions without a quorum.")
  })

  test("is not to be removed if it is extra, or while scheduling is halted", () => {
    expect(adviceIn(worldOf({ ...dead, tenure: metapb.Tenure.Sharing }, {}, {}, {}))).not.toContain("ctl remove")
    const halted = worldOf(dead, {}, {}, {})
    halted.config = { ...halted.config, haltScheduling: true }
    expect(adviceIn(halted)).not.toContain("ctl remove")
  })

  test("that is being removed need not be started or removed", () => {
    expect(adviceIn(worldOf({ ...dead, state: metapb.StoreState.Offline }, {}, {}, {}))).toBe(
      "It is being removed, and need not run for that. Its replicas are being replaced on other stores."
    )
  })

  test("gets only the advice to remove it once its replicas have been replaced", () => {
    expect(adviceIn(worldOf({}, {}, {}, { silentMs: 3_600_000 }))).toEndWith(
      "`ctl remove-store 4`. It has no replicas."
    )
  })
})

test("the advice for low space mentions silent stores only if a store is silent", () => {
  const low = { stats: { available: 100 } }
  expect(adviceIn(worldOf(low, {}, {}), "low-space")).not.toContain("silent")
  expect(adviceIn(worldOf(low, {}, {}, dead), "low-space")).toContain("Start the stores that are silent")
})

describe("a rolling restart", () => {
  const of = (kind: ProblemKind) => problem(kind, kind, "")

  test("ignores the risks that `ctl status` accepts, and waits for every problem that a restart causes", () => {
    const risks = (Object.keys(problemSeverities) as Array<ProblemKind>).map(of).filter(isRisk)
    expect(risks.filter((risk) => !allowsRestart(risk))).toEqual([])
    const caused = ["silent-store", "silent-scheduler", "lagging-store", "down-replica", "unmeasured"] as const
    expect(caused.map(of).filter(allowsRestart)).toEqual([])
  })

  test("waits for a full disk only if it stops writes, and for a stalled change only if replicas are missing", () => {
    expect([of("disk-full"), { ...of("disk-full"), severity: "warning" }].map(allowsRestart)).toEqual([false, true])
    const stalls = (["catch-up", "placement"] as const).map((change) => ({
      change,
      reason: "",
      obstacles: [],
      forMs: 1
    }))
    expect(findStallProblems(stalls, new DecisionWorld().config).map(allowsRestart)).toEqual([false, true])
  })

  test("still sees an unmeasured store beside a warning about disk space", () => {
    expect(foldProblems([of("low-space"), of("unmeasured")]).map(({ kind }) => kind)).toContain("unmeasured")
  })
})
