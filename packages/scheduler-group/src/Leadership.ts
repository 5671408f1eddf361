/**
 * Runs the scheduler while this member leads. A failover is a restart: each term loads the records into a new scope, and its
 * memory is discarded when the term ends (docs/decisions/0028-scheduler-group.md).
 *
 *   Raft elects this member ─▶ earlier writes are answered ─▶ barrier ─▶ load ─▶ open
 *   open ─┬─ Raft deposes it, or a write fails ─▶ no answer and no write any more; the scope closes
 *         └─ `resign` ─▶ no new request; the scope closes and saves; Raft transfers the leadership
 *
 * A request is served only through `now` or `confirmed`, called after it has arrived. Otherwise:
 *
 * 1. Leader A is paused with an unused part of its window of timestamps.
 * 2. B is elected, and gives a client a timestamp above that window.
 * 3. A resumes, and has not heard of B yet. The client's next request gets a lower timestamp from A.
 */
import type { RouterService, WriteCommand } from "@reefkv/core"
import { type SchedulerError, schedulerError } from "@reefkv/scheduler"
import { EMPTY, isVoter } from "@reefkv/wire"
import { Deferred, Effect, Exit, Latch, Scope, Semaphore } from "effect"
import { regionId } from "./records.ts"
import { errorText, headerIn } from "./replica.ts"

/** How long a request waits for a leader to open its term or to confirm it. */
const confirmTimeoutMs = 3_000
/** After a failed write, so that a lasting cause does not load the records without a pause. */
const reopenPauseMs = 100
/** Raft gives a transfer up after an election timeout. */
const transferTimeoutMs = 1_200

/** Atomic, and on a majority of disks on return. After a failure the term is over: the write may still be committed. */
export type Write = (commands: ReadonlyArray<WriteCommand>) => Effect.Effect<void, SchedulerError>

export interface Term<A> {
  /** Raft's. */
  readonly number: number
  readonly served: A
  /** Calls `listener` when the term ends, at once if it has. Returns the function that removes it. */
  onEnd(listener: () => void): () => void
}

export interface Leadership<A> {
  /** The open term, if the lease proves that no other member leads. */
  now(): Term<A> | undefined
  /** As `now`, but waits for a term that is opening, and for a read index without a lease. Undefined at once on a follower. */
  readonly confirmed: Effect.Effect<Term<A> | undefined>
  /** Ends the term, and transfers the leadership to the member. False if this member still leads. */
  resign(toId: () => number | undefined): Effect.Effect<boolean>
  /** As `resign`, and opens no further term. */
  retire(toId: () => number | undefined): Effect.Effect<void>
  /** Fails if the scheduler cannot start with the records. */
  readonly failed: Effect.Effect<never, SchedulerError>
}

class Tenure<A> {
  /** Set while requests are accepted. */
  term: Term<A> | undefined
  /** No write is proposed any more. */
  isLost = false
  /** A write was refused for that reason. Raft alone would keep this leader. Source: tikv/pd#499. */
  isDiskFull = false
  readonly ended = Latch.makeUnsafe(false)
  readonly listeners = new Set<() => void>()
  /** Fail the writes that wait. */
  readonly writers = new Set<() => void>()

  end(): void {
    this.term = undefined
    this.ended.openUnsafe()
  }
  lose(): void {
    this.isLost = true
    this.term = undefined
    // Before a failed write is undone in memory: no stream may show that state.
    this.notify()
    for (const fail of [...this.writers]) fail()
    this.end()
  }
  notify(): void {
    const listeners = [...this.listeners]
    this.listeners.clear()
    for (const listener of listeners) listener()
  }
}

/** Never says "not leader": clients take that as proof that a request had no effect. */
const leaderChanged = (why: string) => schedulerError("unavailable", `the scheduler's leader has changed: ${why}`)

const barrier: WriteCommand = { type: "delete", cf: "default", key: Buffer.from("group/barrier") }

/** The voter after this one by id that has all entries. In a ring, so that two full disks do not pass the leadership to and fro. */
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

export const makeLeadership = Effect.fnUntraced(function* <A>(
  router: RouterService,
  open: (write: Write) => Effect.Effect<A, SchedulerError, Scope.Scope>
): Effect.fn.Return<Leadership<A>, never, Scope.Scope> {
  /** The term that Raft says this member leads; 0 on a follower. */
  let ledTerm = 0
  let tenure: Tenure<A> | undefined
  let isResigning = false
  let isRetired = false
  let unanswered = 0
  const allAnswered = Latch.makeUnsafe(true)
  const failure = Deferred.makeUnsafe<never, SchedulerError>()
  const resigning = Semaphore.makeUnsafe(1)

  let change = Deferred.makeUnsafe<void>()
  const onChange = (): void => {
    const past = change
    change = Deferred.makeUnsafe()
    Deferred.doneUnsafe(past, Effect.void)
  }
  const until = (condition: () => boolean): Effect.Effect<void> =>
    Effect.suspend(() => (condition() ? Effect.void : Effect.andThen(Deferred.await(change), until(condition))))

  // The store's loop calls the observer, which must not call the router. So other fibers are woken from here.
  const roleChanged = Latch.makeUnsafe(false)
  let deposed: Tenure<A> | undefined
  router.observe({
    onRole: (_, { isLeader, term }) => {
      ledTerm = isLeader ? term : 0
      if (tenure !== undefined) {
        tenure.isLost = true
        tenure.term = undefined
        deposed = tenure
      }
      roleChanged.openUnsafe()
    }
  })
  yield* Effect.forkScoped(
    Effect.forever(
      Effect.map(Effect.andThen(roleChanged.await, Effect.yieldNow), () => {
        roleChanged.closeUnsafe()
        deposed?.lose()
        deposed = undefined
        onChange()
      })
    )
  )

  const writeIn =
    (own: Tenure<A>, number: number): Write =>
    (commands) =>
      Effect.callback<void, SchedulerError>((resume) => {
        const fail = (why = "this member was deposed") => {
          own.writers.delete(fail)
          resume(Effect.fail(leaderChanged(why)))
        }
        if (own.isLost) return fail()
        if (commands.length === 0) return resume(Effect.void)
        own.writers.add(fail)
        unanswered++
        allAnswered.closeUnsafe()
        router.write({ header: headerIn(router, number), commands }, (result) => {
          own.writers.delete(fail)
          const isWritten = result._tag === "Written" && result.term === number
          if (result._tag === "DiskFull") own.isDiskFull = true
          if (!isWritten) own.lose()
          if (--unanswered === 0) allAnswered.openUnsafe()
          if (isWritten) resume(Effect.void)
          else fail(result._tag === "Written" ? "it was elected again" : errorText(result))
        })
      })

  const serve = Effect.fnUntraced(function* (own: Tenure<A>, number: number) {
    const write = writeIn(own, number)
    // Raft may still propose a write of the last tenure. Once it is answered, it is before the barrier or never in the log.
    yield* allAnswered.await
    yield* write([barrier])
    const served = yield* open(write)
    if (own.isLost || isResigning || isRetired) return
    const onEnd = (listener: () => void) => {
      if (own.isLost || tenure !== own) listener()
      else own.listeners.add(listener)
      return () => void own.listeners.delete(listener)
    }
    own.term = { number, served, onEnd }
    onChange()
    yield* Effect.logInfo(`this scheduler leads the group in term ${number}`)
    yield* own.ended.await
    // After `resign`, requests whose writes are under way get their answers.
    if (!own.isLost) yield* Effect.timeoutOption(Effect.andThen(allAnswered.await, Effect.sleep(1)), transferTimeoutMs)
    own.notify()
  })

  const lead = Effect.gen(function* () {
    yield* until(() => ledTerm !== 0 && !isResigning && !isRetired)
    const own = new Tenure<A>()
    tenure = own
    const number = ledTerm
    if (number === 0) own.lose()
    const scope = yield* Scope.make()
    const exit = yield* Scope.provide(serve(own, number), scope).pipe(
      // The member stops without `resign`: nothing can be saved.
      Effect.onInterrupt(() =>
        Effect.andThen(
          Effect.sync(() => own.lose()),
          Scope.close(scope, Exit.void)
        )
      ),
      Effect.exit
    )
    const wasLost = own.isLost
    own.end()
    yield* Effect.uninterruptible(Scope.close(scope, Exit.void))
    own.lose()
    tenure = undefined
    onChange()
    if (Exit.isFailure(exit) && !wasLost) return yield* exit
    if (wasLost && ledTerm === number) yield* Effect.sleep(reopenPauseMs)
    if (own.isDiskFull && ledTerm === number) yield* resign(() => nextVoter(router))
  })

  const now = (): Term<A> | undefined => {
    const term = tenure?.term
    return term !== undefined && router.readNow(EMPTY)?.term === term.number ? term : undefined
  }
  const confirm = Effect.gen(function* () {
    for (;;) {
      yield* until(() => ledTerm === 0 || tenure?.term !== undefined)
      const term = tenure?.term
      if (ledTerm === 0) return undefined
      if (term === undefined) continue
      const request = { header: headerIn(router, term.number), keys: [], replicaRead: false }
      const readIn = yield* router.readEffect(request, (done) => done.term)
      if (tenure?.term === term) return readIn === term.number ? term : undefined
    }
  }).pipe(Effect.timeoutOrElse({ duration: confirmTimeoutMs, orElse: () => Effect.undefined }))

  const transfer = Effect.fnUntraced(function* (toId: () => number | undefined) {
    if (ledTerm === 0) return true
    isResigning = true
    tenure?.end()
    yield* until(() => tenure === undefined)
    const id = toId()
    const peer = router.region(regionId)?.region.peers.find((one) => one.id === id)
    if (peer !== undefined) {
      const done = yield* router.adminEffect({ header: headerIn(router, 0), command: { type: "transferLeader", peer } })
      if (done._tag === "AdminDone") {
        yield* Effect.timeoutOption(
          until(() => ledTerm === 0),
          transferTimeoutMs
        )
      }
    }
    return ledTerm === 0
  })
  const resign: Leadership<A>["resign"] = (toId) =>
    resigning.withPermit(
      Effect.ensuring(
        transfer(toId),
        Effect.sync(() => {
          isResigning = false
          onChange()
        })
      )
    )

  yield* Effect.forkScoped(Effect.onError(Effect.forever(lead), (cause) => Deferred.failCause(failure, cause)))

  return {
    now,
    confirmed: Effect.suspend(() => {
      const term = now()
      return term !== undefined || ledTerm === 0 ? Effect.succeed(term) : confirm
    }),
    resign,
    retire: (toId) =>
      Effect.suspend(() => {
        isRetired = true
        return Effect.asVoid(resigning.withPermit(transfer(toId)))
      }),
    failed: Deferred.await(failure)
  }
})
