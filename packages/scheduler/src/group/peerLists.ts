/**
 * Compares the configured list of peers of a process that is not in a group yet (the applicant) with the lists of the
 * other nodes. If two lists differ, it is unknown which is wrong, so both nodes wait. A node exits if more nodes agree
 * on another list than on its own, and these nodes are a majority of that list.
 */

import { type Seat, seatText } from "./GroupLinks.ts"
import type { Answer, Applicant, Round } from "./Round.ts"

export const listOf = (seats: ReadonlyArray<Seat>): Array<string> => seats.map(seatText).sort()

/** Formats a list of peers, and omits each name that equals its address. */
const listText = (list: ReadonlyArray<string>): string =>
  list.map((entry) => entry.replace(/^([^=]+)=\1$/, "$1")).join(",")

export const addressesIn = (list: ReadonlyArray<string>): Array<string> =>
  list.map((entry) => entry.slice(entry.indexOf("=") + 1))

export const isListed = ({ initialMembers, seat }: Applicant): boolean =>
  initialMembers.some(({ address }) => address === seat.address)

const ownText = ({ initialMembers }: Applicant): string => listText(listOf(initialMembers))
const ownAddresses = ({ initialMembers }: Applicant) => initialMembers.map(({ address }) => address)
const addressesOf = (members: ReadonlyArray<Seat>) => members.map(({ address }) => address)
const hasMostOf = (some: ReadonlyArray<string>, all: ReadonlyArray<string>): boolean =>
  all.filter((address) => some.includes(address)).length * 2 > all.length

/** Describes both lists of peers for an error. Earlier releases do not send their list once they are in a group. */
export const bothLists = (applicant: Applicant, { address, initialMembers, members }: Answer): string =>
  `The peers are ${ownText(applicant)} here, and ${listText(initialMembers.length > 0 ? initialMembers : listOf(members))} at ${address}`

/** A node that waits to found a group. */
interface Founder {
  readonly address: string
  readonly text: string
  readonly listed: ReadonlyArray<string>
}

/** Lists the other nodes that wait to found a group. A node that has answered at two addresses is listed once. */
const foundersIn = ({ seat }: Applicant, { answers, around = [] }: Round): ReadonlyArray<Founder> => {
  const founders = new Map<string, Founder>()
  for (const { clusterId, initialMembers, receiver } of [...answers, ...around]) {
    const [address, listed] = [receiver?.address ?? "", addressesIn(initialMembers)]
    if (clusterId !== 0n || address === seat.address || !listed.includes(address)) continue
    founders.set(address, { address, listed, text: listText(initialMembers) })
  }
  return [...founders.values()].sort((a, b) => (a.address < b.address ? -1 : 1))
}

/** The addresses of the group's members, and those at which a member or a standby has answered. */
const addressesOfGroup = ({ answers }: Round): ReadonlyArray<string> =>
  answers.flatMap(({ address, clusterId, members }) => (clusterId === 0n ? [] : [address, ...addressesOf(members)]))

/** Returns an error if more founders agree on another list than on the applicant's. */
export const whyListIsWrong = (applicant: Applicant, round: Round): string | undefined => {
  const { seat } = applicant
  const ofGroup = addressesOfGroup(round)
  if (ofGroup.includes(seat.address)) return undefined
  const own = ownAddresses(applicant)
  const byList = Map.groupBy(foundersIn(applicant, round), ({ text }) => text)
  const agreeing = 1 + (byList.get(ownText(applicant))?.length ?? 0)
  for (const [text, holders] of byList) {
    const listed = holders[0]?.listed ?? []
    if (holders.length <= agreeing || holders.length * 2 <= listed.length) continue
    const needsApplicant = listed.includes(seat.address) && !listed.some((address) => ofGroup.includes(address))
    // The other founders form a different cluster, unless the applicant lists all of their peers. In that case it joins
    // their group once it is founded.
    const isOtherCluster =
      ofGroup.length === 0 &&
      isListed(applicant) &&
      holders.some(({ address }) => own.includes(address)) &&
      !listed.every((address) => own.includes(address))
    if (needsApplicant || isOtherCluster) {
      const where = holders.map(({ address }) => address).join(" and ")
      return `the initial members differ: ${ownText(applicant)} here, but ${text} at ${where}. Correct the list of peers here`
    }
  }
  return undefined
}

const differText = (applicant: Applicant, text: string, address: string): string =>
  `the initial members differ: ${ownText(applicant)} here, but ${text} at ${address}. Give all members the same list`

/** Returns why an applicant that is in its own list must not found a group yet. */
export const whyListsDiffer = (applicant: Applicant, round: Round): string | undefined => {
  for (const { address, initialMembers, receiver } of round.answers) {
    const text = listText(initialMembers)
    if (text !== ownText(applicant)) return differText(applicant, text, address)
    if (receiver?.address !== address) {
      return `the member of ${receiver?.address} answers at ${address}: each needs an address of its own`
    }
  }
  if (applicant.initialMembers.length > 1) return undefined
  // An applicant that lists only itself waits for a founder that lists it among three or more peers. A founder with a
  // list of two is ignored, because no third node could decide between them; it joins the applicant's group.
  const caller = foundersIn(applicant, round).find(
    ({ listed }) => listed.length > 2 && listed.includes(applicant.seat.address)
  )
  return caller && differText(applicant, caller.text, caller.address)
}

/**
 * Returns why an empty directory must not join the group that has answered, or undefined if it may. A node that joins
 * later lists nodes of that cluster as its peers. If the group does not know most of the list, the list is probably
 * meant for a new cluster, and contains one address of this cluster by mistake.
 */
export const whyNotJoin = (applicant: Applicant, round: Round): string | undefined => {
  const inGroup = round.answers.filter(({ clusterId }) => clusterId !== 0n)
  const [first] = inGroup
  const ofGroup = [...addressesOfGroup(round), ...inGroup.flatMap(({ removed }) => addressesOf(removed))]
  if (first === undefined || applicant.knownClusterId !== undefined || ofGroup.includes(applicant.seat.address)) {
    return undefined
  }
  const own = ownAddresses(applicant)
  const founders = foundersIn(applicant, round).filter(({ address }) => own.includes(address))
  const rival = founders.find(
    ({ listed }) => listed.includes(applicant.seat.address) && !listed.some((address) => ofGroup.includes(address))
  )
  if (rival !== undefined) return differText(applicant, rival.text, rival.address)
  if (inGroup.some(({ members }) => hasMostOf(own, addressesOf(members)))) return undefined
  const strangers = [applicant.seat, ...round.silent, ...founders].map(({ address }) => address)
  const unknown = strangers.filter((address) => !ofGroup.includes(address))
  return hasMostOf(unknown, own)
    ? `${first.address} belongs to cluster ${first.clusterId}, which does not know most of the peers. ${bothLists(applicant, first)}. To join that cluster, list only nodes of it; to create a new one, list none of them`
    : undefined
}

/**
 * Removes the answers that result from another process's wrong settings. Such answers must neither stop the applicant
 * nor make it join the wrong cluster.
 */
export const withoutStrangers = (applicant: Applicant, round: Round): Round => {
  const own = ownAddresses(applicant)
  const hasSeat = ({ members }: Answer) => addressesOf(members).includes(applicant.seat.address)
  const [home, ...others] = round.answers.filter(hasSeat)
  const isOnlyHome = home !== undefined && others.every(({ clusterId }) => clusterId === home.clusterId)
  const isStranger = (answer: Answer): boolean => {
    const { address, clusterId, initialMembers, members, removed } = answer
    if (clusterId === applicant.knownClusterId) return false
    // Ignore a listed address that answers for another cluster although it belongs to a member of the applicant's
    // cluster. The process there has a wrong list or directory.
    if (own.includes(address)) {
      const isForeign = isOnlyHome && clusterId !== 0n && clusterId !== home.clusterId
      return isForeign && applicant.knownClusterId === undefined && addressesOf(home.members).includes(address)
    }
    // This process is not in the applicant's list. It has contacted the applicant, perhaps only because its own list is
    // wrong.
    const named = [...addressesIn(initialMembers), ...addressesOf([...members, ...removed])]
    return clusterId === 0n || !(hasSeat(answer) || initialMembers.length === 0 || hasMostOf(named, own))
  }
  return {
    ...round,
    answers: round.answers.filter((answer) => !isStranger(answer)),
    silent: round.silent.filter(({ address }) => own.includes(address) || applicant.knownClusterId !== undefined)
  }
}
