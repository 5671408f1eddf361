/**
 * Containers share one archive, as in the workloads `deploys` and `durable`, but with tiny merges and steps, bases that
 * expire, bursts of writes, and late requests (lateRequests.ts). Every container keeps checking that it shows whole
 * transactions, and every standby must catch up once the faults end.
 */
import { Host } from "@reefkv/sim"
import { Effect } from "effect"
import type { Run } from "../../Run.ts"
import type { Workload } from "../../Workload.ts"
import { start } from "../backup/Writers.ts"
import { calmOptions } from "../scenarios/calm.ts"
import { Container } from "./Container.ts"
import { checkWrites } from "./checkWrites.ts"
import { StoredObjects, timeoutMs } from "./lateRequests.ts"

const rounds = 4
const writersMax = 3
const stepMsMax = 90_000
/** Covers the longest wait for a slow request, the longest backoff of a writer, and a takeover. */
const settleMsMax = 45_000
/** How long a standby may need for an uploaded write without faults. It is far less than the time between listings. */
const lagMsMax = 4_000
/** The same beside a holder that merges at once, where a standby may need its next listing. */
const listedLagMsMax = 75_000

const play = (run: Run): void => {
  const { rng, world } = run
  const objects = new StoredObjects()
  const isDurable = rng.chance(0.6)
  const faultRate = rng.pick([0, 0.01, 0.04])
  // Holders of release 0.12 merge at once. No safety may depend on the wait before a merge.
  const mergesAtOnce = rng.chance(0.5)
  const stress = {
    objects,
    lateRate: rng.pick([0, 0.01, 0.04]),
    keepMs: rng.pick([4_000, 3_600_000, 3_600_000]),
    tuning: {
      objectsPerMerge: rng.pick([2, 3, 5]),
      baseEveryMs: rng.pick([3_000, 3_600_000]),
      ...(mergesAtOnce && { unmergedMs: 0 }),
      stepBytes: rng.pick([1, 60, 1_000])
    }
  }
  const all: Array<Container> = []
  const living = () => all.filter(({ host }) => host.isUp)
  const deploy = (quietMs: number): Container => {
    const container = new Container(run, `container ${all.length + 1}`, objects, {
      quietMs,
      faultRate,
      isDurable,
      stress
    })
    all.push(container)
    return container
  }
  const stop = ({ host }: Container): void => {
    world.after(0, host, () => host.stop(() => {}))
    run.until("the close", () => (host.phase === "down" ? undefined : host.name), stepMsMax)
  }
  const beAbsent = (container: Container): void => {
    const ms = rng.pick([4_000, 9_000, 10_000, 14_000])
    container.beAbsent(ms, rng.chance(0.6))
    if (living().length <= writersMax) deploy(0)
    if (rng.chance(0.5)) for (const other of living()) if (other !== container) other.slowLogFor(ms)
    run.forMs(ms + 1_000)
  }

  const ordersSince = (ms: number) =>
    all.flatMap(({ acknowledged }) => acknowledged.filter(({ atMs, kind }) => kind === "order" && atMs >= ms))

  deploy(0)
  if (rng.chance(0.3)) deploy(0)
  // Start the reader later, because it would otherwise take the empty archive, and with `durable` keep it.
  while (ordersSince(0).length === 0 && world.nowMs < stepMsMax) {
    run.forMs(500)
    if (living().length === 0) deploy(0)
  }
  const reader = deploy(Number.POSITIVE_INFINITY)
  for (let round = 0; round < rounds; round++) {
    run.forMs(rng.pick([1_000, 5_000]) * (0.5 + rng.double()))
    const writers = living().filter((one) => one !== reader && one.isOpen)
    const holder = writers.find(({ acknowledged }) => acknowledged.some(({ atMs }) => atMs > world.nowMs - 2_000))
    if (writers.length === 0 || (living().length <= writersMax && rng.chance(0.3))) deploy(0)
    else if (reader.isOpen && reader.host.isUp && rng.chance(0.2)) beAbsent(reader)
    else rng.pick([stop, beAbsent, beAbsent, (one: Container) => one.kill()])(holder ?? rng.pick(writers))
  }

  for (const container of living()) container.endFaults()
  deploy(0).endFaults()
  run.forMs(timeoutMs)
  const calmMs = world.nowMs
  run.until("a burst of orders", () => (ordersSince(calmMs).length >= 32 ? undefined : "too few"), settleMsMax)
  const { key } = ordersSince(calmMs).reduce((a, b) => (a.atMs > b.atMs ? a : b))
  const behind = () => living().find(({ shownOrders }) => !shownOrders.has(key))?.host.name
  run.until(`every container shows ${key}`, behind, mergesAtOnce ? listedLagMsMax : lagMsMax)
  run.count("convergedRuns")
  for (const container of living()) stop(container)
  const check = Effect.as(checkWrites(run, objects, all, isDurable), true)
  run.wait("the restore", (done) => start(new Host(world, "restore"), check, done), stepMsMax)
  // Start the cluster, although the containers do not use it, because every run ends with checks of its cluster.
  run.start()
}

export const standbys: Workload = {
  name: "standbys",
  what: "standbys show whole transactions and catch up, beside merges, retention and late requests to the archive",
  options: (seed) => calmOptions(seed),
  play
}
