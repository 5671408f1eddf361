/**
 * Changes of the members, on the leader and one at a time. A member joins as a learner. Learners that have caught up become
 * voters so that the number of voters is odd: two voters stop when either dies (docs/decisions/0010-voters-grow-by-two.md).
 *
 * Among nodes a member is replaced if it is gone, if its stores are removed (removeNode.ts), or if a standby has a better place
 * (zones.ts). Each step follows from the region's peers and the stores, so a new leader goes on with it:
 *
 *   a standby joins as a learner ─▶ it catches up ─▶ it and the old voter swap roles in one joint change ─▶ that one is removed
 *
 * If a voter is removed and no learner can take its vote, a second voter becomes a learner in the same change.
 */
import type { AdminRequest, RouterService } from "@reefkv/core"
import { type SchedulerError, schedulerError } from "@reefkv/scheduler"
import { type ClusterId, eraftpb, metapb, raft_cmdpb } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { type GroupLinks, helloIntervalMs, helloTimeoutMs, type Member, type Seating, seatText } from "./GroupLinks.ts"
import type { GroupView, MemberStatus } from "./GroupView.ts"
import type { Write } from "./Leadership.ts"
import { rosterAfterMoves } from "./moves.ts"
import type { Nodes } from "./Nodes.ts"
import { encodeRecord, peerOf, type Roster, regionId, rosterKey } from "./records.ts"
import { whyNotLeave } from "./removeNode.ts"
import { errorText, headerIn } from "./replica.ts"
import { worsePlaced } from "./zones.ts"

const votersMax = 5
const membersMax = 7
/** Of the roster. A member that was removed earlier is not told so, and waits without a leader. */
const removedMax = 64
/** A learner has caught up if it lacks fewer entries. */
const lagMax = 64
/**
 * A node without stores keeps its seat for this long. Meanwhile a standby joins, and a wiped node registers the store that follows
 * its tombstone.
 */
const leaveAfterMs = 4 * helloIntervalMs
/** It waits longer for a learner that is catching up. */
const heirWaitMsMax = 10_000
/** A standby must ask for a seat for this long, without a pause as long, before it gets that of a voter that runs. */
const steadyMs = 4 * helloIntervalMs

const { AddLearnerNode, AddNode, RemoveNode } = eraftpb.ConfChangeType
const { Learner, Voter } = metapb.PeerRole

export interface Membership {
  /**
   * Replaces a member with the same name and address: its directory was wiped. With `seats` above 0 it returns false, and adds
   * no member, if that many stay and none has a worse place, or if the member's node is being removed.
   */
  add(member: Member, seats: number): Effect.Effect<boolean, SchedulerError>
  remove(id: number): Effect.Effect<void, SchedulerError>
  /** Before the leader is removed. If it is the only voter, a learner becomes the second one: Raft has no other way to move a vote. */
  readonly prepareHeir: Effect.Effect<void, SchedulerError>
  /** Adds the scheduler or the standby that waits at the address. */
  invite(address: string): Effect.Effect<void, SchedulerError>
  setLeaderPriority(id: number, priority: number): Effect.Effect<void, SchedulerError>
  /** One step towards an odd number of voters, none of them gone or badly placed, and a roster that agrees with the region. */
  readonly tend: Effect.Effect<void, SchedulerError>
}

export const makeMembership = (parts: {
  readonly clusterId: ClusterId
  readonly router: RouterService
  readonly view: GroupView
  readonly links: GroupLinks
  readonly write: Write
  /** As the term has loaded it. */
  readonly roster: Roster
  readonly seating: Seating | undefined
  readonly nodes: Effect.Effect<Nodes>
  readonly nowMs: () => number
  /** Transfers the leadership, which ends the term. */
  readonly handOver: (id: number) => Effect.Effect<void>
}): Membership => {
  const { links, nowMs, router, seating, view, write } = parts
  let { roster } = parts
  const oneAtATime = Semaphore.makeUnsafe(1)
  const peers = () => router.region(regionId)?.region.peers ?? []
  const isPeer = ({ id }: Member) => peers().some((peer) => peer.id === id)
  const refuse = (message: string) => schedulerError("refused", message)
  const replaceAfterMs = seating?.replaceAfterMs || Number.POSITIVE_INFINITY
  const isGone = ({ id, isHealthy }: MemberStatus) => !isHealthy && view.silentMs(id) >= replaceAfterMs
  const voters = () => view.members().filter(({ isVoter }) => isVoter)
  /** As the change that runs has read them at its start. */
  let nodes: Nodes
  /** A separate scheduler may have the address that a removed node had. A node is named after its address. */
  const isLeaving = ({ address, name }: Member) =>
    (seating !== undefined || name === address) && nodes.isLeaving(address)
  const worseThan = ({ address }: Member) => worsePlaced(nodes, view.members(), view.self.id, address)
  /** Since when each member's node has had no replicas, by its id. */
  let emptiedSince = new Map<number, number>()
  /** The standby with a better place that has asked for a seat first, and goes on asking. */
  let applicant: { readonly id: number; readonly firstMs: number; lastMs: number } | undefined

  const admin = (command: AdminRequest["command"]) =>
    Effect.flatMap(
      Effect.suspend(() => router.adminEffect({ header: headerIn(router, 0), command })),
      (done) =>
        done._tag === "AdminDone"
          ? Effect.void
          : Effect.fail(schedulerError("unavailable", `the members cannot be changed now: ${errorText(done)}`))
    )
  const changeTo = (changeType: eraftpb.ConfChangeType, peer: metapb.Peer) =>
    raft_cmdpb.ChangePeerRequest.create({ changeType, peer })
  const change = (...changes: ReadonlyArray<raft_cmdpb.ChangePeerRequest>) => admin({ type: "changePeers", changes })
  const promotion = ({ id }: Member) => changeTo(AddNode, peerOf(id))
  const demotion = ({ id }: Member) => changeTo(AddLearnerNode, peerOf(id, Learner))
  const save = (next: Roster) =>
    Effect.map(write([{ type: "put", cf: "default", key: rosterKey, value: encodeRecord(next) }]), () => {
      roster = next
      view.onRoster(next)
    })

  /** Finishes a change, also one that an earlier leader began. */
  const settle = Effect.gen(function* () {
    if (peers().some(({ role }) => role !== Voter && role !== Learner)) yield* admin({ type: "leaveJoint" })
    const current = rosterAfterMoves(roster, view)
    if (current !== roster) yield* save(current)
    const gone = roster.members.filter((member) => !isPeer(member))
    const joined = roster.joining.filter(isPeer)
    if (gone.length + joined.length === 0) return
    yield* save({
      ...roster,
      members: [...roster.members.filter(isPeer), ...joined],
      // Its conf change may still be committed.
      joining: roster.joining.filter((member) => !isPeer(member)),
      removed: [...roster.removed, ...gone].slice(-removedMax)
    })
  })

  const drop = Effect.fnUntraced(function* (id: number) {
    const peer = peers().find((one) => one.id === id)
    if (peer === undefined) return yield* schedulerError("notFound", `no member has the id ${id}`)
    yield* change(changeTo(RemoveNode, peer))
    yield* settle
    yield* Effect.logInfo(`scheduler ${view.member(id)?.name ?? id} is removed from the group`)
  })

  /** One joint change takes the vote of `old`, and changes the role of a second member, so the number of voters stays odd. */
  const unseat = Effect.fnUntraced(function* (old: Member, second: raft_cmdpb.ChangePeerRequest) {
    yield* change(second, demotion(old))
    yield* settle
    yield* drop(old.id)
  })

  const remove = Effect.fnUntraced(function* (id: number) {
    const old = voters().find((one) => one.id === id)
    if (old === undefined) return yield* drop(id)
    const refusal = whyNotLeave(view.members(), old)
    if (refusal !== undefined) return yield* refuse(refusal)
    const others = voters().filter((one) => one.id !== id)
    if (others.length % 2 === 1) return yield* drop(id)
    const [heir] = [...readyLearners()].sort(
      (a, b) => nodes.crowding(a.address, others) - nodes.crowding(b.address, others)
    )
    if (heir !== undefined) return yield* unseat(old, promotion(heir))
    const isWeak = (one: MemberStatus) => Number(!one.isHealthy || isLeaving(one))
    const crowding = (one: MemberStatus) =>
      nodes.crowding(
        one.address,
        others.filter((other) => other !== one)
      )
    const [weakest] = others
      .filter((one) => one.id !== view.self.id)
      .sort((a, b) => isWeak(b) - isWeak(a) || crowding(b) - crowding(a))
    yield* weakest === undefined ? drop(id) : unseat(old, demotion(weakest))
  })

  /** One standby at a time: two learners would both become voters. */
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

  const add = Effect.fnUntraced(function* (member: Member, seats: number) {
    if (isPeer(member)) return true
    // The member reads that in the answer to its next greeting.
    if (roster.removed.some(({ id }) => id === member.id)) {
      return yield* schedulerError("unavailable", "it was removed from the group")
    }
    const rivals = roster.members.filter(({ address, name }) => name === member.name || address === member.address)
    const other = rivals.find((rival) => seatText(rival) !== seatText(member))
    if (other !== undefined) {
      return yield* refuse(`the member ${seatText(other)} has its name or its address: remove that one first`)
    }
    if (seats > 0 && nodes.isLeaving(member.address)) return false
    const staying = view
      .members()
      .filter((one) => !isGone(one) && !emptiedSince.has(one.id) && one.address !== member.address)
    const isFull = () => staying.length >= Math.max(seats, seating?.seats ?? 0) && !earnsSeat(member)
    if (seats > 0 && rivals.length === 0 && (roster.members.length >= membersMax || isFull())) return false
    if (roster.members.length - rivals.length >= membersMax) {
      return yield* refuse(`the group has ${membersMax} members already: remove one first`)
    }
    const { receiver } = yield* Effect.mapError(
      links.hello(member.address, { clusterId: 0n, sender: view.self }, helloTimeoutMs),
      ({ message }) => schedulerError("unavailable", `the leader cannot reach ${member.address}: ${message}`)
    )
    if (receiver?.id !== member.id) return yield* refuse(`another scheduler answers at ${member.address}`)
    view.onHeard(member)
    for (const { id } of rivals) yield* drop(id)
    const joining = [...roster.joining.filter(({ id }) => id !== member.id), member].slice(-membersMax)
    yield* save({ ...roster, joining })
    yield* change(changeTo(AddLearnerNode, peerOf(member.id, Learner)))
    yield* settle
    yield* Effect.logInfo(`scheduler ${member.name} has joined the group`)
    return true
  })

  const invite = Effect.fnUntraced(function* (address: string) {
    const { clusterId, hasRecords, receiver } = yield* Effect.mapError(
      links.hello(address, { clusterId: 0n, sender: view.self }, helloTimeoutMs),
      ({ message }) => refuse(`start the scheduler at ${address} first, with an empty directory: ${message}`)
    )
    if (receiver?.address !== address || hasRecords || (clusterId !== 0n && clusterId !== parts.clusterId)) {
      return yield* refuse(`the scheduler at ${address} has another address, or the data of a cluster`)
    }
    yield* add(receiver, 0)
  })

  const setLeaderPriority = (id: number, priority: number) =>
    Effect.suspend(() => {
      const priorities = view.members().map((one) => [one.name, one.id === id ? priority : one.leaderPriority] as const)
      return save({ ...rosterAfterMoves(roster, view), leaderPriorities: priorities })
    })

  /** The learners that could vote. */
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
    const [next] = readyLearners()
    if (old === undefined || next === undefined) return
    const seconds = Math.round(view.silentMs(old.id) / 1_000)
    yield* unseat(old, promotion(next))
    yield* Effect.logWarning(`scheduler ${old.name} has not answered for ${seconds} s: ${next.name} takes its seat`)
  })

  const prepareHeir = Effect.suspend(() => {
    const [heir] = readyLearners()
    return heir === undefined || voters().length > 1 ? Effect.void : change(promotion(heir))
  })

  const stepAside = Effect.gen(function* () {
    yield* prepareHeir
    const [heir] = voters()
      .filter((one) => one.isHealthy && !isLeaving(one))
      .sort((a, b) => b.leaderPriority - a.leaderPriority)
    if (heir === undefined) return
    // A higher priority would bring the leadership back.
    const isPreferred = voters().some((one) => one.id === view.self.id && one.leaderPriority > heir.leaderPriority)
    if (isPreferred) yield* setLeaderPriority(view.self.id, heir.leaderPriority)
    yield* parts.handOver(heir.id)
  })

  /** Takes the seats of nodes whose stores are removed. */
  const release = Effect.gen(function* () {
    const emptied = view.members().filter((one) => isLeaving(one) && nodes.isEmptied(one.address))
    emptiedSince = new Map(emptied.map(({ id }) => [id, emptiedSince.get(id) ?? nowMs()]))
    if (emptiedSince.has(view.self.id)) yield* stepAside
    const isCatchingUp =
      readyLearners().length === 0 && view.members().some((one) => !one.isVoter && one.isHealthy && !isLeaving(one))
    // A group of two voters stops with either, so it does not wait.
    const waitMs = ({ isVoter }: MemberStatus) =>
      isVoter && voters().length === 2 ? 0 : isVoter && isCatchingUp ? heirWaitMsMax : leaveAfterMs
    const old = emptied.find((one) => one.id !== view.self.id && nowMs() - emptiedSince.get(one.id)! >= waitMs(one))
    if (old !== undefined) yield* remove(old.id)
  })

  const relocate = Effect.gen(function* () {
    // Otherwise the learner is a further member.
    if (seating === undefined || voters().length < seating.seats) return
    for (const next of readyLearners()) {
      const old = worseThan(next)
      if (old === undefined) continue
      yield* unseat(old, promotion(next))
      return yield* Effect.logInfo(
        `${next.name} takes the seat of ${old.name}, which shares its place with another scheduler`
      )
    }
  })

  const promote = Effect.gen(function* () {
    const before = voters().length
    const wanted = before % 2 === 0 ? 1 : 2
    const ready = readyLearners()
    if (ready.length < wanted || before + wanted > votersMax) return
    // The learners are there to take the votes of nodes that leave.
    if (voters().some(({ id }) => emptiedSince.has(id))) return
    yield* change(...ready.slice(0, wanted).map(promotion))
    yield* settle
    yield* Effect.logInfo(`the group of schedulers has ${before + wanted} voters`)
  })

  const readNodes = Effect.map(parts.nodes, (now) => {
    nodes = now
  })
  const settled = <A>(effect: Effect.Effect<A, SchedulerError>) =>
    oneAtATime.withPermit(settle.pipe(Effect.andThen(readNodes), Effect.andThen(effect)))
  return {
    add: (member, seats) => settled(add(member, seats)),
    remove: (id) => settled(remove(id)),
    prepareHeir: settled(prepareHeir),
    invite: (address) => settled(invite(address)),
    setLeaderPriority: (id, priority) => settled(setLeaderPriority(id, priority)),
    tend: settled(Effect.all([replace, release, relocate, promote], { discard: true }))
  }
}
