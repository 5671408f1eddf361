/**
 * Lets a member's directory start at a new address, which is called a move. A member is identified by its id. It counts
 * its moves, and announces that count with its address in each Hello request. Every member accepts the address with the
 * higher count, so a move needs no leader, and all members can move at once.
 *
 * A moving member first contacts its old address and all members that it knows:
 * - If the same member runs elsewhere, or has continued without this directory, the start is refused.
 * - If a member answers that cannot be reached through the configured peers, the moving member waits.
 * - If a majority answers, the member saves the move, starts its replica and announces its address.
 *
 * The member neither votes nor announces its address before a majority has answered. Otherwise a copy of the directory
 * that starts while it is cut off would displace the running member, although it lacks that member's newer votes and
 * entries.
 */
import { RaftLog } from "@reefkv/engine"
import type { ClusterId, grouppb } from "@reefkv/wire"
import { Clock, Context, Effect } from "effect"
import { addressesText, askPeers, silenceText, whyMemberIsTooOld } from "./askPeers.ts"
import {
  GroupError,
  type GroupLinks,
  helloIntervalMs,
  helloTimeoutMs,
  isNewer,
  type Member,
  plainMember,
  removedError,
  type Seat
} from "./GroupLinks.ts"
import { type GroupView, silenceMs } from "./GroupView.ts"
import type { LocalMember } from "./LocalMember.ts"
import type { Answer, Round } from "./Round.ts"
import { countVoters, isSavedAsLearner, type Roster, regionId } from "./records.ts"

const roundPauseMs = 100
/** If other members still report hearing from a member after this long, it was running when the check began. */
const stillHeardMs = silenceMs + helloTimeoutMs

const olderCopyText =
  "so this is an older copy. Start the member with its newest directory. If that is lost, or for one more member, start with an empty directory"

/** Refuses a directory whose member has since moved to another address. `own` is the member as saved in the directory. */
export const whyOutdated = (own: Member, { members }: grouppb.HelloResponse): GroupError | undefined => {
  const newer = members.find((one) => one.id === own.id && isNewer(one, own))
  return (
    newer &&
    new GroupError({
      message: `the member that had this data directory at ${own.address} has moved to ${newer.address}, ${olderCopyText}`,
      needsEmptyDirectory: true
    })
  )
}

const copyError = (address: string) =>
  new GroupError({
    message: `the member is running at ${address}, so this data directory is a copy of that member's. To move the member, stop it before you copy its directory. For one more member, start with an empty directory`
  })

/** A start with the directory of an existing member. */
interface Restart {
  readonly clusterId: ClusterId
  /** The member as saved in the directory. */
  readonly own: Member
  readonly seat: Seat
  /** Where the other members may be. */
  readonly peers: () => ReadonlyArray<Seat>
  readonly links: GroupLinks
}

/** Fails if the directory is a copy. Returns the last round, with the answers of its own cluster only. */
export const refuseCopy = Effect.fnUntraced(function* (restart: Restart): Effect.fn.Return<Round, GroupError> {
  const { clusterId, links, own, peers, seat } = restart
  const hasMoved = own.address !== seat.address
  const isOwn = (answer: Answer) => answer.clusterId === clusterId
  const startedNanos = yield* Clock.monotonicTimeNanos
  for (;;) {
    const waitedMs = Number((yield* Clock.monotonicTimeNanos) - startedNanos) / 1e6
    const addresses = new Set([own, ...peers()].map(({ address }) => address))
    addresses.delete(seat.address)
    // The request has no sender, so that the other members do not mistake this process for the member.
    const request = { clusterId: 0n, sender: undefined }
    const round = yield* askPeers(links, addresses, request, (answer) => !hasMoved && isOwn(answer))
    const answers = round.answers.filter(isOwn)
    const running = answers.find(({ receiver }) => receiver?.id === own.id)
    if (running !== undefined) return yield* copyError(running.receiver?.address ?? running.address)
    const [outdated] = answers.flatMap((answer) => whyOutdated(own, answer) ?? [])
    if (outdated !== undefined) return yield* outdated
    // After a move, also check that no other member still hears from the old address, which this machine may be unable
    // to reach.
    if (!hasMoved || !answers.some(({ heardIds }) => heardIds.includes(own.id))) return { ...round, answers }
    if (waitedMs > stillHeardMs) return yield* copyError(own.address)
    yield* Effect.sleep(roundPauseMs)
  }
})

const peersAdvice = "If they have new addresses, give these in the list of peers"

/**
 * Finds a running member that cannot be reached through the configured `peers`, which suggests that this directory is a
 * clone. A directory that is cloned into another environment still has the addresses of the original's cluster, so only
 * the settings distinguish a move from a clone. The answers of members that are themselves waiting to move are ignored,
 * because they may be clones too.
 */
const findUnlisted = (peers: ReadonlyArray<Seat>, answers: ReadonlyArray<Answer>): Answer | undefined => {
  const isListed = ({ address }: Pick<Seat, "address">) => peers.some((peer) => peer.address === address)
  const settled = answers.filter(({ members, receiver }) => receiver !== undefined && members.length > 0)
  const named = settled.filter((answer) => isListed(answer) || answer.members.some(isListed))
  const vouched = new Set(named.flatMap((answer) => [answer, ...answer.members]).map(({ address }) => address))
  return settled.find(({ address }) => !vouched.has(address))
}

/**
 * Refuses a directory whose log lacks entries that the member has acknowledged. Raft would notice that only after the
 * move, by which time the move has locked out the member's newest directory.
 */
const refuseOlderLog = Effect.fnUntraced(function* (member: LocalMember, own: Member, { answers }: Round) {
  const lastIndex = yield* Effect.try({
    try: () => Context.get(member.engines, RaftLog).group(regionId)?.lastIndex ?? 0,
    catch: (cause) => new GroupError({ message: `the scheduler's log cannot be read: ${String(cause)}`, cause })
  })
  const later = answers
    .flatMap(({ acknowledged }) => acknowledged)
    .find(({ index, id }) => id === own.id && index > lastIndex)
  if (later === undefined) return
  return yield* new GroupError({
    message: `the member at ${own.address} has acknowledged entry ${later.index}, but the log of this data directory ends at ${lastIndex}, ${olderCopyText}`,
    needsEmptyDirectory: true
  })
})

/** Waits until a majority has confirmed the move, so that it may be saved. `own` is the member with its old address. */
const awaitMajority = Effect.fnUntraced(function* (member: LocalMember, own: Member) {
  const { engine, onWait, options, view } = member
  const { initialMembers, links, seat } = options
  const peers = () => [...initialMembers, ...view.everyKnown()]
  const voters = countVoters(engine) || view.members().length
  // A learner beside a single voter is no majority by itself. It may be a copy of a member that has since got a vote.
  const needed = Math.max(Math.floor(voters / 2) + 1, isSavedAsLearner(engine, own.id) ? 2 : 1)
  for (;;) {
    const round = yield* refuseCopy({ clusterId: member.clusterId(), own, seat, peers, links })
    const tooOld = whyMemberIsTooOld(round.answers, member.clusterId())
    if (tooOld !== undefined) return yield* new GroupError({ message: tooOld })
    const unlisted = findUnlisted(initialMembers, round.answers)
    if (unlisted !== undefined) {
      yield* onWait(
        `its data directory belongs to ${own.address}, whose cluster is running, but is not in the list of peers. To move the member, add ${addressesText(unlisted.members.filter(({ id }) => id !== own.id))} to that list. For a second cluster with this data, restore a backup`
      )
      yield* Effect.sleep(helloIntervalMs)
      continue
    }
    if (round.answers.some(({ removed }) => removed.some(({ id }) => id === own.id))) return yield* removedError(own)
    yield* refuseOlderLog(member, own, round)
    for (const { members } of round.answers) view.learn(members)
    const idOf = ({ moving, receiver }: Answer) => (receiver ?? moving)?.id
    const ofMembers = round.answers.filter((answer) => answer.members.some(({ id }) => id === idOf(answer)))
    const present = new Set([own.id, ...ofMembers.map(idOf)]).size
    const hasMajority = present >= needed || ofMembers.some(({ leaderAddress }) => leaderAddress !== "")
    if (hasMajority || member.isKeptAlone) return
    const silence = round.silent.length === 0 ? "" : `; no answer from ${silenceText(round)}`
    yield* onWait(
      `it moves from ${own.address} to ${seat.address}, which needs ${voters === 1 ? "an answer of another scheduler" : `a majority of the ${voters} schedulers`}, and has found ${present - 1} of the others${silence}. Start them. ${peersAdvice}`
    )
    yield* Effect.sleep(roundPauseMs)
  }
})

export const move = Effect.fnUntraced(function* (member: LocalMember, own: Member) {
  const { self } = member
  yield* awaitMajority(member, own)
  yield* member.save({ self })
  yield* member.onWait(undefined)
  yield* Effect.logInfo(`scheduler ${self.name} has moved from ${own.address} to ${self.address}`)
})

/** Returns a message if there is no leader and no majority of the voters answers, otherwise undefined. */
export const whyNoMajority = (view: GroupView): string | undefined => {
  const voters = view.voters()
  const silent = voters.filter(({ isHealthy }) => !isHealthy)
  if (view.leader() !== undefined || silent.length === 0 || silent.length * 2 < voters.length) return undefined
  return `a majority of the ${voters.length} schedulers must run; no answer from ${addressesText(silent)}. Start them. ${peersAdvice}`
}

/**
 * Returns the roster with the members' newest names and addresses, or the same object if nothing has changed. The
 * leader priority of a renamed member is kept under its new name.
 */
export const rosterAfterMoves = (roster: Roster, view: GroupView): Roster => {
  const all = view.members()
  const members = roster.members.map((old) => plainMember(all.find(({ id }) => id === old.id) ?? old))
  if (JSON.stringify(members) === JSON.stringify(roster.members.map(plainMember))) return roster
  const leaderPriorities = roster.leaderPriorities?.flatMap(([name, priority]) => {
    const member = members[roster.members.findIndex((old) => old.name === name)]
    return member === undefined ? [] : [[member.name, priority] as const]
  })
  return { ...roster, members, ...(leaderPriorities && { leaderPriorities }) }
}

/**
 * Saves the moves that this member has learnt in its own directory. The replicated roster is not enough, because it is
 * only updated while the group has a leader.
 */
export const saveMoves = ({ identity, save, view }: LocalMember): Effect.Effect<void> =>
  Effect.suspend(() => {
    const group = identity()?.group
    const newest = (member: Member) => view.member(member.id) ?? member
    const moved = view.members().flatMap((member) => (member.moves > 0 ? [newest(member)] : []))
    if (group === undefined || JSON.stringify(moved) === JSON.stringify(group.moved ?? [])) return Effect.void
    // Update `members` too, because earlier releases read only that list, and prefer it to the roster.
    return save({ group: { ...group, members: group.members.map(newest), moved } })
  }).pipe(
    Effect.delay(helloIntervalMs),
    Effect.catch(({ message }) => Effect.logDebug(`the members' addresses are saved later: ${message}`))
  )
