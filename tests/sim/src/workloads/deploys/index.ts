/**
 * Up to three containers with overlapping lifetimes share one archive. They are closed, killed, paused, or cut off from
 * the archive. In even seeds, the seed also selects the step at which the first container is killed, so that a range of
 * seeds covers a crash at each step of the first start.
 */
import { Host } from "@reefkv/sim"
import { Effect } from "effect"
import type { Run } from "../../Run.ts"
import type { Workload } from "../../Workload.ts"
import { type Objects, start } from "../backup/Writers.ts"
import { calmOptions } from "../scenarios/calm.ts"
import { Container, type ContainerPlan } from "./Container.ts"
import { checkWrites } from "./checkWrites.ts"

const rounds = 7
const containersMax = 3
/**
 * The number of crash points that are tried. A first start takes fewer steps than this until it has uploaded its first
 * object with changes.
 */
const firstSteps = 24
const settleMs = 15_000
const stepMsMax = 60_000
/**
 * How long a container may take to write after a clean close of its predecessor. This is far less than the wait after a
 * predecessor was killed.
 */
const coldStartMsMax = 4_000

const play = (run: Run, isDurable: boolean): void => {
  const { options, rng, world } = run
  const objects: Objects = new Map()
  const all: Array<Container> = []
  const faultRate = rng.pick([0, 0.005])
  const living = () => all.filter(({ host }) => host.isUp)
  const deploy = (plan: Partial<ContainerPlan>): Container => {
    const container = new Container(run, `container ${all.length + 1}`, objects, {
      quietMs: 0,
      faultRate,
      isDurable,
      ...plan
    })
    all.push(container)
    return container
  }
  const stop = (container: Container): void => {
    const { host } = container
    run.until("the start", () => (container.isOpen || !host.isUp ? undefined : host.name), stepMsMax)
    world.after(0, host, () => host.stop(() => {}))
    run.until("the close", () => (host.phase === "down" ? undefined : host.name), stepMsMax)
  }
  const deployAny = (): void => {
    const lastStep = rng.chance(0.3) ? Math.floor(rng.double() * 12) : undefined
    deploy({ quietMs: rng.pick([0, 0, 3_000, Number.POSITIVE_INFINITY]), lastStep })
  }
  const beAbsent = (other: Container): void => {
    const isWriting = ({ acknowledged }: Container) => acknowledged.some(({ atMs }) => atMs > world.nowMs - 1_000)
    const container = (rng.chance(0.8) && living().find(isWriting)) || other
    if (!container.isOpen) return
    const ms = rng.pick([4_000, 9_000, 14_000, 14_000])
    container.beAbsent(ms, rng.chance(0.5))
    if (living().length < containersMax) deployAny()
    run.forMs(ms + 3_000)
  }

  deploy({ lastStep: options.seed % 2 === 0 ? (options.seed / 2) % firstSteps : undefined })
  if (rng.chance(0.4)) deploy({})
  for (let round = 0; round < rounds; round++) {
    run.forMs(rng.pick([100, 2_000, 5_000, 10_000]) * (0.5 + rng.double()))
    const { length } = living()
    if (length === 0 || (length < containersMax && rng.chance(0.5))) deployAny()
    else rng.pick([stop, stop, beAbsent, beAbsent, (one: Container) => one.kill()])(rng.pick(living()))
  }

  // Check that exactly one of the containers that want to write succeeds, without manual intervention.
  while (living().length < 2) deploy({})
  for (let before = -1; before !== living().length;) {
    before = living().length
    run.forMs(settleMs)
    const sinceMs = world.nowMs
    run.forMs(5_000)
    const writing = living().filter(({ acknowledged }) => acknowledged.some(({ atMs }) => atMs > sinceMs))
    const expected = living().some(({ hasAttempted }) => hasAttempted) ? 1 : 0
    run.assert(
      before !== living().length || writing.length === expected,
      `${writing.length} containers acknowledge writes`
    )
  }
  for (const container of living()) stop(container)
  for (const boundMs of [settleMs, coldStartMsMax]) {
    const next = deploy({ faultRate: 0 })
    const hasOrder = () => next.acknowledged.some(({ kind }) => kind === "order")
    run.until("a new container writes", () => (hasOrder() ? undefined : "it waits"), boundMs)
    stop(next)
  }
  const check = Effect.as(checkWrites(run, objects, all, isDurable), true)
  run.wait("the restore", (done) => start(new Host(world, "restore"), check, done), stepMsMax)
  // Start the cluster, although the containers do not use it, because every run ends with checks of its cluster.
  run.start()
}

export const deploys: Workload = {
  name: "deploys",
  what: "overlapping containers with restoreIfEmpty hand one archive over, and lose no acknowledged write",
  options: (seed) => calmOptions(seed),
  play: (run) => play(run, false)
}

export const durable: Workload = {
  name: "durable",
  what: "the same with backup.durable: whatever was acknowledged, read or watched is restored, after any fault",
  options: deploys.options,
  play: (run) => play(run, true)
}
