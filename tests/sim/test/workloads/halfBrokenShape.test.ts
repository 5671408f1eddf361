/** Changes of the cluster's shape while one machine is half broken. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { runSeed } from "../../src/runSeed.ts"
import { machineFaults } from "../../src/workloads/health/faults.ts"
import { Load } from "../../src/workloads/health/Load.ts"
import { drawHealthOptions, drawLayout } from "../../src/workloads/health/layout.ts"
import { Machines } from "../../src/workloads/health/Machines.ts"
import { Rules } from "../../src/workloads/health/Rules.ts"
import { Status } from "../../src/workloads/health/Status.ts"

const seedMax = 1_000
const unsuitable = Symbol("unsuitable")

/**
 * Returns what `plot` has found in a cluster of so many nodes with three seats, which is well at its start. If the cluster does not
 * suit it, `plot` returns `unsuitable` and gets the next one.
 */
const withNodes = (count, plot, firstSeed = 1) => {
  let seed = firstSeed
  const fits = ({ kind, seats, stores, zones }) => kind === "nodes" && stores === count && seats === 3 && !zones
  while (!fits(drawLayout(seed))) seed++
  let found: unknown
  const play = (run) => {
    const machines = new Machines(run.cluster, run.cluster.group, undefined)
    const rules = new Rules(run, machines, new Status(run), new Load(run))
    run.start()
    rules.becomesWell("the start", 60_000, 3_000)
    found = plot(run, machines)
  }
  expect(runSeed({ name: "shape", what: "", options: drawHealthOptions, play }, seed).failure).toBeUndefined()
  return found === unsuitable && seed < seedMax ? withNodes(count, plot, seed + 1) : found
}

test("a healthy node is not removed while the disk of another one hangs", () => {
  const refusal = withNodes(4, (run, machines) => {
    const others = machines.all.filter((one) => one !== machines.leading)
    const [healthy, victim] = others.filter(({ store }) => store.running.router.regions().length > 0)
    const end = machineFaults.hungDisk({ machines, victim, rng: run.rng }).begin()
    run.forMs(10_000)
    const { message } = run.wait("the refusal", (done) =>
      machines.group.leader.run((member) =>
        Effect.match(member.removeNode(`${healthy.name}:2379`), { onSuccess: done, onFailure: done })
      )
    )
    end()
    return message
  })
  expect(refusal).toContain("silent, hung or cut off")
})

test.each(ciOrHunt([0], [0, 1]))("the seat of a dead node goes to the standby that is not slow (%d)", (which) => {
  const hasSeats = withNodes(5, (run, machines) => {
    const standbys = machines.all.filter((one) => machines.seatOf(one) === undefined)
    const [slow, sound] = [standbys[which], standbys[1 - which]]
    // A store measures its disk only while it shares a region.
    const peers = run.cluster.knownRegions().flatMap((region) => region.peers)
    if (!peers.some(({ storeId }) => run.cluster.storeOf(storeId) === slow.store)) return unsuitable
    for (const { disk } of [slow.store, slow.member]) disk.stallLogMs = 600
    run.forMs(8_000)
    machines.kill(
      machines.all.find((one) => one !== machines.leading && !standbys.includes(one)),
      true
    )
    run.forMs(40_000)
    return [slow, sound].map((one) => machines.seatOf(one) !== undefined)
  })
  expect(hasSeats).toEqual([false, true])
})
