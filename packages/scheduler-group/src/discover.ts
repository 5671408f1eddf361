/**
 * How a directory that belongs to no group enters one. It asks all initial members, in rounds:
 *
 *   one of them knows a group ─┬─ this directory is among its founders ─▶ it starts as one of them
 *                              └─ otherwise ────────────────────────────▶ it asks the leader to join
 *   all answer, none knows one ─┬─ one has the records of a scheduler ──▶ that one founds a group of one
 *                               └─ all are empty ─▶ each saves its id ──▶ the first by name founds a group of all
 *
 * A wiped directory has a new id, so it never votes as the member that it was. It cannot found a second cluster either: a
 * group serves only when a majority has its founding on disk, and these members then answer that they know a group.
 */
import { randomClusterId } from "@reefkv/scheduler"
import type { ClusterId, grouppb } from "@reefkv/wire"
import { Clock, Effect, Result } from "effect"
import {
  GroupError,
  type GroupLinks,
  helloIntervalMs,
  helloTimeoutMs,
  type Member,
  type Seat,
  seatText
} from "./GroupLinks.ts"
import type { Entrance } from "./records.ts"

const roundPauseMs = 100
const joinTimeoutMs = 10_000
/** An empty directory that is listed alone waits this long: a group that has its address greets it meanwhile. */
const aloneWaitMs = 4 * helloIntervalMs

export interface Discovery<E> {
  readonly self: Member
  readonly initialMembers: ReadonlyArray<Seat>
  /** The cluster of the scheduler that ran alone in this directory. */
  readonly ownClusterId: ClusterId | undefined
  readonly links: GroupLinks
  /** The address of a member of a group that has greeted this process. */
  readonly greeter: () => string | undefined
  /** Saves the id, once. */
  readonly becomeReady: Effect.Effect<void, E>
  readonly onWait: (reason: string) => Effect.Effect<void>
}

export const listOf = (seats: ReadonlyArray<Seat>): Array<string> => seats.map(seatText).sort()

interface Answer extends grouppb.HelloResponse {
  readonly address: string
}
const refuse = (message: string) => new GroupError({ message })

export const discover = Effect.fnUntraced(function* <E>(
  discovery: Discovery<E>
): Effect.fn.Return<Entrance, GroupError | E> {
  const { greeter, initialMembers, links, self } = discovery
  const startedNanos = yield* Clock.monotonicTimeNanos
  for (;;) {
    const addresses = new Set([...initialMembers.map(({ address }) => address), greeter() ?? self.address])
    const answers: Array<Answer> = []
    const silent: Array<string> = []
    const ask = Effect.fnUntraced(function* (address: string) {
      const result = yield* Effect.result(links.hello(address, { clusterId: 0n, sender: self }, helloTimeoutMs))
      if (address === self.address) {
        // A machine may be unable to reach its own advertised address.
        if (Result.isFailure(result) || result.success.receiver?.id === self.id) return
        return yield* refuse(`another scheduler answers at ${address}: each member needs an address of its own`)
      }
      if (Result.isSuccess(result)) answers.push({ ...result.success, address })
      else silent.push(`${address} (${result.failure.message})`)
    })
    yield* Effect.forEach(addresses, ask, { concurrency: "unbounded", discard: true })
    const inGroup = answers.filter(({ clusterId }) => clusterId !== 0n)
    const waitedMs = Number((yield* Clock.monotonicTimeNanos) - startedNanos) / 1e6
    const outcome = yield* inGroup.length > 0 ? enter(discovery, inGroup) : found(discovery, answers, silent, waitedMs)
    if (typeof outcome !== "string") return outcome
    yield* discovery.onWait(outcome)
    yield* Effect.sleep(roundPauseMs)
  }
})

/** A string is the reason to wait. */
const enter = Effect.fnUntraced(function* <E>(
  { links, ownClusterId, self }: Discovery<E>,
  answers: ReadonlyArray<Answer>
): Effect.fn.Return<Entrance | string, GroupError> {
  const { address, clusterId } = answers[0]!
  if (ownClusterId !== undefined) {
    return yield* refuse(
      `the data directory is that of a single scheduler of cluster ${ownClusterId}, but ${address} is already in a group of cluster ${clusterId}: only an empty directory can join it`
    )
  }
  const other = answers.find((answer) => answer.clusterId !== clusterId)
  if (other !== undefined) {
    return yield* refuse(
      `${address} belongs to cluster ${clusterId}, ${other.address} to cluster ${other.clusterId}: list the members of one cluster`
    )
  }
  const founders = answers.find(({ founders }) => founders.some(({ id }) => id === self.id))?.founders
  if (founders !== undefined) return { clusterId, members: founders, isFounder: true }
  const leaders = new Set(answers.map(({ leaderAddress }) => leaderAddress))
  let reason = "the group that this member must join has no leader"
  for (const leader of leaders) {
    if (leader === "" || leader === self.address) continue
    const result = yield* Effect.result(links.join(leader, { clusterId, member: self }, joinTimeoutMs))
    if (Result.isFailure(result)) {
      reason = `the leader ${leader} does not answer: ${result.failure.message}`
      continue
    }
    const { isTemporary, members, refusal } = result.success
    if (refusal === "") return { clusterId, members, isFounder: false }
    reason = `${leader} does not accept this member: ${refusal}`
    if (!isTemporary) return yield* refuse(reason)
  }
  return reason
})

const found = Effect.fnUntraced(function* <E>(
  { becomeReady, greeter, initialMembers, ownClusterId, self }: Discovery<E>,
  answers: ReadonlyArray<Answer>,
  silent: ReadonlyArray<string>,
  waitedMs: number
): Effect.fn.Return<Entrance | string, GroupError | E> {
  const own = listOf(initialMembers).join(",")
  for (const { address, initialMembers: listed, receiver } of answers) {
    if (listed.join(",") !== own) {
      return yield* refuse(
        `the initial members differ: ${own} here, but ${listed.join(",")} at ${address}. Give all the same list`
      )
    }
    if (receiver?.address !== address) {
      return yield* refuse(`the member of ${receiver?.address} answers at ${address}: each needs an address of its own`)
    }
  }
  const withRecords = answers.find(({ hasRecords }) => hasRecords)
  if (ownClusterId !== undefined && withRecords !== undefined) {
    return yield* refuse(
      `this directory and that of ${withRecords.address} both have the data of a scheduler: all but one must be empty`
    )
  }
  if (silent.length > 0) return `all initial members must answer; no answer from ${silent.toSorted().join(", ")}`
  if (ownClusterId !== undefined) return { clusterId: ownClusterId, members: [self], isFounder: true }
  if (withRecords !== undefined) return `${withRecords.address} founds the group with its data`
  if (initialMembers.length === 1 && (waitedMs < aloneWaitMs || greeter() !== undefined)) {
    return "a group may already have this address"
  }
  yield* becomeReady
  const members = [self, ...answers.flatMap(({ receiver }) => receiver ?? [])].sort((a, b) =>
    a.name < b.name ? -1 : 1
  )
  if (members[0] !== self || !answers.every(({ isReady }) => isReady)) return "the group is being founded"
  return { clusterId: yield* randomClusterId, members, isFounder: true }
})
