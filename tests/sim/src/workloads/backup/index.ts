/**
 * A continuous backup follows a cluster whose regions split and merge, whose leaders change, and whose stores are killed.
 * Writers.ts has the faults of the backup itself, Witness.ts records what the database had, and checkArchive.ts restores it.
 */
import { Host, Rng } from "@reefkv/sim"
import { Effect, Exit, Scope } from "effect"
import { commitsOf } from "../../checkers/commits.ts"
import type { Run } from "../../Run.ts"
import type { Workload } from "../../Workload.ts"
import { drawSmallOptions, type RunOptions } from "../options.ts"
import { whyNotSettled } from "../settled.ts"
import { trouble } from "../trouble.ts"
import { Writer, watch } from "../watch.ts"
import { checkArchive } from "./checkArchive.ts"
import { decodeUtf8, Witness } from "./Witness.ts"
import { start, Writers } from "./Writers.ts"

const writerFaultEveryMs = 1_500
const stepMsMax = 120_000

const draw = (seed: number): RunOptions => {
  const drawn = watch.options(seed)
  const small = drawSmallOptions(seed)
  const rng = new Rng(`backup options ${seed}`)
  // Keep the number of regions moderate. With many more regions, few base backups would finish before their writer's
  // next fault.
  const regionSplitBytes = rng.pick([1_200, 2_400])
  return {
    ...drawn,
    // Enable digests in half of the runs, to test that the integrity checks of blocks and of the change feed raise no
    // false alarm.
    disk: { ...drawn.disk, hasDigests: seed % 2 === 0 },
    store: { ...small.store, splitCheckIntervalMs: 300, regionSplitBytes, regionMaxBytes: 1.5 * regionSplitBytes },
    troubleMs: rng.pick([5_000, 8_000]),
    thinkMs: rng.pick([60, 150, 600]),
    adminEveryMs: 400,
    faultEveryMs: rng.pick([500, 1_200]),
    mergeEveryMs: 400,
    scheduler: { ...small.scheduler, schedulers: [], ...(rng.chance(0.5) && { gcLifeTimeMs: rng.pick([300, 1_000]) }) },
    apiVersion: "DUAL"
  }
}

/** Runs the work on the host of the clients. The returned function waits for its result. */
const begin = <A, E>(run: Run, what: string, work: Effect.Effect<A, E, Scope.Scope>): (() => A) => {
  const { cluster, world } = run
  let end: Exit.Exit<A, E> | undefined
  world.after(0, cluster.clients, () =>
    cluster.clients.fork(Scope.provide(work, Scope.makeUnsafe())).addObserver((exit) => {
      end = exit
    })
  )
  return () => {
    run.until(what, () => (end === undefined ? "it has not ended" : undefined), stepMsMax)
    run.assert(end !== undefined && Exit.isSuccess(end), `${what}: ${end}`)
    return end.value
  }
}

export const backup: Workload = {
  name: "backup",
  what: "a continuous backup to an archive that fails, with restores that are compared with snapshots of the database",
  options: draw,
  play: (run: Run) => {
    const { cluster, options, rng, world } = run
    run.start()
    const writers = new Writers(run)
    // Usually wait for the first base backup. In the remaining runs it is written while the clients work.
    if (rng.chance(0.7)) run.wait("the first base", (done) => writers.restart(done), stepMsMax)
    else writers.restart()
    let hasFaults = true
    world.repeat(
      () => (hasFaults ? rng.double() * 2 * writerFaultEveryMs : undefined),
      () => hasFaults && writers.act()
    )
    const witness = new Witness(run, writers.objects)
    const awaitWitness = begin(run, "the witness", witness.work())
    const clients = Array.from({ length: options.clients }, (_, i) => new Writer(run, `c${i + 1}`))
    trouble(run, { acting: (i) => clients[i - 1]! })
    hasFaults = false
    witness.end()
    run.nemesis.calm()
    const { lookAgain } = awaitWitness()
    run.until("all clients are idle", () => (clients.every(({ isIdle }) => isIdle) ? undefined : "one is busy"))
    // Read all keys, which resolves the locks of clients that were killed.
    begin(run, "all keys are read", lookAgain)()
    run.wait("the archive has all commits", (done) => writers.restart(done), stepMsMax)
    writers.killAll()
    begin(run, "the last snapshot", lookAgain)()
    run.until("the cluster is at rest", () => whyNotSettled(cluster), options.settleMs)
    const all = options.scheduler.gcLifeTimeMs === undefined ? commitsOf(cluster.stores) : []
    const commits = all.filter(({ key }) => decodeUtf8(key).startsWith("key/"))
    const check = checkArchive({ run, witness, keepMs: writers.options.keepMs, commits })
    run.wait("the restores", (done) => start(new Host(world, "restore"), Effect.as(check, true), done), stepMsMax)
  }
}
