/**
 * Warns about a wrong list of peers. A member runs despite a wrong list, because its directory records the members. But
 * the list is needed if that directory is lost.
 */
import { Effect } from "effect"
import { addressesText, askPeers } from "./askPeers.ts"
import type { LocalMember } from "./LocalMember.ts"

/**
 * The delay before the check. When a whole cluster starts, its standbys answer and its address changes are known by
 * then.
 */
const settleMs = 10_000

/**
 * Logs one warning about the listed peers that are not members, and either do not answer or belong to another cluster.
 */
export const warnOfPeers = Effect.fnUntraced(function* ({ clusterId, options, view }: LocalMember) {
  const { initialMembers, links } = options
  yield* Effect.sleep(settleMs)
  const members = view.members()
  const others = initialMembers.filter(({ address }) => !members.some((one) => one.address === address))
  const addresses = others.map(({ address }) => address)
  const { answers, silent } = yield* askPeers(links, addresses, { clusterId: 0n, sender: undefined })
  const faults = [
    ...answers.flatMap(({ address, clusterId: theirs }) =>
      theirs === 0n || theirs === clusterId() ? [] : [`${address} belongs to cluster ${theirs}`]
    ),
    ...silent.map(({ address }) => `${address} does not answer`)
  ]
  if (faults.length === 0) return
  yield* Effect.logWarning(
    `the list of peers may be wrong: ${faults.sort().join(", ")}. It has ${addressesText(initialMembers)}, and the schedulers are at ${addressesText(members)}`
  )
})
