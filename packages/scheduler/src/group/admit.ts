/** The checks before a member's files are opened. They only read, so a refused start changes no byte. */
import type { Peek } from "@reefkv/engine"
import type { ClusterId } from "@reefkv/wire"
import { Effect } from "effect"
import { peekRecords } from "../records/persist.ts"
import { admitScheduler, type SchedulerOptions } from "../Scheduler.ts"
import { askAround, askPeers, checkRound } from "./askPeers.ts"
import { GroupError, type GroupLinks, type Seat } from "./GroupLinks.ts"
import { whyNotSeat } from "./LocalMember.ts"
import { refuseCopy } from "./moves.ts"
import { withoutStrangers } from "./peerLists.ts"
import { readIdentity, readRoster } from "./records.ts"

/** Runs the checks that need no other member. */
export const admitMember = Effect.fnUntraced(function* (peek: Peek, seat: Seat, config?: SchedulerOptions["config"]) {
  const identity = yield* readIdentity(peek)
  if (identity === undefined) yield* admitScheduler(peek, config === undefined ? {} : { config })
  const refusal = identity?.group && whyNotSeat(identity.self, seat)
  if (refusal !== undefined) return yield* refusal
})

/**
 * Refuses to start a copy of a member's directory while the original member runs, or after the original has changed its
 * address.
 */
export const admitRestart = Effect.fnUntraced(function* (
  peek: Peek,
  member: { readonly seat: Seat; readonly initialMembers: ReadonlyArray<Seat>; readonly links: GroupLinks }
) {
  const identity = yield* readIdentity(peek)
  if (identity?.group === undefined) return
  const { clusterId, members, moved = [] } = identity.group
  const peers = [...member.initialMembers, ...(readRoster({ latest: peek })?.members ?? members), ...moved]
  yield* refuseCopy({ ...member, clusterId: BigInt(clusterId), own: identity.self, peers: () => peers })
})

/**
 * Fails if a node's directory conflicts with itself or with the answers of its peers. Peers that start later are
 * checked by discover.ts and greet.ts.
 */
export const admitNode = Effect.fnUntraced(function* (
  peek: Peek,
  node: {
    readonly seat: Seat
    readonly initialMembers: ReadonlyArray<Seat>
    readonly storeClusterId: ClusterId | undefined
    readonly links: GroupLinks
  }
) {
  const { initialMembers, links, seat, storeClusterId } = node
  const identity = yield* readIdentity(peek)
  const ownClusterId = identity === undefined ? (yield* peekRecords(peek)).clusterId : undefined
  const saved = (identity?.group ?? identity?.standby)?.clusterId
  const ofScheduler = saved === undefined ? ownClusterId : BigInt(saved)
  if (ofScheduler !== undefined && storeClusterId !== undefined && ofScheduler !== storeClusterId) {
    return yield* new GroupError({
      foreign: "store",
      message: `this node's store belongs to cluster ${storeClusterId}, but its scheduler to cluster ${ofScheduler}`
    })
  }
  const knownClusterId = ofScheduler ?? storeClusterId
  const others = initialMembers.map(({ address }) => address).filter((address) => address !== seat.address)
  const request = { clusterId: 0n, sender: undefined }
  const round = yield* askPeers(links, others, request, ({ clusterId }) => clusterId === knownClusterId)
  const applicant = { seat, initialMembers, ownClusterId, knownClusterId }
  const listed = withoutStrangers(applicant, round)
  yield* checkRound(applicant, saved === undefined ? yield* askAround(links, seat, listed) : listed)
})
