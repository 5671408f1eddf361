/**
 * Runs the scheduler while this member leads. A failover is a restart: each term loads the records into a new scope, and its
 * memory is discarded when the term ends (docs/decisions/0028-scheduler-group.md). LeaderState.ts has the phases.
 *
 * A request is served only through `now` or `confirmed`, called after it has arrived. Otherwise:
 *
 * 1. Leader A is paused with an unused part of its window of timestamps.
 * 2. B is elected, and gives a client a timestamp above that window.
 * 3. A resumes, and has received no message from B yet. The client's next request gets a lower timestamp from A.
 */

import type { RouterService, WriteCommand } from "@reefkv/core"
import { isFailedRead } from "@reefkv/core/internal"
import type { EngineError } from "@reefkv/engine"
import { type SchedulerError, schedulerError } from "@reefkv/scheduler"
import { EMPTY, isVoter } from "@reefkv/wire"
import { Cause, Deferred, Effect, Exit, Latch, Scope, Semaphore } from "effect"
import { LeaderState, Tenure } from "./LeaderState.ts"
import { regionId } from "./records.ts"
import { errorText, headerIn } from "./replica.ts"

/** How long a request waits for a leader to open its term or to confirm it. */
const confirmTimeoutMs = 3_000
/** The pause after a failed write. Without it, a lasting failure would reload the records in a tight loop. */
const reopenPauseMs = 100
/** Raft gives a transfer up after an election timeout. */
const transferTimeoutMs = 1_200

/** An atomic write that returns when a majority has it on disk. A failure ends the term, and the write may still be committed. */
export type Write = (commands: ReadonlyArray<WriteCommand>) => Effect.Effect<void, SchedulerError>

interface RaftTerm {
  readonly raftTerm: number
  /** @deprecated Use `raftTerm`. */
  readonly number: number
  /** Calls `listener` when the term ends, at once if it has. Returns the function that removes it. */
  onEnd(listener: () => void): () => void
}

export interface Term<A> extends RaftTerm {
  readonly served: A
}

/** `A` is what `open` makes for each term. */
export interface Leadership<A> {
  /** The open term, if the lease proves that no other member leads. */
  now(): (A & RaftTerm) | undefined
  /** As `now`, but waits for a term that is opening, and for a read index without a lease. Undefined at once on a follower. */
  readonly confirmed: Effect.Effect<(A & RaftTerm) | undefined>
  /** Ends the term, and transfers the leadership to the member. False if this member still leads. */
  resign(toId: () => number | undefined): Effect.Effect<boolean>
  /** As `resign`, and opens no further term. */
  retire(toId: () => number | undefined): Effect.Effect<void>
  /** Fails if the scheduler cannot start with the records. */
  readonly failed: Effect.Effect<never, SchedulerError>
}

/** Never says "not leader": clients take that as proof that a request had no effect. */
const leaderChanged = (why: string) => schedulerError("unavailable", `the scheduler's leader has changed: ${why}`)

const barrier: WriteCommand = { type: "delete", cf: "default", key: Buffer.from("group/barrier") }

/** The next voter by id that has all entries. The order is a ring, so two members with full disks cannot just alternate. */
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

/** The failed read that `error` is, or that it wraps. */
const failedReadIn = (error: unknown): EngineError | undefined => {
  if (!(error instanceof Error)) return undefined
  const { cause } = error
  return isFailedRead(error) ? error : failedReadIn(cause)
}

export const makeLeadership = Effect.fnUntraced(function* <A>(
  router: RouterService,
  open: (write: Write) => Effect.Effect<A, SchedulerError, Scope.Scope>
): Effect.fn.Return<Leadership<A>, never, Scope.Scope> {
  const state = new LeaderState<A & RaftTerm>()
  /** Counts the writes that Raft has not answered, also those of earlier tenures. */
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

  const serve = Effect.fnUntraced(function* (own: Tenure, raftTerm: number) {
    const write = writeIn(own, raftTerm)
    // Raft may still propose a write of the last tenure. Once it is answered, it is before the barrier or never in the log.
    yield* allAnswered.await
    yield* write([barrier])
    const opened = yield* open(write)
    const onEnd = (listener: () => void) => {
      if (state.mayWrite(own)) own.listeners.add(listener)
      else listener()
      return () => void own.listeners.delete(listener)
    }
    if (!state.becomeServing({ ...opened, raftTerm, number: raftTerm, onEnd })) return
    yield* Effect.logInfo(`this scheduler leads the group in term ${raftTerm}`)
    yield* own.ended.await
    // After `resign`, requests whose writes are under way get their answers.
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
    // A member that stops without `resign` cannot save anything.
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
      // The term has served nothing yet. The replica checks its records, and hands the leadership over if that fails too.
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
