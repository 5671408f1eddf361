/**
 * The last step of a process with `backup.to`, while its servers still run.
 *
 * Invariant: the step succeeds only if the other processes keep a quorum of the schedulers and of every region, or if
 * the archive has every acknowledged write and no store acknowledges another one before this process has ended.
 *
 * 1. The process notes at all stores that it leaves, and then reads who else does. Of several processes that stop at
 *    once, the last one to leave its note therefore sees all others.
 * 2. If a quorum remains, the process just stops, and the next leader of the schedulers continues the backup.
 * 3. Otherwise the stores refuse new writes, and a flush lets the running transactions finish. Then the stores refuse
 *    commits too, and a second flush sends the rest.
 * 4. The leader of the schedulers records the cluster's close in the archive (ClusterStart.ts).
 * 5. The process *seals* the stores. Those that run on cannot flush without a quorum, but their processes see the seal
 *    when they stop, however much later (`NodeStops.ts` of @reefkv/server).
 */
import { type confStateOf, isQuorum } from "@reefkv/core"
import { backuppb } from "@reefkv/wire"
import { Clock, Effect, Schedule, type Scope } from "effect"

const { StopStep } = backuppb

/** The notes are repeated at this interval until the process has ended. It is well below `stopNoteMs`. */
const repeatEveryMs = 1_000
const retryMs = 100
/** The part of the timeout that is left for the seal. */
const sealMs = 500
const closeMsMax = 3_000
/** Each question opens a connection to every store. With TLS, more of them would take the CPU from the upload. */
const askForSealEveryMs = 500

export interface KnownStore {
  readonly id: number
  readonly address: string
  /** The address of the node that runs the store. It is empty for a store in a process of its own. */
  readonly nodeAddress: string
}

export type StoreAnswer = backuppb.NoteStopResponse | "silent"

/** The calls to the cluster. A failure is a text for the user. */
export interface StoppingCluster {
  /** Fails while the schedulers have no leader. */
  readonly stores: Effect.Effect<ReadonlyArray<KnownStore>, string>
  /** The result of the last successful `stores`. */
  readonly lastStores: () => ReadonlyArray<KnownStore>
  /** Each region's members and leader, by their store ids. */
  readonly regions: Effect.Effect<
    ReadonlyArray<{ readonly configuration: ReturnType<typeof confStateOf>; readonly leader: number }>,
    string
  >
  readonly schedulers: Effect.Effect<ReadonlyArray<{ readonly address: string; readonly answers: boolean }>, string>
  readonly note: (store: KnownStore, step: backuppb.StopStep, stopId?: number) => Effect.Effect<StoreAnswer>
  readonly flush: Effect.Effect<void, string>
  /** True if the cluster has not served since its start, so that it has nothing to upload. */
  readonly isWithheld: Effect.Effect<boolean, string>
  /** Names a keyspace that has data and no continuous backup. The archive of `backup.to` has only the default keyspace. */
  readonly whyKeyspaceOmitted: Effect.Effect<string | undefined>
  /** Lets the leader record the close. A failure is only logged, because the archive has all writes. */
  readonly close: (timeoutMs: number) => Effect.Effect<void>
}

export interface StopOptions {
  readonly timeoutMs: number
  /** True if this process runs all servers of the cluster. */
  readonly isWholeCluster: boolean
  /** A scope that closes after the servers of this process. */
  readonly outlasting: Scope.Scope
}

type Answers<Answer = backuppb.NoteStopResponse> = ReadonlyArray<{
  readonly store: KnownStore
  readonly answer: Answer
}>

export const noteAll = ({ note }: StoppingCluster, stores: ReadonlyArray<KnownStore>, step: backuppb.StopStep) =>
  Effect.forEach(stores, (store) => Effect.map(note(store, step), (answer) => ({ store, answer })), {
    concurrency: "unbounded"
  })

const answering = (answers: Answers<StoreAnswer>): Answers =>
  answers.flatMap(({ answer, store }) => (answer === "silent" ? [] : { store, answer }))
const storesOf = (answers: Answers) => answers.map(({ store }) => store)
const isSealed = ({ answer }: Answers[number]): boolean => answer.isSealed
const isMajority = <A>(all: ReadonlyArray<A>, stays: (one: A) => boolean): boolean =>
  2 * all.filter(stays).length > all.length

/** `answers` are those of the stores that answer. */
const leavesQuorum = Effect.fnUntraced(function* (cluster: StoppingCluster, self: string, answers: Answers) {
  const isLeaving = (address: string): boolean => {
    // Believe a node's own stores before the others, because they forget its note when it restarts.
    const own = answers.filter(({ store }) => store.nodeAddress === address)
    const witnesses = own.length > 0 ? own : answers
    return address === self || witnesses.some(({ answer }) => answer.leaving.includes(address))
  }
  const staying = new Set(answers.flatMap(({ store }) => (isLeaving(store.nodeAddress) ? [] : store.id)))
  const [schedulers, regions] = yield* Effect.all([cluster.schedulers, cluster.regions], { concurrency: 2 })
  return (
    isMajority(schedulers, ({ address, answers }) => answers && !isLeaving(address)) &&
    regions.every(({ configuration }) => isQuorum(configuration, (id) => staying.has(id)))
  )
})

/** Fails with the reason why the archive may lack acknowledged writes. */
export const stopWithBackup = Effect.fnUntraced(function* (
  cluster: StoppingCluster,
  self: string,
  { isWholeCluster, outlasting, timeoutMs }: StopOptions
): Effect.fn.Return<"handed-over" | "complete" | "withheld", string> {
  const beganNanos = yield* Clock.monotonicTimeNanos
  let why = "the leader of the schedulers has not answered"
  let isWithheld = false
  let omitted: string | undefined
  const msBeforeSeal = Effect.map(Clock.monotonicTimeNanos, (nowNanos) =>
    Math.max(1, timeoutMs - sealMs - Number(nowNanos - beganNanos) / 1e6)
  )
  let held: { readonly stores: ReadonlyArray<KnownStore>; readonly step: backuppb.StopStep } | undefined
  const hold = Effect.fnUntraced(function* (stores: ReadonlyArray<KnownStore>, step: backuppb.StopStep) {
    held = { stores, step }
    return answering(yield* noteAll(cluster, stores, step))
  })
  const repeat = Effect.suspend(() => (held === undefined ? Effect.void : noteAll(cluster, held.stores, held.step)))
  yield* Effect.forkIn(Effect.interruptible(Effect.repeat(repeat, Schedule.spaced(repeatEveryMs))), outlasting)

  const attempt = Effect.gen(function* () {
    const all = yield* cluster.stores
    // A cluster without stores has acknowledged nothing.
    if (all.length === 0) return "complete" as const
    const alive = storesOf(yield* hold(all, StopStep.Leave))
    const answers = answering(yield* noteAll(cluster, alive, StopStep.Ask))
    if (!isWholeCluster && (yield* leavesQuorum(cluster, self, answers))) return "handed-over" as const
    const stopping = storesOf(yield* hold(alive, StopStep.StopNew))
    // Ask only now, because a withheld cluster can begin to serve at any time.
    isWithheld = yield* cluster.isWithheld
    const flush = isWithheld ? Effect.void : cluster.flush
    yield* flush
    const stopped = yield* hold(stopping, StopStep.StopAll)
    yield* flush
    const free = (yield* cluster.regions).find(({ leader }) => !stopped.some(({ store }) => store.id === leader))
    if (free !== undefined && !isWithheld) {
      return yield* Effect.fail(`store ${free.leader} has not stopped its writes, because it is unreachable`)
    }
    if (!isWithheld) {
      yield* cluster.close(Math.min(closeMsMax, yield* msBeforeSeal))
      const found = yield* Effect.timeoutOrElse(cluster.whyKeyspaceOmitted, {
        duration: yield* msBeforeSeal,
        orElse: () => Effect.succeed("the other keyspaces were not checked in time")
      })
      // A process that has sealed the stores has made this check, and reports its result. Its end can fail this one.
      const now = found === undefined ? [] : answering(yield* noteAll(cluster, storesOf(stopped), StopStep.Ask))
      omitted = now.some(isSealed) ? undefined : found
    }
    const seal = ({ answer: { stopId }, store }: Answers[number]) =>
      Effect.map(cluster.note(store, StopStep.Seal, stopId), (answer) => ({ store, answer }))
    const open = answering(yield* Effect.forEach(stopped, seal, { concurrency: "unbounded" })).find(
      (one) => !isSealed(one)
    )
    if (open !== undefined) return yield* Effect.fail(`store ${open.store.id} has taken writes again during the upload`)
    return "complete" as const
  })
  const attempts = attempt.pipe(
    Effect.tapError((failure) =>
      Effect.sync(() => {
        why = failure
      })
    ),
    Effect.retry(Schedule.spaced(retryMs))
  )
  const sealedByOther = Effect.gen(function* () {
    for (; ; yield* Effect.sleep(askForSealEveryMs)) {
      const answers = answering(yield* noteAll(cluster, cluster.lastStores(), StopStep.Ask))
      if (answers.length === 0 || !answers.every(isSealed)) continue
      // Keep the stores sealed until this process has ended too.
      const stopped = storesOf(yield* hold(storesOf(answers), StopStep.StopAll))
      const kept = answering(yield* noteAll(cluster, stopped, StopStep.Ask))
      if (kept.length > 0 && kept.every(isSealed)) return "complete" as const
    }
  })
  const outcome = yield* Effect.timeoutOrElse(Effect.interruptible(Effect.raceFirst(attempts, sealedByOther)), {
    duration: timeoutMs,
    orElse: () => Effect.fail(why)
  })
  // Fail only now, so that the default keyspace is complete, and the other nodes find the seal.
  if (omitted !== undefined) return yield* Effect.fail(omitted)
  return isWithheld ? "withheld" : outcome
})
