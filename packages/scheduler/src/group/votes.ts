/**
 * Decides which members vote, and which nodes get or lose a seat (a membership in the scheduler group). Learners that
 * have caught up become voters in such a way that the number of voters is odd, because two voters lose their quorum
 * when either dies (docs/internals/decisions/0010-voters-grow-by-two.md).
 *
 * In a cluster of nodes, a member is replaced if it has been silent for too long, if its stores are removed
 * (removeNode.ts), if a standby has a better location (zones.ts), or if it is an extra node and a permanent node can
 * take over (extraSeats.ts). Each step is derived from the region's peers and the stores, so a new leader can continue
 * the replacement:
 *
 * 1. A standby joins as a learner, and catches up.
 * 2. The learner and the old voter swap roles in one joint change.
 * 3. The old voter is removed.
 *
 * If a voter is removed and no learner can replace it, a second voter is demoted in the same change.
 */

import type { RouterService } from "@reefkv/core"
import { counted } from "@reefkv/wire"
import { Effect } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import { isWithinShare, standIn } from "./extraSeats.ts"
import { helloIntervalMs, type Member } from "./GroupLinks.ts"
import type { MemberStatus } from "./GroupView.ts"
import type { LocalMember } from "./LocalMember.ts"
import type { Nodes } from "./Nodes.ts"
import { regionId } from "./records.ts"
import { whyNotLeave } from "./removeNode.ts"
import { worsePlaced } from "./zones.ts"

const votersMax = 5
/** The smallest number of voters that tolerates one failure. */
const votersMin = 3
/** A learner counts as caught up if it is fewer than this many entries behind the commit index. */
const lagMax = 64
/**
 * A node whose stores are removed keeps its seat for this long. That gives a standby time to join, and a wiped node
 * time to register the new store that replaces its removed store.
 */
const leaveAfterMs = 4 * helloIntervalMs
/** A voter whose stores are removed keeps its seat for up to this long while a learner is catching up to replace it. */
const heirWaitMsMax = 10_000
/**
 * A standby must keep asking for a seat for this long before it replaces a running voter. The wait restarts if the
 * standby stops asking for this long.
 */
const steadyMs = 4 * helloIntervalMs

type Step = Effect.Effect<void, SchedulerError>

interface VoteInputs {
  readonly router: RouterService
  readonly nodes: () => Nodes
  /** Changes all roles in one conf change, and returns when that is complete. */
  readonly changeRoles: (promoted: ReadonlyArray<Member>, demoted?: ReadonlyArray<Member>) => Step
  /** Removes the member, whatever its role. */
  readonly drop: (id: number) => Step
  readonly setLeaderPriority: (id: number, priority: number) => Step
  readonly handOver: (id: number) => Effect.Effect<void>
}

/** The caller must run only one of the returned effects at a time. */
export const makeVotes = ({ nowMs, options: { node: seating }, view }: LocalMember, parts: VoteInputs) => {
  const { changeRoles, drop, nodes, router } = parts
  const replaceAfterMs = seating?.replaceAfterMs || Number.POSITIVE_INFINITY
  /**
   * True if the member has been silent for long enough to be replaced. An extra node that is stopped or silent is
   * replaced without that delay.
   */
  const isGone = ({ address, id, isHealthy }: MemberStatus) =>
    !isHealthy && (view.silentMs(id) >= replaceAfterMs || (Number.isFinite(replaceAfterMs) && nodes().isAway(address)))
  const voters = () => view.voters()
  /**
   * True if the member's node is being removed. A standalone scheduler may reuse the address of a removed node, so a
   * member counts as a node only if this leader is one, or if the member is named after its address, as nodes are.
   */
  const isLeaving = ({ address, name }: Member) =>
    (seating !== undefined || name === address) && nodes().isLeaving(address)
  const mayVote = ({ address }: Member, staying: ReadonlyArray<MemberStatus>) =>
    seating === undefined || isWithinShare(nodes(), staying, address, Math.max(seating.seats, voters().length))
  const votersBut = (old: Member) => voters().filter(({ id }) => id !== old.id)
  /**
   * Returns the running voter that `next` should replace, because that voter is an extra node or has a worse location.
   */
  const worseThan = (next: Member): MemberStatus | undefined => {
    const extra = standIn(nodes(), view.members(), view.self.id, next.address)
    if (extra !== undefined) return extra
    const old = worsePlaced(nodes(), view.members(), view.self.id, next.address)
    return old !== undefined && mayVote(next, votersBut(old)) ? old : undefined
  }
  /** For each member whose node is being removed, the time since which that node has had no replicas. */
  let emptiedSince = new Map<number, number>()
  /** The first standby with a better location that has asked for a seat, and is still asking. */
  let applicant: { readonly id: number; readonly firstMs: number; lastMs: number } | undefined

  /**
   * Removes the voter `old`. One joint change demotes it and changes the role of a second member, so that the number of
   * voters stays odd.
   */
  const unseat = (old: Member, second: { readonly heir: Member } | { readonly demoted: Member }) =>
    Effect.andThen(
      "heir" in second ? changeRoles([second.heir], [old]) : changeRoles([], [second.demoted, old]),
      drop(old.id)
    )

  const remove = Effect.fnUntraced(function* (id: number) {
    const old = voters().find((one) => one.id === id)
    if (old === undefined) return yield* drop(id)
    const refusal = whyNotLeave(view.members(), old)
    if (refusal !== undefined) return yield* schedulerError("refused", refusal)
    const others = voters().filter((one) => one.id !== id)
    if (others.length % 2 === 1) return yield* drop(id)
    const [heir] = [...readyLearners()].sort(
      (a, b) => nodes().crowding(a.address, others) - nodes().crowding(b.address, others)
    )
    if (heir !== undefined) return yield* unseat(old, { heir })
    const isWeak = (one: MemberStatus) =>
      2 * Number(!one.isHealthy || isLeaving(one)) + Number(nodes().isExtra(one.address))
    const crowding = (one: MemberStatus) =>
      nodes().crowding(
        one.address,
        others.filter((other) => other !== one)
      )
    const [weakest] = others
      .filter((one) => one.id !== view.self.id)
      .sort((a, b) => isWeak(b) - isWeak(a) || crowding(b) - crowding(a))
    yield* weakest === undefined ? drop(id) : unseat(old, { demoted: weakest })
  })

  /**
   * True if the standby should now join to replace a running voter. Only one standby is admitted at a time, because two
   * learners would both be promoted.
   */
  const earnsSeat = (member: Member): boolean => {
    const hasHeir = view.members().some((one) => !one.isVoter && one.isHealthy && worseThan(one) !== undefined)
    if (hasHeir || worseThan(member) === undefined) return false
    const now = nowMs()
    if (applicant === undefined || now - applicant.lastMs > steadyMs)
      applicant = { id: member.id, firstMs: now, lastMs: now }
    if (applicant.id !== member.id) return false
    applicant.lastMs = now
    return now - applicant.firstMs >= steadyMs
  }

  /** True if the standby has a fault, and a faultless standby could take the seat instead. */
  const hasBetterRival = ({ address }: Member): boolean =>
    nodes().hasFault(address) &&
    nodes()
      .addresses()
      .some((other) => nodes().isSound(other) && !view.members().some((one) => one.address === other))

  const hasSeatFor = (member: Member, seats: number): boolean => {
    if (hasBetterRival(member)) return false
    const staying = view
      .members()
      .filter((one) => !isGone(one) && !emptiedSince.has(one.id) && one.address !== member.address)
    const isFree = staying.length < Math.max(seats, seating?.seats ?? 0)
    return isFree ? mayVote(member, staying) : earnsSeat(member)
  }

  /** The learners that could be promoted: healthy, caught up, and not being removed. */
  const readyLearners = (): ReadonlyArray<MemberStatus> => {
    const commit = router.region(regionId)?.commitIndex ?? 0
    const hasCaughtUp = (id: number) =>
      router
        .progress(regionId)
        .some(({ matchIndex, peerId, state }) => peerId === id && state === "replicate" && matchIndex > commit - lagMax)
    return view.members().filter((one) => !one.isVoter && one.isHealthy && !isLeaving(one) && hasCaughtUp(one.id))
  }

  const replace = Effect.gen(function* () {
    const gone = view.members().filter(isGone)
    const learner = gone.find(({ isVoter }) => !isVoter)
    if (learner !== undefined) return yield* drop(learner.id)
    const [old] = gone
    if (old === undefined) return
    const next = readyLearners().find((one) => mayVote(one, votersBut(old)))
    if (next === undefined) {
      // No replacement is ready. After a scale-in none will come, so shrink the group if the missing voter is an extra
      // node.
      const away = gone.find(({ address }) => nodes().isAway(address))
      const mayShrink = away !== undefined && voters().length > votersMin && !whyNotLeave(view.members(), away)
      return mayShrink ? yield* remove(away.id) : undefined
    }
    const seconds = Math.round(view.silentMs(old.id) / 1_000)
    yield* unseat(old, { heir: next })
    yield* Effect.logWarning(`scheduler ${old.name} has not answered for ${seconds} s: ${next.name} takes its seat`)
  })

  const prepareHeir = Effect.suspend(() => {
    const [heir] = readyLearners()
    return heir === undefined || voters().length > 1 ? Effect.void : changeRoles([heir])
  })

  const stepAside = Effect.gen(function* () {
    yield* prepareHeir
    const [heir] = voters()
      .filter((one) => one.id !== view.self.id && one.isHealthy && !isLeaving(one))
      .sort((a, b) => b.leaderPriority - a.leaderPriority)
    if (heir === undefined) return
    // Lower this leader's priority to the successor's, or the leadership would come back.
    const isPreferred = voters().some((one) => one.id === view.self.id && one.leaderPriority > heir.leaderPriority)
    if (isPreferred) yield* parts.setLeaderPriority(view.self.id, heir.leaderPriority)
    yield* parts.handOver(heir.id)
  })

  /** Removes the members whose nodes are being removed and have no replicas left. */
  const release = Effect.gen(function* () {
    const emptied = view.members().filter((one) => isLeaving(one) && nodes().isEmptied(one.address))
    emptiedSince = new Map(emptied.map(({ id }) => [id, emptiedSince.get(id) ?? nowMs()]))
    if (emptiedSince.has(view.self.id)) yield* stepAside
    const isCatchingUp =
      readyLearners().length === 0 && view.members().some((one) => !one.isVoter && one.isHealthy && !isLeaving(one))
    // With two voters, remove at once, because the failure of either voter would stop the group.
    const waitMs = ({ isVoter }: MemberStatus) =>
      isVoter && voters().length === 2 ? 0 : isVoter && isCatchingUp ? heirWaitMsMax : leaveAfterMs
    const old = emptied.find((one) => one.id !== view.self.id && nowMs() - emptiedSince.get(one.id)! >= waitMs(one))
    if (old !== undefined) yield* remove(old.id)
  })

  const relocate = Effect.gen(function* () {
    // Swap only if all seats have voters. Until then a learner is an additional member, not a replacement.
    if (seating === undefined || voters().length < seating.seats) return
    for (const next of readyLearners()) {
      const old = worseThan(next)
      if (old === undefined) continue
      if (old.id === view.self.id) return yield* stepAside
      const why = nodes().isExtra(old.address) ? "is an extra node" : "shares its place with another scheduler"
      yield* unseat(old, { heir: next })
      return yield* Effect.logInfo(`${next.name} takes the seat of ${old.name}, which ${why}`)
    }
  })

  const promote = Effect.gen(function* () {
    const before = voters().length
    const wanted = before % 2 === 0 ? 1 : 2
    const ready = readyLearners()
    if (ready.length < wanted || before + wanted > votersMax) return
    // Do not grow the group while voters are leaving, because the learners are needed to replace them.
    if (voters().some(({ id }) => emptiedSince.has(id))) return
    yield* changeRoles(ready.slice(0, wanted))
    yield* Effect.logInfo(`the group of schedulers has ${counted(before + wanted, "voter")}`)
  })

  return { hasSeatFor, remove, prepareHeir, tend: Effect.all([replace, release, relocate, promote], { discard: true }) }
}
