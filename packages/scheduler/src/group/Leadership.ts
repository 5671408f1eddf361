/**
 * Runs the scheduler while this member leads. A failover works like a restart: each term loads the records into a new
 * scope, and its in-memory state is discarded when the term ends (docs/internals/decisions/0028-scheduler-group.md).
 * LeaderState.ts has the phases.
 *
 * Each request must confirm the leadership after it has arrived, by calling `now` or `confirmed`. Without that:
 *
 * 1. Leader A is paused while its window of timestamps is not used up.
 * 2. B is elected, and gives a client a timestamp above that window.
 * 3. A resumes, and has received no message from B yet. The client's next request gets a lower timestamp from A.
 */

import type { RouterService, WriteCommand } from "@reefkv/core"
import { isFailedRead } from "@reefkv/core"
import type { EngineError } from "@reefkv/engine"
import { EMPTY, isVoter } from "@reefkv/wire"
import { Cause, Deferred, Effect, Exit, Latch, Scope, Semaphore } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import { LeaderState, Tenure } from "./LeaderState.ts"
import { regionId } from "./records.ts"
import { errorText, headerIn } from "./replica.ts"

/** How long a request waits for a leader to open its term or to confirm it. */
const confirmTimeoutMs = 3_000
/** The pause after a failed write. Without it, a persistent failure would reload the records in a tight loop. */
const reopenPauseMs = 100
/**
 * How long to wait for a leader transfer. It is slightly more than the election timeout after which Raft aborts the
 * transfer.
 */
const transferTimeoutMs = 1_200

/** An atomic write that returns when a majority has it on disk. A failure ends the term, and the write may still be committed. */
export type Write = (commands: ReadonlyArray<WriteCommand>) => Effect.Effect<void, SchedulerError>

interface RaftTerm {
  readonly raftTerm: number
  /** Calls `listener` when the term ends, or at once if it has ended. Returns a function that removes the listener. */
  onEnd(listener: () => void): () => void
}

export interface Term<A> extends RaftTerm {
  readonly served: A
}

/** Access to the current term of this member's leadership. `A` is the value that `open` creates for each term. */
export interface Leadership<A> {
  /** The open term, if the lease proves that no other member leads. */
  now(): (A & RaftTerm) | undefined
  /**
   * Like `now`, for duties and metrics, which need no proof. If leases are turned off, it returns the open term without
   * one.
   */
  presumed(): (A & RaftTerm) | undefined
  /**
   * Like `now`, but waits for a term that is still loading, and confirms the leadership with a read index if there is
   * no lease. On a follower it returns undefined at once.
   */
  readonly confirmed: Effect.Effect<(A & RaftTerm) | undefined>
  /**
   * Ends the term, and transfers the leadership to the member that `toId` returns. Returns false if this member still
   * leads.
   */
  resign(toId: () => number | undefined): Effect.Effect<boolean>
  /** Like `resign`, but this member never opens another term. */
  retire(toId: () => number | undefined): Effect.Effect<void>
  /** Fails if the scheduler cannot start with the records. */
  readonly failed: Effect.Effect<never, SchedulerError>
}

/**
 * The error of a write whose term has ended. Its message must not contain "not leader", which clients take as proof
 * that a request had no effect.
 */
const leaderChanged = (why: string) => schedulerError("unavailable", `the scheduler's leader has changed: ${why}`)

const barrier: WriteCommand = { type: "delete", cf: "default", key: Buffer.from("group/barrier") }

/**
 * Returns the voter with the next higher id that has all committed entries, wrapping around. The round-robin order
 * keeps two members with full disks from passing the leadership back and forth.
 */
const nextVoter = (router: RouterService): number | undefined => {
  const status = router.region(regionId)
  if (status === undefined) return undefined
  const votes = (id: number) => status.region.peers.some((peer) => peer.id === id && isVoter(peer))
  const ids = router
    .progress(regionId)
    .filter(({ matchIndex, peerId }) => peerId !== status.peerId && votes(peerId) && matchIndex >= status.commitIndex)
    .map(({ peerId }) => peerId)
    .sort((a, b) => a - b)
  return ids.find((id) => id > status.peerId) ?? ids[0]
}

const reloadPauseMs = 1_000

/** Returns the failed read in the chain of `error` and its causes, if there is one. */
const failedReadIn = (error: unknown): EngineError | undefined => {
  if (!(error instanceof Error)) return undefined
  const { cause } = error
  return isFailedRead(error) ? error : failedReadIn(cause)
}

export const makeLeadership = Effect.fnUntraced(function* <A>(
  router: RouterService,
  open: (write: Write, askQuorum: Effect.Effect<void, SchedulerError>) => Effect.Effect<A, SchedulerError, Scope.Scope>,
  usesLease = true
): Effect.fn.Return<Leadership<A>, never, Scope.Scope> {
  const state = new LeaderState<A & RaftTerm>()
  /** The number of writes that Raft has not answered, including writes of earlier tenures. */
  let unanswered = 0
  const allAnswered = Latch.makeUnsafe(true)
  const failure = Deferred.makeUnsafe<never, SchedulerError>()
  const resigning = Semaphore.makeUnsafe(1)

  const roleChanged = Latch.makeUnsafe(false)
  router.observe({
    onRole: (_, { isLeader, term }) => {
      state.onRole(isLeader ? term : 0)
      roleChanged.openUnsafe()
    }
  })
  const followRole = Effect.map(Effect.andThen(roleChanged.await, Effect.yieldNow), () => {
    roleChanged.closeUnsafe()
    state.afterRole()
  })
  yield* Effect.forkScoped(Effect.forever(followRole))

  const writeIn =
    (own: Tenure, raftTerm: number): Write =>
    (commands) =>
      Effect.callback<void, SchedulerError>((resume) => {
        const fail = (why = "this member was deposed") => {
          own.writers.delete(fail)
          resume(Effect.fail(leaderChanged(why)))
        }
        if (!state.mayWrite(own)) return fail()
        if (commands.length === 0) return resume(Effect.void)
        own.writers.add(fail)
        unanswered++
        allAnswered.closeUnsafe()
        router.write({ header: headerIn(router, raftTerm), commands }, (result) => {
          own.writers.delete(fail)
          const isWritten = result._tag === "Written" && result.term === raftTerm
          if (result._tag === "DiskFull") own.isDiskFull = true
          if (!isWritten) state.becomeLost(own)
          if (--unanswered === 0) allAnswered.openUnsafe()
          if (isWritten) resume(Effect.void)
          else fail(result._tag === "Written" ? "it was elected again" : errorText(result))
        })
      })

  /** No lease of this group covers a read with a timestamp, because its lease clock never gets a scheduler's answer. */
  const askQuorum = (raftTerm: number) =>
    Effect.suspend(() => {
      const request = { header: headerIn(router, raftTerm), keys: [], replicaRead: false, readTs: 1n }
      return Effect.flatMap(
        router.readEffect(request, (done) => done.term),
        (readIn) =>
          readIn === raftTerm ? Effect.void : Effect.fail(leaderChanged("no quorum has confirmed this member"))
      )
    })

  const serve = Effect.fnUntraced(function* (own: Tenure, raftTerm: number) {
    const write = writeIn(own, raftTerm)
    // Wait for the writes of the previous tenure, which Raft may still propose. After that, each of them either
    // precedes the barrier write in the log, or will never be in it.
    yield* allAnswered.await
    yield* write([barrier])
    const opened = yield* open(write, usesLease ? askQuorum(raftTerm) : Effect.void)
    const onEnd = (listener: () => void) => {
      if (state.mayWrite(own)) own.listeners.add(listener)
      else listener()
      return () => void own.listeners.delete(listener)
    }
    if (!state.becomeServing({ ...opened, raftTerm, onEnd })) return
    yield* Effect.logInfo(`this scheduler leads the group in term ${raftTerm}`)
    yield* own.ended.await
    // After `resign`, let the writes in flight finish, so that their requests are answered.
    const drain = Effect.andThen(allAnswered.await, Effect.sleep(1))
    if (state.mayWrite(own)) yield* Effect.timeoutOption(drain, transferTimeoutMs)
    own.notify()
  })

  const lead = Effect.gen(function* () {
    yield* state.until(() => state.ledTerm !== 0 && state.intent === "lead")
    const own = new Tenure()
    const raftTerm = state.ledTerm
    state.becomeLoading(own)
    if (raftTerm === 0) state.becomeLost(own)
    const scope = yield* Scope.make()
    // If the member stops without `resign`, fail the writes before closing the scope, because nothing can be saved any
    // more.
    const lose = Effect.sync(() => state.becomeLost(own))
    const abort = () => Effect.andThen(lose, Scope.close(scope, Exit.void))
    const exit = yield* Effect.exit(Effect.onInterrupt(Scope.provide(serve(own, raftTerm), scope), abort))
    const wasLost = !state.mayWrite(own)
    state.becomeClosing()
    yield* Effect.uninterruptible(Scope.close(scope, Exit.void))
    state.becomeLost(own)
    state.becomeIdle()
    if (Exit.isFailure(exit) && !wasLost) {
      const failedRead = failedReadIn(Cause.squash(exit.cause))
      if (failedRead === undefined) return yield* exit
      // Loading the records hit a failed read, before any request was served. Report it, so that the replica rechecks
      // its records and transfers the leadership if that fails too.
      router.onDamage(failedRead, regionId)
      yield* Effect.logWarning(`the scheduler's records were not loaded, and are read again: ${failedRead.message}`)
      yield* Effect.sleep(reloadPauseMs)
    }
    if (wasLost && state.ledTerm === raftTerm) yield* Effect.sleep(reopenPauseMs)
    if (own.isDiskFull && state.ledTerm === raftTerm) yield* resign(() => nextVoter(router))
  })

  const isFollower = () => state.ledTerm === 0
  const now = (): (A & RaftTerm) | undefined => {
    const term = state.term()
    return term !== undefined && router.readNow(EMPTY)?.term === term.raftTerm ? term : undefined
  }
  const confirm = Effect.gen(function* () {
    for (;;) {
      yield* state.until(() => isFollower() || state.term() !== undefined)
      const term = state.term()
      if (isFollower()) return undefined
      if (term === undefined) continue
      const request = { header: headerIn(router, term.raftTerm), keys: [], replicaRead: false }
      const readIn = yield* router.readEffect(request, (done) => done.term)
      if (state.term() === term) return readIn === term.raftTerm ? term : undefined
    }
  }).pipe(Effect.timeoutOrElse({ duration: confirmTimeoutMs, orElse: () => Effect.undefined }))

  const transfer = Effect.fnUntraced(function* (toId: () => number | undefined) {
    if (isFollower()) return true
    if (state.intent === "lead") state.intent = "resign"
    state.becomeClosing()
    yield* state.until(() => state.isIdle())
    const id = toId()
    const peer = router.region(regionId)?.region.peers.find((one) => one.id === id)
    if (peer !== undefined) {
      const done = yield* router.adminEffect({ header: headerIn(router, 0), command: { type: "transferLeader", peer } })
      if (done._tag === "AdminDone") yield* Effect.timeoutOption(state.until(isFollower), transferTimeoutMs)
    }
    return isFollower()
  })
  const leadAgain = Effect.sync(() => {
    if (state.intent === "resign") state.intent = "lead"
    state.wake()
  })
  const resign: Leadership<A>["resign"] = (toId) => resigning.withPermit(Effect.ensuring(transfer(toId), leadAgain))

  yield* Effect.forkScoped(Effect.onError(Effect.forever(lead), (cause) => Deferred.failCause(failure, cause)))

  return {
    now,
    presumed: usesLease ? now : () => state.term(),
    confirmed: Effect.suspend(() => {
      const term = now()
      return term !== undefined || isFollower() ? Effect.succeed(term) : confirm
    }),
    resign,
    retire: (toId) =>
      Effect.suspend(() => {
        state.intent = "retire"
        return Effect.asVoid(resigning.withPermit(transfer(toId)))
      }),
    failed: Deferred.await(failure)
  }
})
