/**
 * Scenarios in which a region grows from one voter to three while stores fail. Until the region has three voters, it
 * must depend only on the first voter's store. Afterwards it must tolerate the failure of any one store. Unlike other
 * scenarios, these begin with empty disks, and the scheduler plans operators from the start.
 */
import { defaultStoreConfig } from "@reefkv/core"
import type { SimStore } from "@reefkv/sim"
import { isInJointState, isVoter, type metapb } from "@reefkv/wire"
import type { Workload } from "../../../Workload.ts"
import { calmOptions, electionMs, type Scenario } from "../calm.ts"
import { peerOn, Steps } from "../steps.ts"

const key = "k000"
/**
 * The time limit for a repair. The scheduler replaces a learner after `storeDisconnectedMs`, which is one second in a
 * calm cluster.
 */
const repairMs = 10_000

const join = (store: SimStore): void => {
  store.wanted = true
  store.start()
}
const votersOf = (region: metapb.Region): number => region.peers.filter(isVoter).length
const isGrown = (region: metapb.Region): boolean => votersOf(region) === 3 && !isInJointState(region)
/** Returns true if the store has a replica of the region that has received its data. */
const hasData = (s: Steps, store: SimStore): boolean =>
  (s.status(store, s.cluster.knownRegions()[0]?.id ?? 0)?.appliedIndex ?? 0) > 0
const untilGrown = (s: Steps, boundMs = repairMs): void =>
  s.until("the region has three voters", () => isGrown(s.region(key)), boundMs)

/**
 * Returns true if one of the remaining peers knows that the region has three voters. In that case a quorum does not
 * need the failed store.
 */
const isGrownFor = (left: ReadonlyArray<SimStore>): boolean =>
  left.some((store) => {
    const region = store.running?.router.regions()[0]?.region
    return region !== undefined && isGrown(region)
  })

/**
 * The number of conf changes from one voter to three: adding two learners, entering the joint state, and leaving it.
 */
const growthSteps = 4

/** Longest time from the third store's start to three voters, in an idle cluster with default intervals. */
const promptMs = 700

/**
 * Scaled-down region sizes. Split checks are rare, so the first region is eight times too large when the other
 * stores join, as the region of an embedded database is.
 */
const smallRegions = { regionMaxBytes: 3_000, regionSplitBytes: 2_000, splitCheckIntervalMs: 2_000 } as const
const largeRows = { count: 96, bytes: 250 } as const
const largeKeys = Array.from({ length: largeRows.count }, (_, i) => `row${String(i).padStart(2, "0")}`)
const largeGrowthMs = 30_000

/** A scenario of growth. When its plot begins, `first` is the only running store and holds the only voter. */
interface Growing extends Omit<Scenario, "plot"> {
  readonly plot: (s: Steps, first: SimStore, others: ReadonlyArray<SimStore>) => void
}

const plots: Readonly<Record<string, Growing>> = {
  "one-store-dies": {
    what: "a region that grows to three voters survives the loss of any one store, and needs only the first voter's store before",
    plot: (s, first, others) => {
      for (const store of others) join(store)
      // A store fails after a random step of the growth.
      const changes = s.rng.between(1, growthSteps)
      s.until(`${changes} conf changes`, () => s.counter(first, "confChangesApplied") >= changes)
      s.forMs(s.rng.double() * s.rng.pick([1, 20]))
      const victim = s.rng.pick(s.stores)
      s.kill(victim)
      const left = s.stores.filter((store) => store !== victim)
      if (victim === first && !isGrownFor(left)) {
        s.forMs(s.rng.between(0, 3_000))
        s.start(victim)
      }
      s.put(key, "2")
      s.mustGet(key, "2")
      s.start(victim)
      untilGrown(s)
    }
  },
  "large-database": {
    what: "an oversized region splits before it is sent, and its growth survives lost messages and a restart of any store",
    options: { store: smallRegions, network: { loss: 0.01, duplication: 0.02 }, thinkMs: 100 },
    plot: (s, first, others) => {
      // A store makes its first split check just after its start.
      s.forMs(200)
      s.fill("row", largeRows.count, largeRows.bytes)
      s.onEvent((event) => {
        if (event.type !== "SnapshotSent") return
        s.assert(event.bytes <= 2 * smallRegions.regionMaxBytes, `a snapshot has ${event.bytes} bytes`)
      })
      const grownKeys = () =>
        largeKeys.filter((one) => {
          const region = s.leads(one)?.region
          return region !== undefined && isGrown(region)
        })
      for (const store of others) join(store)
      s.until("a learner exists", () => s.region(key).peers.length > 1)
      s.assert(s.region(key).endKey.length === 0, "the region has split before it got a learner")
      const load = s.load(2)
      s.until("a region has three voters", () => grownKeys().length > 0, largeGrowthMs)
      const complete = grownKeys()
      s.assert(complete.length < largeKeys.length, "the growth has ended before the restart")
      const victim = s.rng.pick(s.stores)
      s.kill(victim)
      s.forMs(s.rng.between(0, 3_000))
      s.start(victim)
      for (const one of complete) s.assert(votersOf(s.region(one)) === 3, `the region of ${one} has lost a voter`)
      s.until("all regions have three voters", () => grownKeys().length === largeKeys.length, largeGrowthMs)
      load.stop()
      s.kill(first)
      for (const store of others) for (const one of largeKeys) s.holds(store, one, "x".repeat(largeRows.bytes))
      s.put(key, "2")
      s.start(first)
    }
  },
  "second-store-waits": {
    what: "the second replica stays a learner until a third store joins, also in both regions of a split",
    options: { scheduler: { schedulers: ["balance-leader", "balance-region"] } },
    plot: (s, first, [second, third]) => {
      join(second!)
      s.until("the second store has a copy", () => hasData(s, second!))
      s.forMs(500)
      const { started } = s.cluster.operators
      s.forMs(3_000)
      s.assert(
        s.cluster.operators.started === started,
        "operators are started for a region that waits for a third store"
      )
      s.assert(votersOf(s.region(key)) === 1, `${votersOf(s.region(key))} voters on two stores`)
      s.kill(second!)
      s.put(key, "2")
      s.start(second!)
      s.split("k001")
      join(third!)
      for (const one of [key, "k001"]) {
        s.until(`three voters for ${one}`, () => isGrown(s.region(one)), repairMs)
      }
      s.assert(peerOn(s.region(key), first) !== undefined, "the first voter was removed")
    }
  },
  "learner-dies": {
    what: "a region has three voters soon after one of four stores failed with its learner",
    options: { stores: 4 },
    plot: (s, _first, others) => {
      const heldBack = s.wires.gate((_head, _from, to) => (to === others[0] ? "hold" : undefined))
      join(others[0]!)
      s.until("a learner exists", () => peerOn(s.region(key), others[0]!) !== undefined)
      join(others[1]!)
      s.forMs(s.rng.between(0, 500))
      s.kill(others[0]!)
      heldBack.end()
      join(others[2]!)
      untilGrown(s)
      s.until("the dead store's learner is removed", () => peerOn(s.region(key), others[0]!) === undefined)
      s.start(others[0]!)
    }
  },
  "leader-dies-in-joint": {
    what: "a region has three voters after its first voter restarted inside the joint change",
    plot: (s, first, others) => {
      let dies = false
      s.onEvent((event, store) => {
        if (dies || store !== first || event.type !== "ConfChangeApplied" || !isInJointState(event.region)) return
        dies = true
        s.world.after(s.rng.double() * 3, undefined, () => s.kill(first))
      })
      for (const store of others) join(store)
      s.until("the first store has died inside the joint change", () => dies && !first.host.isUp, repairMs)
      s.forMs(s.rng.between(0, 2_000))
      s.start(first)
      untilGrown(s)
    }
  },
  /**
   * A restarted scheduler treats every store as alive, and plans the promotion of two learners whose stores failed meanwhile.
   * With them as voters the region would have no quorum.
   */
  "dead-learners-are-not-promoted": {
    what: "a leader refuses to promote learners on failed stores, and continues to serve requests",
    plot: (s, _first, others) => {
      s.haltScheduling(true)
      for (const store of others) join(store)
      s.until("the stores have joined", () => others.every(({ storeId }) => storeId !== 0))
      const { id } = s.region(key)
      for (const store of others) {
        s.operator({ kind: "add-learner", regionId: id, storeId: store.storeId })
        s.until("a learner has its data", () => hasData(s, store))
        s.until("its operator has ended", () => s.scheduler("operators", (service) => service.operators).length === 0)
      }
      for (const store of others) s.kill(store)
      // Wait long enough for the leader to notice that the learners are silent, but not long enough for the scheduler
      // to notice.
      s.forMs(3 * electionMs)
      const { started } = s.cluster.operators
      s.haltScheduling(false)
      s.until("the scheduler plans a promotion", () => s.cluster.operators.started > started)
      s.forMs(s.rng.between(0, 2_000))
      s.put(key, "2")
      for (const store of others) s.start(store)
      untilGrown(s)
    }
  },
  "quiet-cluster-is-prompt": {
    what: "a region without traffic has three voters soon after the third store started, with default intervals",
    options: { store: { ...defaultStoreConfig }, scheduler: { patrolIntervalMs: 100 } },
    plot: (s, _first, others) => {
      s.forMs(s.rng.between(0, 5_000))
      for (const store of others) join(store)
      const beganMs = s.world.nowMs
      untilGrown(s)
      const tookMs = s.world.nowMs - beganMs
      s.assert(tookMs <= promptMs, `it took ${tookMs.toFixed(0)} ms`)
    }
  }
}

export const growth: ReadonlyArray<Workload> = Object.entries(plots).map(([name, { what, options, plot }]) => ({
  name: `scenario/growth/${name}`,
  what,
  options: (seed) => calmOptions(seed, options),
  play: (run) => {
    const [first, ...others] = run.rng.shuffle(run.cluster.stores) as [SimStore, ...Array<SimStore>]
    for (const store of others) store.wanted = false
    run.cluster.start()
    const s = new Steps(run)
    s.put(key, "1")
    plot(s, first, others)
    for (const store of others) store.wanted = true
    s.end()
  }
}))
