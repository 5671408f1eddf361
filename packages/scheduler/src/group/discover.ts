/**
 * How a process whose directory belongs to no group enters one. It sends Hello requests to all initial members, in
 * rounds, and acts on the answers:
 *
 * If a peer knows a group:
 * - If this directory is among the group's founders, it starts as a founder.
 * - Otherwise it asks the leader to join. A node that is not needed as a member becomes a standby, and keeps asking.
 *
 * If all peers answer, and none knows a group:
 * - If one of them has the records of a standalone scheduler, that peer founds a group of one.
 * - If some are recovering a lost cluster, the first of these by address founds a group of one.
 * - If all are empty, each saves its id, and the first by name founds the group.
 *
 * The founders must have the same list of peers. If the lists differ, peerLists.ts decides which process exits.
 *
 * A wiped directory gets a new id, so it never votes as its former member. It cannot found a second cluster either: a
 * group serves only when a majority has its founding on disk, and these members then answer that they know a group.
 */
import type { EngineError } from "@reefkv/engine"
import type { ClusterId } from "@reefkv/wire"
import { Clock, Effect, Result } from "effect"
import type { SchedulerError } from "../common/SchedulerError.ts"
import { randomClusterId, takeOver } from "../records/identity.ts"
import { makeCommandLog } from "../records/persist.ts"
import { askAround, askPeers, checkRound, silenceText } from "./askPeers.ts"
import { GroupError, helloIntervalMs, removedError } from "./GroupLinks.ts"
import type { LocalMember } from "./LocalMember.ts"
import { isListed, whyListsDiffer, whyNotJoin, withoutStrangers } from "./peerLists.ts"
import type { Answer, Round } from "./Round.ts"
import type { Entrance } from "./records.ts"

const roundPauseMs = 100
const joinTimeoutMs = 3_000
/**
 * An empty directory that lists only itself waits this long before it founds a group. If an existing group has a member
 * at this address, its Hello requests arrive within that time.
 */
const aloneWaitMs = 4 * helloIntervalMs

type Failure = GroupError | EngineError | SchedulerError

/** Saves the member's id, unless it is saved. */
const becomeReady = ({ identity, save, self }: LocalMember) =>
  Effect.suspend(() => (identity() === undefined ? save({ self }) : Effect.void))

const refuse = (message: string) => new GroupError({ message })

/**
 * The result of a round: an `Entrance` into a group, a string with the reason to wait, or undefined if the group needs
 * no further member.
 */
type Outcome = Entrance | string | undefined

export const discover = Effect.fnUntraced(function* (member: LocalMember): Effect.fn.Return<Entrance, Failure> {
  const { callers, links, ownClusterId, self, standby } = member
  const { initialMembers, node } = member.options
  const startedNanos = yield* Clock.monotonicTimeNanos
  for (;;) {
    const waitedMs = Number((yield* Clock.monotonicTimeNanos) - startedNanos) / 1e6
    const seats = [...initialMembers, ...standby.members(), self]
    const addresses = new Set([...seats.map(({ address }) => address), callers.greeter ?? self.address])
    const all = yield* askPeers(links, addresses, { clusterId: standby.clusterId() ?? 0n, sender: self })
    // Only a wrong answer from the own address is an error. Silence is not, because a machine may be unable to reach
    // its own advertised address.
    if (all.answers.some(({ address, receiver }) => address === self.address && receiver?.id !== self.id)) {
      return yield* refuse(`another scheduler answers at ${self.address}: each member needs an address of its own`)
    }
    const isOther = ({ address }: { readonly address: string }) => address !== self.address
    const others: Round = { answers: all.answers.filter(isOther), silent: all.silent.filter(isOther) }
    const knownClusterId = standby.clusterId() ?? node?.storeClusterId
    const applicant = { seat: self, initialMembers, ownClusterId, knownClusterId }
    // A standby skips the checks of its peers: it keeps serving its cluster, whatever now runs at the addresses in its
    // list.
    const isStandby = standby.clusterId() !== undefined
    const round = isStandby
      ? others
      : yield* askAround(links, self, withoutStrangers(applicant, others), callers.recent())
    if (!isStandby) yield* checkRound(applicant, round)
    const inGroup = round.answers.filter(({ clusterId }) => clusterId !== 0n)
    const ofCluster = inGroup.filter(({ clusterId }) => clusterId === (knownClusterId ?? clusterId))
    standby.onAnswers(ofCluster)
    const alias = round.answers.find(({ receiver }) => receiver?.id === self.id)
    if (alias !== undefined && inGroup.length === 0 && knownClusterId === undefined) {
      return yield* refuse(
        `this scheduler has the address ${self.address}, but is listed as ${alias.address}: write its address in the same way in both places`
      )
    }
    const mayFound = inGroup.length === 0 && isListed(applicant) && !isStandby
    // The lists of peers may differ if this node will not found a group. A node whose store already has a cluster
    // founds a group only to recover that cluster.
    const mayDiffer = knownClusterId !== undefined && ownClusterId === undefined && node?.isRecovering !== true
    const difference = mayDiffer ? undefined : whyListsDiffer(applicant, round)
    const outcome: Outcome =
      ofCluster.length > 0
        ? (whyNotJoin(applicant, round) ?? (yield* enter(member, ofCluster, round)))
        : mayFound
          ? (difference ?? (yield* found(member, round, waitedMs)))
          : noGroupText(knownClusterId, round)
    if (typeof outcome === "object") return outcome
    if (outcome !== undefined) {
      standby.onNoLeader()
      yield* member.onWait(outcome)
    }
    yield* Effect.sleep(outcome === undefined ? helloIntervalMs : roundPauseMs)
  }
})

const noGroupText = (clusterId: ClusterId | undefined, round: Round): string =>
  `no peer knows ${clusterId === undefined ? "a cluster, and only listed peers can create one" : `cluster ${clusterId}`}${
    round.silent.length === 0 ? "" : `; no answer from ${silenceText(round)}`
  }`

const enter = Effect.fnUntraced(function* (
  member: LocalMember,
  answers: ReadonlyArray<Answer>,
  { silent }: Round
): Effect.fn.Return<Outcome, Failure> {
  const { links, self, standby } = member
  // `seats` is 0 for a scheduler that is not part of a node. Such a scheduler never becomes a standby.
  const { seats = 0, storeId = 0 } = member.options.node ?? {}
  const { clusterId } = answers[0]!
  if (answers.some(({ removed }) => removed.some(({ id }) => id === self.id))) return yield* removedError(self)
  const founders = answers.find(({ founders }) => founders.some(({ id }) => id === self.id))?.founders
  if (founders !== undefined) return { clusterId, members: founders, isFounder: true }
  const leaders = new Set(answers.map(({ leaderAddress }) => leaderAddress))
  let reason =
    "the group has no leader: a majority of its members must run with their directories. If they are lost for good, see `ctl member keep-alone`"
  for (const leader of leaders) {
    if (leader === "" || leader === self.address) continue
    const known = silent.find(({ address }) => address === leader)
    if (known === undefined && seats > 0) yield* becomeReady(member)
    const result = known
      ? Result.fail(known.error)
      : yield* Effect.result(links.join(leader, { clusterId, member: self, seats, storeId }, joinTimeoutMs))
    if (Result.isFailure(result)) {
      reason = `the leader ${leader} does not answer: ${result.failure.message}`
      continue
    }
    const { hasNoSeat, isTemporary, members, refusal, removedStoreIds } = result.success
    if (hasNoSeat) {
      const removed = answers.find(({ address }) => address === leader)?.removed ?? []
      return yield* Effect.as(standby.follow({ clusterId, leader, members, removed, removedStoreIds }), undefined)
    }
    if (refusal === "") return { clusterId, members, isFounder: false }
    reason = `${leader} does not accept this member: ${refusal}`
    if (!isTemporary) return yield* refuse(reason)
  }
  return reason
})

const found = Effect.fnUntraced(function* (
  member: LocalMember,
  round: Round,
  waitedMs: number
): Effect.fn.Return<Outcome, Failure> {
  const { callers, clock, engine, options, ownClusterId, self } = member
  const { isRecovering = false, seats = 0, storeClusterId } = options.node ?? {}
  const { answers, silent } = round
  if (silent.length > 0) return `all initial members must answer; no answer from ${silenceText(round)}`
  if (ownClusterId !== undefined) return { clusterId: ownClusterId, members: [self], isFounder: true }
  const withRecords = answers.find(({ hasRecords }) => hasRecords)
  if (withRecords !== undefined) return `${withRecords.address} is creating the group with its data`
  if (options.initialMembers.length === 1 && (waitedMs < aloneWaitMs || callers.greeter !== undefined)) {
    return "a group may already have this address"
  }
  const recovering = answers.find((one) => one.isRecovering && (!isRecovering || one.address < self.address))
  if (recovering !== undefined) return `${recovering.address} recovers the cluster`
  if (storeClusterId !== undefined && isRecovering) {
    const recover = Effect.suspend(() =>
      takeOver(makeCommandLog(engine), storeClusterId, clock.currentTimeMillisUnsafe())
    )
    return yield* Effect.as(recover, { clusterId: storeClusterId, members: [self], isFounder: true })
  }
  if (storeClusterId !== undefined) {
    return yield* new GroupError({
      foreign: "store",
      message: `this node's store belongs to cluster ${storeClusterId}, but no peer has the scheduler's data of that cluster. Put the data back, or rebuild it: start the nodes that have their stores with \`--recovery.cluster-id ${storeClusterId}\`. For a new cluster, start with an empty directory. See docs/guide/recovery.md, "A data directory has vanished"`
    })
  }
  yield* becomeReady(member)
  const all = [self, ...answers.flatMap(({ receiver }) => receiver ?? [])].sort((a, b) => (a.name < b.name ? -1 : 1))
  const unready = answers.find(({ isReady }) => !isReady)
  if (unready !== undefined) return `the group is being created, and ${unready.address} is not ready`
  if (all[0] !== self) return "the group is being created"
  return { clusterId: yield* randomClusterId, members: seats === 0 ? all : all.slice(0, seats), isFounder: true }
})
