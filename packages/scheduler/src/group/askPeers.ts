/**
 * Sends one round of Hello requests for a process that has not entered a group, and checks whether the answers forbid
 * its start.
 */
import type { ClusterId, grouppb } from "@reefkv/wire"
import { tooOldText } from "@reefkv/wire"
import { Effect, Result } from "effect"
import { GroupError, type GroupLinks, helloTimeoutMs, type Seat } from "./GroupLinks.ts"
import { addressesIn, bothLists, isListed, whyListIsWrong } from "./peerLists.ts"
import type { Answer, Applicant, Round } from "./Round.ts"

/** The most addresses that `askAround` asks. No list of founders is this long. */
const aroundMax = 64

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

/**
 * Sends a Hello request to each address. Returns when all have answered or failed, or at the first answer for which
 * `isEnough` is true.
 */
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

/**
 * Extends the round to `callers` and to the nodes that the answering peers list. This is needed because a wrong list of
 * peers may omit exactly the nodes that have the right list.
 */
export const askAround = Effect.fnUntraced(function* (
  links: GroupLinks,
  seat: Seat,
  round: Round,
  callers: ReadonlyArray<string> = []
): Effect.fn.Return<Round> {
  const named = round.answers.flatMap(({ clusterId, initialMembers }) => (clusterId === 0n ? initialMembers : []))
  const addresses = new Set([...callers, ...addressesIn(named)])
  for (const { address } of [seat, ...round.answers, ...round.silent]) addresses.delete(address)
  const { answers } = yield* askPeers(links, [...addresses].slice(0, aroundMax), { clusterId: 0n, sender: undefined })
  return { ...round, around: answers }
})

/** Fails if the answers forbid the applicant's start. `round` must not contain the applicant's own address. */
export const checkRound = (applicant: Applicant, round: Round): Effect.Effect<void, GroupError> => {
  const inGroup = round.answers.filter(({ clusterId }) => clusterId !== 0n)
  // A directory that has belonged to a cluster does not found a group, so its list of peers need not match the lists of
  // other nodes. A standalone scheduler's directory is the exception.
  const mayFound = applicant.knownClusterId === undefined || applicant.ownClusterId !== undefined
  const refusal =
    whyDenied(applicant, round) ??
    (mayFound ? whyListIsWrong(applicant, round) : undefined) ??
    (inGroup.length > 0
      ? (whyNotEnter(applicant, inGroup) ?? whyMemberIsTooOld(inGroup, applicant.knownClusterId))
      : whyNotFound(applicant, isListed(applicant) ? round.answers : []))
  if (refusal === undefined) return Effect.void
  return Effect.fail(typeof refusal === "string" ? new GroupError({ message: refusal }) : refusal)
}

/**
 * Returns an error message if a process of the cluster is too old. Only 0.3 can be recognised, because it lacks
 * `followsMoves`. Without `clusterId`, every answer counts.
 */
export const whyMemberIsTooOld = (answers: ReadonlyArray<Answer>, clusterId: ClusterId | undefined) => {
  const old = answers.find((answer) => !answer.followsMoves && answer.clusterId === (clusterId ?? answer.clusterId))
  return old && tooOldText(`the scheduler at ${old.address}`, undefined)
}

/**
 * Returns an error message if a peer rejects this process's certificate and no peer answers. One answer outweighs all
 * rejections, because a peer with a wrong certificate also rejects correct certificates.
 */
const whyDenied = ({ knownClusterId, ownClusterId }: Applicant, { answers, silent }: Round): string | undefined => {
  const denial = silent.find(({ error }) => error.isDenial === true)
  if (denial === undefined || answers.length > 0 || (knownClusterId ?? ownClusterId) !== undefined) return undefined
  return `${denial.address} does not accept this certificate as a server's: ${denial.error.message}. Give all servers certificates with the same common name, or \`server = true\` in the file of rights`
}

const whyNotEnter = (applicant: Applicant, answers: ReadonlyArray<Answer>): GroupError | string | undefined => {
  const { initialMembers, knownClusterId, ownClusterId, seat } = applicant
  const { address, clusterId } = answers[0]!
  if (ownClusterId !== undefined) {
    return `the data directory belongs to a single scheduler of cluster ${ownClusterId}, but ${address} is already in a group of cluster ${clusterId}: only an empty directory can join it`
  }
  if (knownClusterId === undefined) {
    const other = answers.find((answer) => answer.clusterId !== clusterId)
    const home = answers.find(({ members }) => members.some((one) => one.address === seat.address))
    return (
      other &&
      new GroupError({
        foreign: "peers",
        message: `${address} belongs to cluster ${clusterId}, ${other.address} to cluster ${other.clusterId}: list the members of one cluster. ${bothLists(applicant, home ?? other)}`
      })
    )
  }
  // Refuse only if a majority of the listed peers is in another cluster, so that one peer with a wrong directory cannot
  // keep correct nodes from starting.
  const others = initialMembers.filter((one) => one.address !== seat.address)
  const listed = answers.filter((answer) => others.some((one) => one.address === answer.address))
  if (listed.length * 2 <= others.length || listed.some((answer) => answer.clusterId === knownClusterId)) {
    return undefined
  }
  return new GroupError({
    foreign: "directory",
    message: `the data directory belongs to cluster ${knownClusterId}, but ${listed[0]!.address} to cluster ${listed[0]!.clusterId}: list the peers of the directory's cluster, or start with an empty directory. ${bothLists(applicant, listed[0]!)}`
  })
}

const whyNotFound = ({ ownClusterId }: Applicant, answers: ReadonlyArray<Answer>): string | undefined => {
  const withRecords = answers.find(({ hasRecords }) => hasRecords)
  return ownClusterId === undefined || withRecords === undefined
    ? undefined
    : `this directory and that of ${withRecords.address} both have the data of a scheduler: all but one must be empty`
}
