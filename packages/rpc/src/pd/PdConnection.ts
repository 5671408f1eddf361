/**
 * The connection to the leader of the schedulers (PD), for clients, stores and the simulator. It never retries a call:
 * its users decide which calls may be sent again, and until when.
 *
 *   no leader ──`leader` searches (searchLeader.ts)──▶ leader ──`lose`, after a call has failed──▶ no leader
 *
 * Concurrent callers share one search. Once a leader is found, its member list is fetched at intervals. Otherwise an
 * idle connection would not learn of new members, and would be stranded when the members that it knows are gone.
 *
 * In a group of several members, the leader is probed more often. If its machine dies, calls hang instead of failing,
 * although another member soon leads.
 *
 * If a search finds only followers, and the leader that they name does not answer, calls go through a follower that can
 * reach the leader.
 */

import { CallerId, type ClusterId, pdpb, services } from "@reefkv/wire"
import { Clock, Deferred, Effect, Exit, FiberSet, Scope } from "effect"
import { GrpcCode, GrpcError, isDenial } from "../grpc/GrpcStatus.ts"
import { addressOf, isAddress } from "./address.ts"
import { endingWith, type PdChannel, throughFollower } from "./leaderChannel.ts"
import { Members, type MembersAnswer } from "./Members.ts"
import { type NoLeader, noLeader } from "./NoLeader.ts"
import { searchLeader } from "./searchLeader.ts"

/** The timeouts and intervals of a connection, in milliseconds. */
export interface PdTimes {
  /** The timeout of one request to one member. */
  readonly attemptMs: number
  /** How long a search waits for one member before it also asks the next. */
  readonly patienceMs: number
  /** The interval at which the member list is read. */
  readonly refreshMs: number
}

/** In a group of several members, the leader is probed this many times per `refreshMs`. */
const probesPerRefresh = 10
/**
 * The timeout of a probe, as a multiple of `patienceMs`. A short timeout is harmless, because the search that follows
 * finds a slow leader again.
 */
const patiencesPerProbe = 3

export const defaultPdTimes: PdTimes = { attemptMs: 3_000, patienceMs: 100, refreshMs: 10_000 }

export interface PdConnectionOptions {
  /** `host:port`, with or without `http://`; at least one. The caller must have checked them. */
  readonly endpoints: ReadonlyArray<string>
  /** Opens a channel, which ends with its scope. */
  readonly connect: (address: string) => Effect.Effect<PdChannel, never, Scope.Scope>
  /**
   * If true, the connection keeps using the address at which the only member of a cluster answered, whatever address
   * that member advertises.
   */
  readonly staysWithSoleMember?: boolean
  /** Only members of this cluster are accepted. By default, the first member that names a leader decides the cluster. */
  readonly clusterId?: ClusterId | undefined
  readonly times?: PdTimes | undefined
}

/** The connection's current leader. The same object is returned until another member is found to lead. */
export interface PdLeader {
  readonly channel: PdChannel
  readonly clusterId: ClusterId
  /** The leader's address, if this machine cannot reach it and `channel` goes through a follower. */
  readonly hiddenAddress?: string | undefined
  /** The header to send with every request. */
  readonly header: pdpb.RequestHeader
  /**
   * Waits until another member is found to lead. A stream must then be reopened, because an unresponsive former leader
   * never ends it.
   */
  readonly replaced: Effect.Effect<void>
}

export interface PdConnection {
  readonly times: PdTimes
  /** Returns the known leader, or undefined if a search is needed. */
  current(): PdLeader | undefined
  /** The current leader, or the result of one search. `deadlineMs` is monotonic time. */
  leader(deadlineMs?: number): Effect.Effect<PdLeader, NoLeader>
  /**
   * Reports that a call to this leader has failed with a transient error (`isTransient`). The next caller of `leader`
   * starts a search.
   */
  lose(leader: PdLeader): void
  /** Undefined until a member has named a leader, unless the options give the id. */
  clusterId(): ClusterId | undefined
  /** True if the group has several members, which can elect a new leader within seconds. */
  hasSeveral(): boolean
  /** The configured addresses, and the addresses learnt from member lists. */
  addresses(): ReadonlyArray<string>
}

interface Found {
  readonly channel: PdChannel
  readonly clusterId: ClusterId
  /** The leader's address, if `channel` is that of a follower which forwards the calls. */
  readonly beyond?: string
}

interface Search {
  readonly result: Deferred.Deferred<PdLeader, NoLeader>
  readonly deadlineMs: number
}

export const makePdConnection = Effect.fnUntraced(function* (
  options: PdConnectionOptions
): Effect.fn.Return<PdConnection, never, Scope.Scope> {
  const { times = defaultPdTimes } = options
  const given = options.endpoints.map(addressOf)
  const wrong = given.find((address) => !isAddress(address))
  if (wrong !== undefined) throw new Error(`scheduler endpoint ${JSON.stringify(wrong)} is not host:port`)
  if (given.length === 0) throw new Error("no scheduler endpoint given")
  const callerId = yield* CallerId
  const clock = yield* Clock.Clock
  const nowMs = (): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  // Create the channels' scope before the fiber set, so that the channels close after the fibers have ended.
  const channelsScope = yield* Scope.fork(yield* Effect.scope)
  const fork = yield* FiberSet.makeRuntime<never, unknown, NoLeader>()
  const members = new Members(given, options.staysWithSoleMember ?? false, options.clusterId)
  const channels = new Map<string, { readonly channel: PdChannel; readonly scope: Scope.Closeable }>()
  let current: PdLeader | undefined
  let last: { readonly found: Found; readonly leader: PdLeader; readonly replaced: Deferred.Deferred<void> } | undefined
  let search: Search | undefined
  let isProbing = false

  const channelTo = Effect.fnUntraced(function* (address: string) {
    const known = channels.get(address)
    if (known !== undefined) return known.channel
    const scope = yield* Scope.fork(channelsScope)
    const channel = yield* Scope.provide(options.connect(address), scope)
    channels.set(address, { channel, scope })
    return channel
  }, Effect.uninterruptible)
  const closeUnknown = Effect.suspend(() => {
    const kept = [...members.addresses, last?.leader.channel.address]
    const unknown = [...channels].filter(([address]) => !kept.includes(address))
    for (const [address] of unknown) channels.delete(address)
    return Effect.forEach(unknown, ([, { scope }]) => Scope.close(scope, Exit.void), { discard: true })
  })

  const askMembers = (channel: PdChannel, deadlineMs: number): Effect.Effect<MembersAnswer> => {
    const timeoutMs = Math.max(1, Math.min(times.attemptMs, deadlineMs - nowMs()))
    return Effect.result(channel.unary(services.PD.methods.GetMembers, pdpb.GetMembersRequest.create(), { timeoutMs }))
  }

  const answerMsMax = patiencesPerProbe * times.patienceMs

  const adopt = (found: Found): PdLeader => {
    probeIfSeveral()
    const { beyond, channel, clusterId } = found
    const before = last
    if (before?.found.channel === channel && before.found.clusterId === clusterId && before.found.beyond === beyond) {
      current = before.leader
      return current
    }
    const replaced = Deferred.makeUnsafe<void>()
    const way = beyond === undefined ? channel : throughFollower(channel, members.urlOf(beyond))
    const leader: PdLeader = {
      channel: endingWith(way, Deferred.await(replaced), () => members.hasSeveral),
      clusterId,
      hiddenAddress: beyond,
      header: pdpb.RequestHeader.create({ clusterId, callerId }),
      replaced: Deferred.await(replaced)
    }
    current = leader
    last = { found, leader, replaced }
    if (before === undefined) fork(Effect.forever(Effect.andThen(Effect.sleep(times.refreshMs), refresh)))
    else Deferred.doneUnsafe(before.replaced, Effect.void)
    return leader
  }
  const lose = (lost: PdLeader): void => {
    if (current !== lost) return
    current = undefined
    members.onFailure(lost.channel.address)
  }

  /**
   * Tries to reach an unreachable leader through the follower that named it. The test call is one that only a leader
   * answers, so a response proves that the follower forwards.
   */
  const detour = Effect.fnUntraced(function* (error: NoLeader, deadlineMs: number): Effect.fn.Return<Found, NoLeader> {
    const [hidden] = error.reports.flatMap((one) =>
      one.type === "failed" && one.namedBy !== undefined && !isDenial(one.error) ? { ...one, via: one.namedBy } : []
    )
    const { clusterId } = members
    const timeoutMs = Math.min(answerMsMax, deadlineMs - nowMs())
    if (hidden === undefined || clusterId === undefined || timeoutMs < 1) return yield* error
    const channel = yield* channelTo(hidden.via)
    const request = pdpb.IsBootstrappedRequest.create({ header: pdpb.RequestHeader.create({ clusterId }) })
    yield* throughFollower(channel, members.urlOf(hidden.address))
      .unary(services.PD.methods.IsBootstrapped, request, { timeoutMs })
      .pipe(Effect.mapError(() => error))
    return { channel, clusterId, beyond: hidden.address }
  })

  /**
   * Starts a search. It runs in the connection's scope, so that an interrupted caller does not end it for the other
   * callers.
   */
  const startSearch = (deadlineMs: number): Search => {
    const started = { result: Deferred.makeUnsafe<PdLeader, NoLeader>(), deadlineMs }
    search = started
    const found = searchLeader({
      members,
      ask: (address) => Effect.flatMap(channelTo(address), (channel) => askMembers(channel, deadlineMs)),
      hasTime: () => nowMs() < deadlineMs,
      patienceMs: times.patienceMs
    }).pipe(
      Effect.flatMap(({ address, clusterId }) => Effect.map(channelTo(address), (channel) => ({ channel, clusterId }))),
      Effect.catch((error) => detour(error, deadlineMs)),
      Effect.map(adopt),
      Effect.ensuring(closeUnknown)
    )
    fork(found).addObserver((exit) => {
      search = undefined
      const isClosed = Exit.hasInterrupts(exit)
      Deferred.doneUnsafe(
        started.result,
        isClosed ? unanswered("the connection is closed") : (exit as Exit.Exit<PdLeader, NoLeader>)
      )
    })
    return started
  }
  const unanswered = (message: string): Effect.Effect<never, NoLeader> => {
    const error = new GrpcError({ code: GrpcCode.deadlineExceeded, message })
    return Effect.fail(
      noLeader(members.addresses.map((address) => ({ type: "failed", address, error, namedBy: undefined })))
    )
  }
  const leader = (deadlineMs = Number.POSITIVE_INFINITY): Effect.Effect<PdLeader, NoLeader> =>
    Effect.suspend(() => {
      if (current !== undefined) return Effect.succeed(current)
      const joined = search ?? startSearch(deadlineMs)
      const result = Deferred.await(joined.result)
      if (joined.deadlineMs <= deadlineMs) return result
      const duration = Math.max(0, deadlineMs - nowMs())
      return Effect.timeoutOrElse(result, { duration, orElse: () => unanswered("timed out") })
    })

  const askLeaderWithin = (timeoutMs: number) =>
    Effect.gen(function* () {
      const asked = current
      if (asked !== undefined && last !== undefined) {
        const { beyond, channel } = last.found
        const verdict = members.onAnswer(channel.address, yield* askMembers(channel, nowMs() + timeoutMs))
        const isSame =
          beyond === undefined ? verdict.type === "leader" : verdict.type === "follower" && verdict.leader === beyond
        // Keep the leader after an access denial, which says nothing about leadership. The next call renews an expired
        // token.
        if (!isSame && !(verdict.type === "failed" && isDenial(verdict.error))) lose(asked)
        probeIfSeveral()
      }
      // Ignore a failed search, because the next interval retries it. Callers report their own failed searches.
      yield* Effect.ignore(leader())
    })
  const endDetour = Effect.gen(function* () {
    const asked = current
    const beyond = last?.found.beyond
    if (asked === undefined || beyond === undefined) return
    const channel = yield* channelTo(beyond)
    const verdict = members.onAnswer(beyond, yield* askMembers(channel, Number.POSITIVE_INFINITY))
    if (verdict.type === "leader" && current === asked) adopt({ channel, clusterId: verdict.clusterId })
  })
  const refresh = Effect.andThen(askLeaderWithin(Number.POSITIVE_INFINITY), endDetour)
  const probeMs = times.refreshMs / probesPerRefresh
  const probe = askLeaderWithin(answerMsMax)
  const probeIfSeveral = (): void => {
    if (isProbing || !members.hasSeveral) return
    isProbing = true
    const iteration = Effect.suspend(() => (members.hasSeveral ? probe : Effect.void))
    fork(Effect.forever(Effect.andThen(Effect.sleep(probeMs), iteration)))
  }

  return {
    times,
    current: () => current,
    leader,
    lose,
    clusterId: () => members.clusterId,
    hasSeveral: () => members.hasSeveral,
    addresses: () => members.addresses
  }
})
