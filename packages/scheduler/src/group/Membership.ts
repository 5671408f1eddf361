/**
 * Changes the group's membership, on the leader and one change at a time. Each change keeps the roster (the stored list
 * of names and addresses) consistent with the region's peers. A member joins as a learner; votes.ts decides which
 * members vote.
 */
import type { AdminRequest, RouterService } from "@reefkv/core"
import { eraftpb, metapb, raft_cmdpb } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import { helloTimeoutMs, type Member, seatText } from "./GroupLinks.ts"
import type { Write } from "./Leadership.ts"
import type { LocalMember } from "./LocalMember.ts"
import { rosterAfterMoves } from "./moves.ts"
import type { Nodes } from "./Nodes.ts"
import { encodeRecord, peerOf, type Roster, regionId, rosterKey } from "./records.ts"
import { errorText, headerIn } from "./replica.ts"
import { makeVotes } from "./votes.ts"

export const tendIntervalMs = 200
const membersMax = 7
/**
 * How many removed members the roster remembers. A forgotten member is not told of its removal, and keeps waiting for a
 * leader.
 */
const removedMax = 64

const { AddLearnerNode, AddNode, RemoveNode } = eraftpb.ConfChangeType
const { Learner, Voter } = metapb.PeerRole

export interface Membership {
  /**
   * Adds a member. An existing member with the same name and address, whose directory must have been wiped, is
   * replaced. For a node, `seats` is the wanted size of the group; otherwise it is 0. Returns false if the group is
   * full and no voter has a worse location than the node, or if the node is being removed.
   */
  add(member: Member, seats: number): Effect.Effect<boolean, SchedulerError>
  remove(id: number): Effect.Effect<void, SchedulerError>
  /** Promotes a learner if the leader is the only voter. Raft can transfer the leadership only to another voter. */
  readonly prepareHeir: Effect.Effect<void, SchedulerError>
  /** Adds the scheduler or standby that is waiting at the address as a member. */
  invite(address: string): Effect.Effect<void, SchedulerError>
  setLeaderPriority(id: number, priority: number): Effect.Effect<void, SchedulerError>
  /**
   * Performs one step of maintenance. The goals are an odd number of voters, no voter that is gone or badly placed, and
   * a roster that matches the region's peers.
   */
  readonly tend: Effect.Effect<void, SchedulerError>
}

export interface TermInputs {
  readonly router: RouterService
  readonly write: Write
  /** The roster at the start of the term. */
  readonly roster: Roster
  readonly nodes: Effect.Effect<Nodes>
  /** Transfers the leadership, which ends the term. */
  readonly handOver: (id: number) => Effect.Effect<void>
}

export const makeMembership = (local: LocalMember, parts: TermInputs): Membership => {
  const { links, view } = local
  const { router, write } = parts
  let { roster } = parts
  const oneAtATime = Semaphore.makeUnsafe(1)
  const peers = () => router.region(regionId)?.region.peers ?? []
  const isPeer = ({ id }: Member) => peers().some((peer) => peer.id === id)
  const refuse = (message: string) => schedulerError("refused", message)
  /** The cluster's nodes, read once at the start of each change. */
  let nodes: Nodes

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
  const save = (next: Roster) =>
    Effect.map(write([{ type: "put", cf: "default", key: rosterKey, value: encodeRecord(next) }]), () => {
      roster = next
      view.onRoster(next)
    })

  /**
   * Completes an unfinished change, even one that an earlier leader began: leaves the joint configuration, and updates
   * the roster.
   */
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
      // Keep the joining members that are not peers yet, because their conf change may still be committed.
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

  const add = Effect.fnUntraced(function* (member: Member, seats: number) {
    if (isPeer(member)) return true
    // The member learns of its removal from the response to its next Hello request.
    if (roster.removed.some(({ id }) => id === member.id)) {
      return yield* schedulerError("unavailable", "it was removed from the group")
    }
    const rivals = roster.members.filter(({ address, name }) => name === member.name || address === member.address)
    const other = rivals.find((rival) => seatText(rival) !== seatText(member))
    if (other !== undefined) {
      return yield* refuse(`the member ${seatText(other)} has the same name or address: remove that member first`)
    }
    if (seats > 0 && nodes.isLeaving(member.address)) return false
    if (seats > 0 && rivals.length === 0 && (roster.members.length >= membersMax || !votes.hasSeatFor(member, seats)))
      return false
    if (roster.members.length - rivals.length >= membersMax) {
      return yield* refuse(`the group already has ${membersMax} members: remove one first`)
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
    if (receiver?.address !== address || hasRecords || (clusterId !== 0n && clusterId !== local.clusterId())) {
      return yield* refuse(`the scheduler at ${address} has another address, or the data of a cluster`)
    }
    yield* add(receiver, 0)
  })

  const setLeaderPriority = (id: number, priority: number) =>
    Effect.suspend(() => {
      const priorities = view.members().map((one) => [one.name, one.id === id ? priority : one.leaderPriority] as const)
      return save({ ...rosterAfterMoves(roster, view), leaderPriorities: priorities })
    })

  const changeRoles = (promoted: ReadonlyArray<Member>, demoted: ReadonlyArray<Member> = []) =>
    change(
      ...promoted.map(({ id }) => changeTo(AddNode, peerOf(id))),
      ...demoted.map(({ id }) => changeTo(AddLearnerNode, peerOf(id, Learner)))
    ).pipe(Effect.andThen(settle))
  const votes = makeVotes(local, { ...parts, nodes: () => nodes, changeRoles, drop, setLeaderPriority })

  const readNodes = Effect.map(parts.nodes, (now) => {
    nodes = now
  })
  const settled = <A>(effect: Effect.Effect<A, SchedulerError>) =>
    oneAtATime.withPermit(settle.pipe(Effect.andThen(readNodes), Effect.andThen(effect)))
  return {
    add: (member, seats) => settled(add(member, seats)),
    remove: (id) => settled(votes.remove(id)),
    prepareHeir: settled(votes.prepareHeir),
    invite: (address) => settled(invite(address)),
    setLeaderPriority: (id, priority) => settled(setLeaderPriority(id, priority)),
    tend: settled(votes.tend)
  }
}
