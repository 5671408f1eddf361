/**
 * One member of a group of schedulers, on the provided engine and Raft log. Its lifecycle:
 *
 * 1. Once created, it answers Hello requests.
 * 2. `start` enters a group (discover.ts), and runs the member's Raft replica (replica.ts).
 * 3. While the member leads, a scheduler runs on the replicated records (Leadership.ts, termScheduler.ts).
 * 4. When the scope of `start` closes, the member transfers the leadership. Its links must stay open until then.
 */

import { mayBeFailedRead } from "@reefkv/base"
import type { RouterService, StoreStartError } from "@reefkv/core"
import { isFailedRead, readEngine } from "@reefkv/core"
import { Engine, RaftLog } from "@reefkv/engine"
import type { ClusterId, grouppb, StoreId } from "@reefkv/wire"
import { Cause, Context, Deferred, Effect, Fiber, type Scope } from "effect"
import type { SchedulerError } from "../common/SchedulerError.ts"
import type { SchedulerServiceShape } from "../contract/SchedulerService.ts"
import { damageNotice } from "../health/damageNotice.ts"
import { Notices } from "../health/Notices.ts"
import { discover } from "./discover.ts"
import type { GroupHealth } from "./GroupHealth.ts"
import { GroupError, helloIntervalMs } from "./GroupLinks.ts"
import type { GroupView } from "./GroupView.ts"
import { answerGreeting, greetOthers } from "./greet.ts"
import { keepAlone } from "./keepAlone.ts"
import { type Leadership, makeLeadership, type Write } from "./Leadership.ts"
import { type LocalMember, type LocalOptions, openLocalMember } from "./LocalMember.ts"
import { type LeaderRequests, leaderRequests } from "./leaderRequests.ts"
import { tendIntervalMs } from "./Membership.ts"
import { move, saveMoves, whyNoMajority } from "./moves.ts"
import { followPriorities, preferIntervalMs, resignIfDemoted, resignIfFaulty } from "./preferLeader.ts"
import { emptyRoster, enterGroup, readRoster, regionId } from "./records.ts"
import { replicaConfig, startReplica } from "./replica.ts"
import { stoppingVoters, successorOf } from "./successor.ts"
import { makeTermScheduler, type TermParts } from "./termScheduler.ts"
import { warnOfPeers } from "./warnOfPeers.ts"

export interface GroupMemberOptions<A> extends LocalOptions {
  /** Makes the handlers for the requests of one term. */
  readonly serve: (scheduler: SchedulerServiceShape) => Effect.Effect<A, never, Scope.Scope>
}

export type MemberError = GroupError | SchedulerError | StoreStartError

export interface GroupMember<A>
  extends LeaderRequests,
    Pick<Leadership<{ readonly served: A }>, "now" | "presumed" | "confirmed"> {
  readonly view: GroupView
  readonly health: GroupHealth
  /** The wall clock of the group, in Unix milliseconds. */
  groupTimeMs(): number
  /** The cluster id, or 0 until the member has entered a group or become its standby. */
  clusterId(): ClusterId
  /** The router of the member's replica, or undefined until the replica runs. */
  router(): RouterService | undefined
  /**
   * True once the member's replica has the scheduler's records. A member that has just joined must first receive them.
   */
  hasRecords(): boolean
  /** True for a standby: a node that knows its group, but is not a member of it. */
  isStandby(): boolean
  /**
   * True while the directory runs at a new address, and it is not yet confirmed that it was moved rather than copied.
   */
  isMoving(): boolean
  /** True while the files hold neither records nor an id, so that no other member can depend on them. */
  isBlank(): boolean
  /** The reason why the member has not entered a group yet, or undefined once its replica runs. */
  waitsFor(): string | undefined
  hello(request: grouppb.HelloRequest): grouppb.HelloResponse
  /** True on a standby if the leader has reported that all stores of this node, including `storeId`, are removed. */
  isRemovedWith(storeId: StoreId): boolean
  /**
   * Transfers the leadership, and never leads again. A leader without a successor keeps serving until its scope closes.
   */
  readonly retire: Effect.Effect<void>
  /** Makes this member the only member of its group. Unsafe: see keepAlone.ts. */
  readonly keepAlone: Effect.Effect<void, SchedulerError>
  /**
   * Starts the member, and completes when it is in a group, which may have no leader yet. For a standby it completes
   * only when the standby becomes a member.
   */
  readonly start: Effect.Effect<void, MemberError, Scope.Scope>
  /** Fails when the member cannot continue: it was removed, or its disk has failed. */
  readonly failed: Effect.Effect<never, MemberError>
}

const watchReplica = ({ engine, health, view }: LocalMember, router: RouterService) =>
  Effect.suspend(() => {
    const damage = router.region(regionId)?.damage
    if (damage !== undefined && router.isOnlyCopy?.(regionId)) {
      const message = `the only scheduler's data is damaged: ${damage}. Keep all directories, and see docs/guide/recovery.md, "Recover from the loss of all schedulers"`
      return Effect.fail(new GroupError({ message }))
    }
    if (damage !== undefined) {
      const message = `the scheduler's replica is damaged: ${damage}. ${mayBeFailedRead(damage) ? "If it stops again, the" : "The"} other members rebuild it if you start it with an empty data directory`
      return Effect.fail(new GroupError({ message, needsEmptyDirectory: true }))
    }
    return readEngine(() => readRoster(engine)).pipe(
      Effect.map((roster) => roster && view.onRoster(roster)),
      // Report a failed read to the replica, which rechecks its records. The next round reads the roster again.
      Effect.catch((error) =>
        isFailedRead(error) ? Effect.sync(() => router.onDamage(error, regionId)) : Effect.die(error)
      ),
      Effect.andThen(health.update),
      Effect.andThen(Effect.sleep(helloIntervalMs))
    )
  })

/** Unreadable records are reported only after this long, because the replica first rechecks them by itself. */
const unreadableMsMax = 10_000

/**
 * Reports a lost write in a replica that keeps running because the group has no quorum without it. A replica that is
 * not needed halts instead.
 */
const reportMismatch = Effect.fnUntraced(function* ({ engine, engines }: LocalMember, notices: typeof Notices.Service) {
  const raftLog = Context.get(engines, RaftLog)
  if (engine.digests === undefined && raftLog.mismatches === undefined) return
  let unreadableMs = 0
  const current = () => {
    const listed = engine.digests?.mismatches() ?? []
    const error =
      listed.find(({ isUnreadable }) => !isUnreadable) ??
      raftLog.mismatches?.().find(({ groupId }) => groupId === regionId) ??
      (unreadableMs >= unreadableMsMax ? listed[0] : undefined)
    return error === undefined ? [] : [damageNotice(error)]
  }
  yield* notices.add(current)
  for (let logged: string | undefined; ;) {
    yield* Effect.sleep(helloIntervalMs)
    unreadableMs = engine.digests?.mismatches().some((one) => one.isUnreadable) ? unreadableMs + helloIntervalMs : 0
    const [notice] = current()
    // Log a notice only if its advice changes. The advice identifies the kind of damage, whereas the text changes as
    // more ranges are found.
    if (notice !== undefined && notice.advice !== logged) yield* Effect.logError(`${notice.text}. ${notice.advice}`)
    logged = notice?.advice
  }
})

export const makeGroupMember = Effect.fnUntraced(function* <A>(
  options: GroupMemberOptions<A>
): Effect.fn.Return<GroupMember<A>, GroupError | SchedulerError, Engine | RaftLog> {
  const member = yield* openLocalMember(options)
  const { clusterId, engine, health, identity, standby, view } = member
  const notices = yield* Notices
  const failure = Deferred.makeUnsafe<never, MemberError>()
  let leadership: Leadership<TermParts & { readonly served: A }> | undefined

  const retire = (stoppingIds: ReadonlyArray<number>) => {
    member.isRetired = true
    return leadership?.retire(() => successorOf(view, health, stoppingIds)) ?? Effect.void
  }

  const start = Effect.gen(function* () {
    const isNew = identity()?.group === undefined
    if (isNew) member.onEntered(yield* enterGroup(engine, member.self, yield* discover(member)))
    const { isFounder = false, members = [], moved = [] } = identity()?.group ?? {}
    view.learn([...members, ...moved])
    view.onRoster(readRoster(engine) ?? { ...emptyRoster, members })
    const old = member.moving()
    if (old !== undefined) yield* move(member, old)
    const { router, store } = yield* startReplica({
      clusterId: clusterId(),
      addressOf: (memberId) => view.member(memberId)?.address,
      transport: options.transport,
      isFounding: isNew && isFounder,
      config: { ...replicaConfig, ...options.replica }
    }).pipe(Effect.provideContext(member.engines))
    view.router = router
    const scope = yield* Effect.scope
    // Run the leader transfer in the member's scope, because the transfer closes the scope of the term that requested
    // it.
    const handOver = (to: number): Effect.Effect<void> =>
      Effect.suspend(() => own.resign(() => to)).pipe(Effect.forkIn(scope), Effect.flatMap(Fiber.join), Effect.asVoid)
    const open = (write: Write, askQuorum: Effect.Effect<void, SchedulerError>) =>
      makeTermScheduler(member, { router, write, handOver }, (scheduler) =>
        options.serve({ ...scheduler, askQuorum })
      ).pipe(Effect.provideService(Engine, engine))
    const own: NonNullable<typeof leadership> = yield* makeLeadership(router, open, options.replica?.leaseMs !== 0)
    leadership = own
    const reportMinority = Effect.suspend(() => member.onWait(whyNoMajority(view)))
    const duties: ReadonlyArray<Effect.Effect<void, MemberError>> = [
      store.stopped,
      own.failed,
      Effect.forever(watchReplica(member, router)),
      Effect.forever(saveMoves(member)),
      Effect.forever(Effect.delay(reportMinority, helloIntervalMs)),
      Effect.forever(Effect.delay(resignIfFaulty(member, own), tendIntervalMs)),
      Effect.forever(
        Effect.delay(Effect.andThen(resignIfDemoted(member, own), followPriorities(member, own)), preferIntervalMs)
      ),
      Effect.forever(greetOthers(member))
    ]
    const fail = (cause: Cause.Cause<MemberError>) =>
      Cause.hasInterruptsOnly(cause) ? Effect.void : Deferred.failCause(failure, cause)
    for (const duty of duties) yield* Effect.forkScoped(Effect.onError(duty, fail))
    yield* Effect.forkScoped(warnOfPeers(member))
    yield* Effect.forkScoped(reportMismatch(member, notices))
    yield* Effect.addFinalizer(() => Effect.flatMap(stoppingVoters(member), retire))
  })

  return {
    ...leaderRequests(member, () => leadership),
    view,
    health,
    groupTimeMs: () => member.groupClock.nowMs(),
    clusterId,
    router: () => view.router,
    hasRecords: () => (view.router?.region(regionId)?.appliedIndex ?? 0) > 0,
    isStandby: () => identity()?.group === undefined && standby.clusterId() !== undefined,
    isMoving: () =>
      identity()?.group === undefined
        ? standby.clusterId() !== undefined && view.members().length === 0
        : member.moving() !== undefined,
    isBlank: () => identity() === undefined && member.ownClusterId === undefined,
    waitsFor: () => (view.router === undefined ? (member.waitsFor() ?? "the scheduler is starting") : undefined),
    hello: (request) => answerGreeting(member, request),
    isRemovedWith: (storeId) => standby.removedStoreIds().includes(storeId),
    now: () => leadership?.now(),
    presumed: () => leadership?.presumed(),
    confirmed: Effect.suspend(() => leadership?.confirmed ?? Effect.undefined),
    retire: Effect.flatMap(stoppingVoters(member), (ids) =>
      leadership?.presumed() !== undefined && successorOf(view, health, ids) === undefined ? Effect.void : retire(ids)
    ),
    keepAlone: keepAlone(member),
    start,
    failed: Deferred.await(failure)
  }
})
