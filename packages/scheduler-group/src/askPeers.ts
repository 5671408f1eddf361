/** One round of greetings by a directory that has not entered a group, and the answers that forbid its start. */
import type { ClusterId, grouppb } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { GroupError, type GroupLinks, helloTimeoutMs, type NoAnswer, type Seat, seatText } from "./GroupLinks.ts"

export interface Answer extends grouppb.HelloResponse {
  readonly address: string
}
export interface Round {
  readonly answers: ReadonlyArray<Answer>
  readonly silent: ReadonlyArray<{ readonly address: string; readonly error: NoAnswer }>
}

export const listOf = (seats: ReadonlyArray<Seat>): Array<string> => seats.map(seatText).sort()

export const addressesText = (seats: ReadonlyArray<Pick<Seat, "address">>): string =>
  seats
    .map(({ address }) => address)
    .sort()
    .join(",")

export const silenceText = ({ silent }: Round): string =>
  silent
    .map(({ address, error }) => `${address} (${error.message})`)
    .sort()
    .join(", ")

/** Returns when each address has answered or failed, or with the first answer that `isEnough`. */
export const askPeers = Effect.fnUntraced(function* (
  links: GroupLinks,
  addresses: Iterable<string>,
  request: grouppb.HelloRequest,
  isEnough: (answer: Answer) => boolean = () => false
): Effect.fn.Return<Round> {
  const answers: Array<Answer> = []
  const silent: Array<Round["silent"][number]> = []
  const ask = Effect.fnUntraced(function* (address: string) {
    const result = yield* Effect.result(links.hello(address, request, helloTimeoutMs))
    if (Result.isFailure(result)) return void silent.push({ address, error: result.failure })
    const answer = { ...result.success, address }
    answers.push(answer)
    if (isEnough(answer)) yield* Effect.fail("enough")
  })
  yield* Effect.ignore(Effect.forEach(addresses, ask, { concurrency: "unbounded", discard: true }))
  return { answers, silent }
})

/** What is known of a directory before it asks. */
export interface Applicant {
  readonly seat: Seat
  readonly initialMembers: ReadonlyArray<Seat>
  /** The cluster of the scheduler that ran alone in this directory. */
  readonly ownClusterId: ClusterId | undefined
  /** The cluster that the directory has belonged to in another way: as a member, a standby or a store. */
  readonly knownClusterId: ClusterId | undefined
}

export const isListed = ({ initialMembers, seat }: Applicant): boolean =>
  initialMembers.some(({ address }) => address === seat.address)

/** `round` is without the applicant's own address. */
export const checkRound = (applicant: Applicant, round: Round): Effect.Effect<void, GroupError> => {
  const inGroup = round.answers.filter(({ clusterId }) => clusterId !== 0n)
  const message =
    whyDenied(applicant, round) ??
    (inGroup.length > 0 ? whyNotEnter(applicant, inGroup) : whyNotFound(applicant, round.answers))
  return message === undefined ? Effect.void : Effect.fail(new GroupError({ message }))
}

/** A peer with a wrong certificate also denies those with the right one. So one answer outweighs all denials. */
const whyDenied = ({ knownClusterId, ownClusterId }: Applicant, { answers, silent }: Round): string | undefined => {
  const denial = silent.find(({ error }) => error.isDenial === true)
  if (denial === undefined || answers.length > 0 || (knownClusterId ?? ownClusterId) !== undefined) return undefined
  return `${denial.address} does not accept this certificate as a server's: ${denial.error.message}. Give all servers certificates with the same common name, or \`server = true\` in the file of rights`
}

const whyNotEnter = (applicant: Applicant, answers: ReadonlyArray<Answer>): string | undefined => {
  const { initialMembers, knownClusterId, ownClusterId, seat } = applicant
  const { address, clusterId } = answers[0]!
  if (ownClusterId !== undefined) {
    return `the data directory is that of a single scheduler of cluster ${ownClusterId}, but ${address} is already in a group of cluster ${clusterId}: only an empty directory can join it`
  }
  if (knownClusterId === undefined) {
    const other = answers.find((answer) => answer.clusterId !== clusterId)
    return (
      other &&
      `${address} belongs to cluster ${clusterId}, ${other.address} to cluster ${other.clusterId}: list the members of one cluster`
    )
  }
  // One peer with a wrong directory must not keep the others from starting, so only a majority counts.
  const others = initialMembers.filter((one) => one.address !== seat.address)
  const listed = answers.filter((answer) => others.some((one) => one.address === answer.address))
  if (listed.length * 2 <= others.length || listed.some((answer) => answer.clusterId === knownClusterId)) {
    return undefined
  }
  return `the data directory belongs to cluster ${knownClusterId}, but ${listed[0]!.address} to cluster ${listed[0]!.clusterId}: list the peers of the directory's cluster, or start with an empty directory`
}

const whyNotFound = (applicant: Applicant, answers: ReadonlyArray<Answer>): string | undefined => {
  // Neither of them founds a group, so their lists do not matter.
  if (!isListed(applicant) || (applicant.knownClusterId !== undefined && applicant.ownClusterId === undefined)) {
    return undefined
  }
  const own = listOf(applicant.initialMembers).join(",")
  for (const { address, initialMembers: listed, receiver } of answers) {
    if (listed.join(",") !== own) {
      return `the initial members differ: ${shortText(own)} here, but ${shortText(listed.join(","))} at ${address}. Give all the same list`
    }
    if (receiver?.address !== address) {
      return `the member of ${receiver?.address} answers at ${address}: each needs an address of its own`
    }
  }
  const withRecords = answers.find(({ hasRecords }) => hasRecords)
  return applicant.ownClusterId === undefined || withRecords === undefined
    ? undefined
    : `this directory and that of ${withRecords.address} both have the data of a scheduler: all but one must be empty`
}

/** Without the names that only repeat an address. */
const shortText = (list: string): string => list.replace(/(?<=^|,)([^,=]+)=\1(?=,|$)/g, "$1")
