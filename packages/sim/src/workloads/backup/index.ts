/**
 * A writer of a continuous backup follows transactions while regions split and merge. It is killed again and again, and its archive
 * fails, loses answers and applies requests late. At the end the stores have every version, so they tell what each restore must give.
 */
import { makeMemoryArchive } from "@reefkv/archive/internal"
import { clusterEndpoint, dataOf, readTimeline, restoreAt, runWriter } from "@reefkv/backup/internal"
import { Host, makeSimClient, makeSimTxnClient } from "@reefkv/sim-world/internal"
import type { Item } from "@reefkv/wire"
import { Console, Effect, Schedule, type Scope } from "effect"
import { type Commit, commitsOf } from "../../checkers/commits.ts"
import type { Run } from "../../Run.ts"
import type { Workload } from "../../Workload.ts"
import { whyNotSettled } from "../settled.ts"
import { trouble } from "../trouble.ts"
import { Writer, watch } from "../watch.ts"
import { hexOf, mapEndpoint } from "./mapEndpoint.ts"

const settings = { timeoutMs: 2_500, attemptTimeoutMs: 400 }
const faults = { failureRate: 0.05, lostAnswerRate: 0.1, lateRate: 0.05, lateMsMax: 1_000, delayMsMax: 20 }
const writerLifeMs = 2_500
const stepMsMax = 120_000
const restores = 12

type Objects = Map<string, Uint8Array>

/** Starts a process. Its warnings go into the trace, and its failure fails the run. */
const start = <A, E>(host: Host, program: Effect.Effect<A, E, Scope.Scope>, onStarted: (value: A) => void): void => {
  const traced = Object.assign(Object.create(console), { error: (text: string) => host.world.log(text) })
  host.start(Effect.provideService(program, Console.Console, traced), {
    onStarted,
    onFailure: (cause) => host.world.fail(`${host.name}: ${cause}`)
  })
}

/** Returns when the archive has all earlier commits. Like a node, it starts a writer again that has stopped. */
const backUp = Effect.fnUntraced(function* ({ cluster }: Run, host: Host, objects: Objects) {
  const { rpc, scheduler } = cluster
  const wires = { host, scheduler, rpc, hostOf: (storeId: number) => cluster.storeOf(storeId)?.host }
  const { pd, raw } = yield* makeSimClient(wires, settings)
  const txn = yield* makeSimTxnClient(wires, settings)
  const again = Schedule.spaced(500)
  // The last checks of a run write raw keys, and the simulated scheduler has no API of etcd. So only transactions are backed up.
  const both = yield* Effect.retry(dataOf({ apiVersion: "DUAL", keyspace: undefined }, { raw, txn }), again)
  const form = { apiVersion: "V1", keyspace: undefined } as const
  const { etcd: _, ...endpoint } = clusterEndpoint(pd, { ...both, form, kinds: both.kindsFor(["txn"]), families: [] })
  const archive = makeMemoryArchive({ objects, ...faults })
  const writer = runWriter(endpoint, archive, { keepMs: 3_600_000 })
  yield* Effect.retry(
    Effect.flatMap(writer, ({ flush }) => flush),
    again
  )
})

const textOf = (entries: Iterable<Pick<Item, "key" | "value">>): string =>
  [...entries]
    .flatMap(({ key, value }) => (value === undefined ? [] : `${Buffer.from(key)}=${Buffer.from(value)}`))
    .sort()
    .join(", ")

/** Restores the newest state, and the moments at and just before random commits. */
const compare = Effect.fnUntraced(function* (run: Run, objects: Objects, commits: ReadonlyArray<Commit>) {
  const archive = makeMemoryArchive({ objects })
  const { bases, last } = (yield* readTimeline(archive))!
  const covered = commits.filter(({ commitTs }) =>
    bases.some(({ end, timestamp }) => commitTs > timestamp && commitTs <= (end?.timestamp ?? last.to))
  )
  const drawn = run.rng.shuffle(covered).slice(0, restores)
  for (const at of [undefined, ...drawn.map(({ commitTs }, i) => commitTs - BigInt(i % 2))]) {
    const items = new Map<string, Item>()
    yield* restoreAt(archive, mapEndpoint(items), { at })
    const until = commits.filter(({ commitTs }) => at === undefined || commitTs <= at)
    const expected = textOf(new Map(until.map((commit) => [hexOf(commit.key), commit])).values())
    const found = textOf(items.values())
    if (found !== expected) return `the restore at ${at ?? "the end"} has ${found} instead of ${expected}`
    run.count("restores")
  }
  return bases.some(({ end }) => end !== undefined) ? "the archive has a gap, but the stores have all versions" : ""
})

export const backup: Workload = {
  name: "backup",
  what: "a continuous backup to an archive that fails, with restores that are compared with all versions in the stores",
  options: (seed) => ({ ...watch.options(seed), mergeEveryMs: 200 }),
  play: (run: Run) => {
    const { cluster, rng, world } = run
    run.start()
    const objects: Objects = new Map()
    const host = new Host(world, "backup writer")
    const restart = (onFlushed: (value: unknown) => void): void => {
      host.kill()
      start(host, backUp(run, host, objects), onFlushed)
    }
    // In the other runs the first base is written while the clients work.
    if (rng.chance(0.5)) run.wait("the first base", restart, stepMsMax)
    else restart(() => {})
    let isDying = true
    world.repeat(
      () => (isDying ? rng.double() * 2 * writerLifeMs : undefined),
      () => isDying && restart(() => {})
    )
    const writers = Array.from({ length: run.options.clients }, (_, i) => new Writer(run, `c${i + 1}`))
    trouble(run, { acting: (i) => writers[i - 1]! })
    isDying = false
    run.nemesis.calm()
    run.until("all clients are idle", () => (writers.every(({ isIdle }) => isIdle) ? undefined : "one is busy"))
    // The read ends the transactions of clients that were killed.
    run.wait("all keys are read", (done: (read: true) => void) => new Writer(run, "last").readAll(done), stepMsMax)
    run.wait("the archive has all commits", restart, stepMsMax)
    host.kill()
    run.until("the cluster is at rest", () => whyNotSettled(cluster), run.options.settleMs)
    const comparing = compare(run, objects, commitsOf(cluster.stores))
    const problem = run.wait<string>("the restores", (done) => start(host, comparing, done), stepMsMax)
    run.assert(problem === "", problem)
  }
}
