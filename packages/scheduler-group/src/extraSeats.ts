/** Extra nodes may be stopped for good at any time, so they hold a minority of the seats (docs/decisions/0044-extra-nodes.md). */
import type { MemberStatus } from "./GroupView.ts"
import type { Nodes } from "./Nodes.ts"

/**
 * True if the node at `address` may vote beside the members that stay. Extra nodes get a majority only if the permanent nodes
 * that are neither down nor removed could not be one.
 */
export const isWithinShare = (
  nodes: Nodes,
  staying: ReadonlyArray<MemberStatus>,
  address: string,
  seats: number
): boolean => {
  if (nodes.isAway(address)) return false
  const extras = staying.filter((one) => one.address !== address && nodes.isExtra(one.address)).length
  // A new node asks for a seat before its store has registered, so it may be an extra one.
  const mayBeExtra = nodes.isExtra(address) || nodes.storesAt(address).length === 0
  return !mayBeExtra || (extras + 1) * 2 < seats || nodes.permanentCount() * 2 < seats
}

/** The extra voter whose seat goes to the permanent node at `address`. An extra node in a better place keeps a seat of its share. */
export const standIn = (
  nodes: Nodes,
  members: ReadonlyArray<MemberStatus>,
  leaderId: number,
  address: string
): MemberStatus | undefined => {
  if (nodes.isExtra(address) || !nodes.isSound(address)) return undefined
  const voters = members.filter(({ isVoter }) => isVoter)
  // A swap of seats must not be what takes the group's last spare vote.
  if (!voters.every(({ isHealthy }) => isHealthy)) return undefined
  const extras = voters.filter((one) => nodes.isExtra(one.address))
  const yields = (old: MemberStatus): boolean => {
    const others = voters.filter((one) => one !== old)
    return extras.length * 2 > voters.length || nodes.crowding(address, others) <= nodes.crowding(old.address, others)
  }
  const yielding = extras.filter(yields)
  return yielding.find(({ id }) => id !== leaderId) ?? yielding[0]
}
