/**
 * Changes of the members, on the leader and one at a time. A member joins as a learner. Learners that have caught up become
 * voters so that the number of voters is odd: two voters stop when either dies (docs/decisions/0010-voters-grow-by-two.md).
 */
import type { AdminRequest, RouterService } from "@reefkv/core"
import { type SchedulerError, schedulerError } from "@reefkv/scheduler"
import { eraftpb, metapb, raft_cmdpb } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { type GroupLinks, helloTimeoutMs, type Member, seatText } from "./GroupLinks.ts"
import type { GroupView } from "./GroupView.ts"
import type { Write } from "./Leadership.ts"
import { encodeRecord, peerOf, type Roster, regionId, rosterKey } from "./records.ts"
import { errorText, headerIn } from "./replica.ts"

const votersMax = 5
const membersMax = 7
/** Of the roster. A member that was removed earlier is not told so, and waits without a leader. */
const removedMax = 64
/** A learner has caught up if it lacks fewer entries. */
const lagMax = 64

const { AddLearnerNode, AddNode, RemoveNode } = eraftpb.ConfChangeType
const { Learner, Voter } = metapb.PeerRole

export interface Membership {
  /** Replaces a member with the same name and address: its directory was wiped. */
  add(member: Member): Effect.Effect<void, SchedulerError>
  remove(id: number): Effect.Effect<void, SchedulerError>
  /** One step towards an odd number of voters, and a roster that agrees with the region. */
  readonly tend: Effect.Effect<void, SchedulerError>
}

export const makeMembership = (parts: {
  readonly router: RouterService
  readonly view: GroupView
  readonly links: GroupLinks
  readonly write: Write
  /** As the term has loaded it. */
  readonly roster: Roster
}): Membership => {
  const { links, router, view, write } = parts
  let { roster } = parts
  const oneAtATime = Semaphore.makeUnsafe(1)
  const peers = () => router.region(regionId)?.region.peers ?? []
  const isPeer = ({ id }: Member) => peers().some((peer) => peer.id === id)
  const refuse = (message: string) => schedulerError("refused", message)

  const admin = (command: AdminRequest["command"]) =>
    Effect.flatMap(
      Effect.suspend(() => router.adminEffect({ header: headerIn(router, 0), command })),
      (done) =>
        done._tag === "AdminDone"
          ? Effect.void
          : Effect.fail(schedulerError("unavailable", `the members cannot be changed now: ${errorText(done)}`))
    )
  const change = (changeType: eraftpb.ConfChangeType, changed: ReadonlyArray<metapb.Peer>) =>
    admin({
      type: "changePeers",
      changes: changed.map((peer) => raft_cmdpb.ChangePeerRequest.create({ changeType, peer }))
    })
  const save = (next: Roster) =>
    Effect.map(write([{ type: "put", cf: "default", key: rosterKey, value: encodeRecord(next) }]), () => {
      roster = next
      view.onRoster(next)
    })

  /** Finishes a change, also one that an earlier leader began. */
  const settle = Effect.gen(function* () {
    if (peers().some(({ role }) => role !== Voter && role !== Learner)) yield* admin({ type: "leaveJoint" })
    const gone = roster.members.filter((member) => !isPeer(member))
    const joined = roster.joining.filter(isPeer)
    if (gone.length + joined.length === 0) return
    yield* save({
      members: [...roster.members.filter(isPeer), ...joined],
      // Its conf change may still be committed.
      joining: roster.joining.filter((member) => !isPeer(member)),
      removed: [...roster.removed, ...gone].slice(-removedMax)
    })
  })

  const remove = Effect.fnUntraced(function* (id: number) {
    const peer = peers().find((one) => one.id === id)
    if (peer === undefined) return yield* schedulerError("notFound", `no member has the id ${id}`)
    yield* change(RemoveNode, [peer])
    yield* settle
    yield* Effect.logInfo(`scheduler ${view.member(id)?.name ?? id} is removed from the group`)
  })

  const add = Effect.fnUntraced(function* (member: Member) {
    if (isPeer(member)) return
    if (roster.removed.some(({ id }) => id === member.id)) return yield* refuse("it was removed from the group")
    const rivals = roster.members.filter(({ address, name }) => name === member.name || address === member.address)
    const other = rivals.find((rival) => seatText(rival) !== seatText(member))
    if (other !== undefined) {
      return yield* refuse(`the member ${seatText(other)} has its name or its address: remove that one first`)
    }
    if (roster.members.length - rivals.length >= membersMax) {
      return yield* refuse(`the group has ${membersMax} members already: remove one first`)
    }
    const { receiver } = yield* Effect.mapError(
      links.hello(member.address, { clusterId: 0n, sender: view.self }, helloTimeoutMs),
      ({ message }) => schedulerError("unavailable", `the leader cannot reach ${member.address}: ${message}`)
    )
    if (receiver?.id !== member.id) return yield* refuse(`another scheduler answers at ${member.address}`)
    view.onHeard(member)
    for (const { id } of rivals) yield* remove(id)
    const joining = [...roster.joining.filter(({ id }) => id !== member.id), member].slice(-membersMax)
    yield* save({ ...roster, joining })
    yield* change(AddLearnerNode, [peerOf(member.id, Learner)])
    yield* settle
    yield* Effect.logInfo(`scheduler ${member.name} has joined the group`)
  })

  const promote = Effect.gen(function* () {
    const members = view.members()
    const voters = members.filter(({ isVoter }) => isVoter).length
    const wanted = voters % 2 === 0 ? 1 : 2
    const commit = router.region(regionId)?.commitIndex ?? 0
    const hasCaughtUp = (id: number) =>
      router
        .progress(regionId)
        .some(({ matchIndex, peerId, state }) => peerId === id && state === "replicate" && matchIndex > commit - lagMax)
    const ready = members.filter(({ id, isHealthy, isVoter }) => !isVoter && isHealthy && hasCaughtUp(id))
    if (ready.length < wanted || voters + wanted > votersMax) return
    yield* change(
      AddNode,
      ready.slice(0, wanted).map(({ id }) => peerOf(id))
    )
    yield* settle
    yield* Effect.logInfo(`the group of schedulers has ${voters + wanted} voters`)
  })

  const settled = (effect: Effect.Effect<void, SchedulerError>) => oneAtATime.withPermit(Effect.andThen(settle, effect))
  return { add: (member) => settled(add(member)), remove: (id) => settled(remove(id)), tend: settled(promote) }
}
