import { describe, expect, test } from "bun:test"
import { metapb, pdpb } from "@reefkv/wire"
import { judge, ownFaults } from "../../src/health/judge.ts"
import { Verdict } from "../../src/health/Verdict.ts"
import { findProblems } from "../../src/problems/findProblems.ts"
import { foldProblems, unfoldProblems } from "../../src/problems/foldProblems.ts"
import { namesNotice } from "../../src/problems/nameProblems.ts"
import { findStoreFaults } from "../../src/problems/storeFaults.ts"
import { DecisionWorld } from "../decisions.ts"

const floors = { slowDiskMs: 50, slowNetworkMs: 100 }

/** `own` overrides fields of the reports, by id. `link(from, to)` overrides what `from` reports about `to`. */
const subjectsOf = (count, own = {}, link = (_from, _to) => undefined) => {
  const ids = Array.from({ length: count }, (_, at) => at + 1)
  return ids.map((id) => {
    const { isSilent = false, isReleased = false, ageMs = isSilent ? 9_000 : 100, ...report } = own[id] ?? {}
    const links = ids
      .filter((to) => to !== id)
      .map((to) => metapb.LinkReport.create({ storeId: to, roundTripMs: 1, ...link(id, to) }))
    const whole = metapb.HealthReport.create({ probeIntervalMs: 300, syncMs: 2, links, ...report })
    return { id, ageMs, isSilent, report: isReleased ? undefined : whole }
  })
}
const linksOf = (ids, change) => (from, to) => (ids.includes(from) !== ids.includes(to) ? change : undefined)
const unheard = { unheardMs: 9_000 }
const unheardOf = (id) => (_, to) => (to === id ? unheard : undefined)
const slow = { syncMs: 300 }

const textOf = (faults) =>
  [...faults]
    .map(([id, { direction, isShared, kind, peerIds }]) =>
      [id, kind, direction, isShared && `with ${peerIds}`].filter(Boolean).join(" ")
    )
    .join("; ")

test.each([
  ["a healthy cluster", subjectsOf(3), ""],
  ["a disk below the floor", subjectsOf(3, { 1: { syncMs: 40 } }), ""],
  ["disks that are all a little slow", subjectsOf(2, { 1: { syncMs: 120 }, 2: { syncMs: 60 } }), ""],
  ["disks that are all very slow", subjectsOf(2, { 1: slow, 2: slow }), "1 slow-disk; 2 slow-disk"],
  [
    "a slow disk, which delays its links",
    subjectsOf(3, { 2: slow }, linksOf([2], { roundTripMs: 700 })),
    "2 slow-disk"
  ],
  ["a hung disk, which stops its probes", subjectsOf(3, { 2: { diskWaitMs: 4_000 } }, unheardOf(2)), "2 slow-disk"],
  ["a busy thread", subjectsOf(3, { 1: { pauseMs: 60, syncMs: 90 } }, linksOf([1], { roundTripMs: 180 })), ""],
  ["a starved thread", subjectsOf(3, { 1: { pauseMs: 400, syncMs: 400 } }), "1 slow-process"],
  ["a dead store", subjectsOf(3, { 3: { isSilent: true } }, unheardOf(3)), "3 silent"],
  ["a store that only the scheduler misses", subjectsOf(3, { 3: { isSilent: true } }), "3 unreachable scheduler"],
  [
    "a store that has just died",
    subjectsOf(3, { 3: { isSilent: true, ageMs: 3_600 } }, () => ({ unheardMs: 1_800 })),
    "3 silent"
  ],
  ["a released store, which sends no probes", subjectsOf(3, { 3: { isReleased: true } }, unheardOf(3)), ""],
  ["a cut to a store", subjectsOf(3, {}, (from) => (from === 3 ? unheard : undefined)), "3 unreachable inbound"],
  ["a cut from a store", subjectsOf(3, {}, unheardOf(3)), "3 unreachable outbound"],
  ["a new store that no probe has reached", subjectsOf(3, { 3: { links: [] } }, unheardOf(3)), "3 unreachable inbound"],
  [
    "one cut link",
    subjectsOf(3, {}, (from, to) => (from === 3 && to === 1 ? unheard : undefined)),
    "3 unreachable inbound with 1"
  ],
  ["a cut zone", subjectsOf(6, {}, linksOf([5, 6], unheard)), "5 unreachable both; 6 unreachable both"],
  ["loss", subjectsOf(5, {}, linksOf([4], { lostPercent: 30 })), "4 bad-network"],
  ["machines that are all far apart", subjectsOf(3, {}, () => ({ roundTripMs: 150 })), ""],
  [
    "a network that is bad everywhere",
    subjectsOf(3, {}, () => ({ roundTripMs: 900 })),
    "1 bad-network with 2,3; 2 bad-network with 3"
  ],
  ["rare probes", subjectsOf(3, { 3: { probeIntervalMs: 3_000 } }, unheardOf(3)), ""],
  ["lag", subjectsOf(3, {}, (_, to) => (to === 2 ? { laggingRegions: 1 } : undefined)), "2 lagging-store"]
])("the verdict on %s", (_, subjects, expected) => {
  expect(textOf(judge(subjects, floors))).toBe(expected)
})

describe("over time", () => {
  const start = () => {
    const verdict = new Verdict()
    let nowMs = 0
    /** Runs for `ms`, and returns the kinds of fault that subject 1 had in that time. */
    const run = (ms, subjects) => {
      const kinds = new Set()
      for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 500) {
        verdict.update(subjects, floors, nowMs)
        kinds.add(verdict.faultOf(1)?.kind)
      }
      return [...kinds]
    }
    return { run, verdict }
  }
  const [well, oneSlow] = [subjectsOf(3), subjectsOf(3, { 1: slow })]

  test("one bad report puts no store at fault", () => {
    const { run } = start()
    expect([...run(1_000, oneSlow), ...run(1_000, well), ...run(1_000, oneSlow)]).not.toContain("slow-disk")
  })

  test("a disk that is a little slow is reported only if that lasts", () => {
    const { run } = start()
    const mild = subjectsOf(3, { 1: { syncMs: 150 } })
    expect(run(5_000, mild)).toEqual([undefined])
    expect(run(2_000, mild)).toContain("slow-disk")
  })

  test("a thread that freezes is reported sooner than one that may be busy", () => {
    const kinds = (pauseMs) =>
      start()
        .run(2_000, subjectsOf(3, { 1: { pauseMs } }))
        .at(-1)
    expect([kinds(400), kinds(2_000)]).toEqual([undefined, "slow-process"])
  })

  test("leaders return after three good minutes, or after a restart", () => {
    const { run, verdict } = start()
    run(2_000, oneSlow)
    run(170_000, well)
    expect([verdict.faultOf(1), verdict.avoidedIds]).toEqual([undefined, [1]])
    run(11_000, well)
    expect(verdict.avoidedIds).toEqual([])
    run(2_000, oneSlow)
    verdict.onRestart(1)
    run(500, well)
    expect(verdict.avoidedIds).toEqual([])
  })

  test("a short silence does not end a fault, and a long one does", () => {
    const kindsAfter = (silentMs) => {
      const { run } = start()
      run(2_000, oneSlow)
      run(silentMs, subjectsOf(3, { 1: { isSilent: true } }, unheardOf(1)))
      return run(1_000, oneSlow)
    }
    expect([kindsAfter(1_000), kindsAfter(5_000)]).toEqual([["slow-disk"], [undefined]])
  })

  test("a store is suspected until it is measured, and while its fault awaits confirmation", () => {
    const { run, verdict } = start()
    const suspected = () => [1, 2].map((id) => verdict.isSuspected(id))
    run(1_000, oneSlow)
    expect(suspected()).toEqual([true, false])
    run(1_000, well)
    expect(suspected()).toEqual([false, false])
    verdict.onRestart(2)
    expect(suspected()).toEqual([false, true])
  })

  test("a disk that is intermittently slow stays at fault", () => {
    const { run } = start()
    const cycle = () => [...run(5_000, oneSlow), ...run(8_000, well)]
    for (let count = 0; count < 3; count++) cycle()
    expect(cycle()).toEqual(["slow-disk", "slow-disk"])
  })

  test.each([
    [3, [1, 2], [1]],
    [3, [1, 2, 3], []],
    [5, [1, 2, 3], [1, 2]],
    [2, [1], []]
  ])("with %d stores of which %j are slow, leaders leave %j", (count, ids, avoided) => {
    const { run, verdict } = start()
    run(3_000, subjectsOf(count, Object.fromEntries(ids.map((id) => [id, slow]))))
    expect(verdict.avoidedIds).toEqual(avoided)
  })

  test("the last running store may lead during its probation", () => {
    const { run, verdict } = start()
    run(2_000, oneSlow)
    run(4_000, well)
    expect([verdict.faultOf(1), verdict.avoidedIds]).toEqual([undefined, [1]])
    const alone = subjectsOf(3, { 2: { isSilent: true }, 3: { isSilent: true } }, () => unheard)
    run(500, alone)
    expect(verdict.avoidedIds).toEqual([])
  })

  test("leaders avoid a slow store rather than one on probation, and do not switch between two slow ones", () => {
    const { run, verdict } = start()
    run(2_000, oneSlow)
    run(4_000, subjectsOf(3, { 2: slow }))
    expect(verdict.avoidedIds).toEqual([2])
    run(4_000, subjectsOf(3, { 1: slow, 2: slow }))
    expect(verdict.avoidedIds).toEqual([2])
  })

  test("a fault of another kind replaces the known one only if it lasts", () => {
    const { run } = start()
    const lossy = subjectsOf(3, {}, linksOf([1], { lostPercent: 30 }))
    run(5_000, oneSlow)
    expect(run(2_500, lossy)).toEqual(["slow-disk"])
    expect(run(500, lossy)).toEqual(["bad-network"])
  })

  test("lag ends with the first good report", () => {
    const { run } = start()
    const lagging = subjectsOf(3, {}, (_, to) => (to === 1 ? { laggingRegions: 1 } : undefined))
    expect(run(2_000, lagging)).toContain("lagging-store")
    expect(run(500, well)).toEqual([undefined])
  })

  test("a store is measured once it has reported, and probes have gone both ways", () => {
    const { run, verdict } = start()
    const measured = (subjects) => {
      run(500, subjects)
      return verdict.isMeasured(1)
    }
    expect(measured(well.map((one) => ({ ...one, report: undefined, ageMs: undefined })))).toBe(false)
    expect(measured(subjectsOf(3, {}, () => ({ roundTripMs: 0 })))).toBe(false)
    expect(measured(oneSlow)).toBe(false)
    expect(measured(well)).toBe(true)
  })

  test("a store that has restarted before it counted as silent must be measured again", () => {
    const { run, verdict } = start()
    run(500, well)
    verdict.onRestart(1)
    const withoutProbes = subjectsOf(3, {}, linksOf([1], { roundTripMs: 0 }))
    run(500, withoutProbes)
    expect([1, 2].map((id) => verdict.isMeasured(id))).toEqual([false, true])
    run(500, well)
    expect(verdict.isMeasured(1)).toBe(true)
  })
})

test.each([
  ["are well", [1], {}, []],
  ["must not lead", [], {}, [2, 3]],
  ["are being removed", [], { state: metapb.StoreState.Offline }, []],
  ["are silent", [], { silentMs: 60_000 }, []]
])("if store 1 is slow and the others %s, the scheduler avoids %j", (_, avoided, others, evictLeaderStores) => {
  const world = new DecisionWorld().stores(1).store(2, others).store(3, others)
  world.config = { ...world.config, evictLeaderStores }
  for (const agoMs of [2_000, 0]) world.cluster.verdict.update(subjectsOf(3, { 1: slow }), floors, world.nowMs - agoMs)
  expect(world.view.avoidedIds).toEqual(avoided)
})

test("a process is not ready if its disk hangs or it is cut off, but stays ready with a slow disk or one dead peer", () => {
  const reasons = (count, own, link) => ownFaults(subjectsOf(count, { 1: own }, link)[0].report)
  expect(reasons(3, { diskWaitMs: 2_500 })).toEqual([expect.stringContaining("the disk hangs")])
  expect(reasons(3, {}, () => unheard)).toEqual([expect.stringContaining("cut off")])
  expect(reasons(2, {}, () => ({ unconfirmedMs: 3_000 }))).toEqual([expect.stringContaining("cut off")])
  expect([reasons(3, slow), reasons(3, {}, unheardOf(2)), reasons(2, {}, unheardOf(2)), reasons(1, {})].flat()).toEqual(
    []
  )
})

describe("the lines of the status", () => {
  const linesOf = (stores, scheduler = undefined) => {
    const verdict = new Verdict()
    verdict.update(subjectsOf(stores.length), floors, 0)
    const infos = stores.map(({ aheadMs = [0, 0, 0, 0], notices = [] }, at) => ({
      meta: metapb.Store.create({ id: at + 1, address: `m${at + 1}:20160` }),
      stats: pdpb.StoreStats.create({ health: metapb.HealthReport.create({ notices }) }),
      clockReadings: aheadMs
    }))
    return findStoreFaults(infos, verdict, scheduler).map(({ text }) => text)
  }
  const behind = { aheadMs: [-60_000, -60_000, -60_000, -60_000] }

  test("the clock of the minority counts as wrong, and a late heartbeat does not count as a wrong clock", () => {
    const scheduler = { name: "the scheduler", machine: "m0:2379", storeIds: [] }
    expect(linesOf([{}, behind, {}], scheduler)).toEqual([
      "the clock of store 2 (m2:20160) is 60 s behind the other clocks"
    ])
    expect(linesOf([behind, behind, behind], scheduler)).toEqual([
      "the clock of the scheduler is 60 s ahead of the other clocks"
    ])
    expect(linesOf([{ aheadMs: [-1, -9_000, -5_000, -3_000] }])).toEqual([])
  })

  test("a notice names its machine, and one of an unknown kind is left out", () => {
    const notices = ["unusable-file", "of-a-later-release"].map((kind) => ({
      kind,
      text: "a file is broken",
      advice: ""
    }))
    expect(linesOf([{ notices }])).toEqual(["m1:20160: a file is broken"])
  })

  test("a new common name is shown only if a store that accepts the old name refuses it", () => {
    const store = (own, accepted = own) => ({ notices: [namesNotice(own, accepted)] })
    const renamed = store(["db", "server"])
    expect(linesOf([renamed, store(["server"])])).toEqual([
      'm1:20160: other servers refuse new connections with its new common name "db"'
    ])
    const ofEarlierRelease = { notices: [] }
    const others = [store(["db"]), store(["other"]), store(["server"], ["server", "db"]), ofEarlierRelease]
    for (const other of [renamed, ...others]) expect(linesOf([renamed, other])).toEqual([])
  })

  test("the problems of a dead node share one line, and another machine gets a separate line", () => {
    const problem = (kind, machine, storeIds, regionIds = []) => ({
      kind,
      text: kind,
      severity: "warning",
      machine,
      storeIds,
      regionIds
    })
    const found = [
      problem("silent-scheduler", "a:2379", []),
      problem("silent-store", "a:2379", [1]),
      problem("down-replica", undefined, [1], [7]),
      problem("slow-disk", "b:2379", []),
      problem("slow-disk", "b:2379", [2]),
      problem("unmeasured", undefined, [3])
    ]
    const lines = foldProblems(found)
    expect(lines).toMatchObject([
      { kind: "silent-store", text: "silent-store; silent-scheduler", storeIds: [1], regionIds: [7] },
      { kind: "slow-disk", text: "slow-disk", storeIds: [2] }
    ])
    expect(unfoldProblems(lines)).toHaveLength(5)
    expect(foldProblems(lines)).toEqual(lines)
  })
})

describe("a lost quorum", () => {
  /** `run` updates the verdict for `ms`, and returns the severities that the worst problem had in that time. */
  const start = () => {
    const verdict = new Verdict()
    const world = new DecisionWorld().stores(1, 2, 3)
    world.region({ stores: [1, 2, 3] })
    const run = (ms, subjects) => {
      const severities = new Set()
      const livenessOf = ({ meta }) => (subjects[meta.id - 1].isSilent ? "disconnected" : "alive")
      for (const endMs = world.nowMs + ms; world.nowMs < endMs; world.nowMs += 500) {
        const { cluster, config, nowMs } = world
        verdict.update(subjects, floors, nowMs)
        const known = { bootstrapped: true, stores: cluster.stores, regions: cluster.regions.all() }
        severities.add(findProblems({ ...known, config, livenessOf, nowMs, verdict })[0]?.severity ?? "well")
      }
      return [...severities]
    }
    const pause = (ms) => {
      world.nowMs += ms
    }
    run(1_000, subjectsOf(3))
    return { pause, run }
  }
  const hung = { diskWaitMs: 4_000 }
  const silent = { isSilent: true }
  const allSilent = subjectsOf(3, { 1: silent, 2: silent, 3: silent })

  test("is not reported if two disks hang one after the other", () => {
    const { run } = start()
    expect(run(3_000, subjectsOf(3, { 2: hung }))).toEqual(["well", "warning"])
    expect(run(3_000, subjectsOf(3, { 3: hung }))).toEqual(["warning"])
  })

  test("is reported while two disks hang, and becomes a warning as soon as they work", () => {
    const { run } = start()
    expect(run(3_000, subjectsOf(3, { 2: hung, 3: hung }))).toEqual(["well", "critical"])
    expect(run(1_000, subjectsOf(3))).toEqual(["warning"])
  })

  test("is not reported because the scheduler has stalled, unless the stores stay silent", () => {
    const { pause, run } = start()
    pause(5_000)
    expect(run(2_500, allSilent)).toEqual(["warning"])
    expect(run(1_000, allSilent)).toEqual(["critical"])
  })

  test("stays reported after a stall if the stores were silent before", () => {
    const { pause, run } = start()
    expect(run(1_000, allSilent)).toEqual(["critical"])
    pause(5_000)
    expect(run(1_000, allSilent)).toEqual(["critical"])
  })
})
