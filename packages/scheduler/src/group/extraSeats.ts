/**
 * Limits extra nodes to a minority of the scheduler group's voters. An extra node is not in its own list of peers, and
 * may be stopped permanently at any time (docs/internals/decisions/0044-extra-nodes.md).
 */
import type { MemberStatus } from "./GroupView.ts"
import type { Nodes } from "./Nodes.ts"

/**
 * True if the node at `address` may become a voter in addition to the members `staying`. Extra nodes may form a
 * majority of the `seats` only if there are too few permanent nodes for a majority, not counting nodes that are down or
 * removed.
 */
export const isWithinShare = (
  nodes: Nodes,
  staying: ReadonlyArray<MemberStatus>,
  address: string,
  seats: number
): boolean => {
  if (nodes.isAway(address)) return false
  const extras = staying.filter((one) => one.address !== address && nodes.isExtra(one.address)).length
  // Treat a node without stores as possibly extra, because a new node asks to join before its store has registered.
  const mayBeExtra = nodes.isExtra(address) || nodes.storesAt(address).length === 0
  return !mayBeExtra || (extras + 1) * 2 < seats || nodes.permanentCount() * 2 < seats
}

/**
 * Returns the extra voter that the permanent node at `address` should replace, if any. An extra voter with a better
 * location stays, as long as extra nodes are no majority.
 */
export const standIn = (
  nodes: Nodes,
  members: ReadonlyArray<MemberStatus>,
  leaderId: number,
  address: string
): MemberStatus | undefined => {
  if (nodes.isExtra(address) || !nodes.isSound(address)) return undefined
  const voters = members.filter(({ isVoter }) => isVoter)
  // Swap only while all voters are healthy, so that the swap does not use up the group's last spare vote.
  if (!voters.every(({ isHealthy }) => isHealthy)) return undefined
  const extras = voters.filter((one) => nodes.isExtra(one.address))
  const yields = (old: MemberStatus): boolean => {
    const others = voters.filter((one) => one !== old)
    return extras.length * 2 > voters.length || nodes.crowding(address, others) <= nodes.crowding(old.address, others)
  }
  const yielding = extras.filter(yields)
  return yielding.find(({ id }) => id !== leaderId) ?? yielding[0]
}
