/** Changes of leaders, ranges and members. They go directly to the leader of the target's region, or of the group. */
import type { AdminRequest, RequestHeader } from "@reefkv/core"
import {
  encodeMemcomparable,
  epochOf,
  equalBytes,
  eraftpb,
  keyInRange,
  metapb,
  raft_cmdpb,
  whyNotMergeable
} from "@reefkv/wire"
import { Effect } from "effect"
import { keyName } from "../KvClient.ts"
import type { Action, Stir } from "./Stir.ts"

const { AddLearnerNode, AddNode, RemoveNode } = eraftpb.ConfChangeType
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)

const headerOf = (region: metapb.Region): RequestHeader => ({
  regionId: region.id,
  epoch: epochOf(region),
  peer: undefined,
  term: 0,
  deadlineMs: 0
})

/** Sends the command that `commandFor` returns for the leader's current region. The result is only logged. */
const atLeader = (
  { cluster, regionId = 0 }: Stir,
  commandFor: (region: metapb.Region, leaderId: number) => AdminRequest["command"] | undefined
): void => {
  const { world } = cluster
  const leader = cluster.leaderOf(regionId)
  const command = leader && commandFor(leader.status.region, leader.status.peerId)
  if (leader === undefined || command === undefined) return
  const { host } = leader.store
  world.after(0, host, () =>
    leader.store.running?.router.admin({ header: headerOf(leader.status.region), command }, (result) =>
      world.log(`${host.name} admin ${command.type} of region ${regionId}: ${result._tag}`)
    )
  )
}

const changePeer = (changeType: eraftpb.ConfChangeType, peer: metapb.Peer): AdminRequest["command"] => ({
  type: "changePeers",
  changes: [raft_cmdpb.ChangePeerRequest.create({ changeType, peer })]
})

/** Splits at an encoded key, because transactional clients decode the bounds of regions. */
const split: Action = (stir) =>
  atLeader(stir, ({ endKey, startKey }) => {
    const keys = Array.from({ length: stir.cluster.options.keys }, (_, i) => encodeMemcomparable(bytesOf(keyName(i))))
    const inside = keys.filter((key) => keyInRange(key, startKey, endKey) && !equalBytes(key, startKey))
    return inside.length === 0 ? undefined : { type: "split", splitKeys: [stir.rng.pick(inside)] }
  })

export const changes = {
  transfer: (stir) => {
    const { cluster, regionId, rng } = stir
    if (regionId !== undefined)
      return atLeader(stir, ({ peers }) => ({ type: "transferLeader", peer: rng.pick(peers) }))
    const to = cluster.group && rng.pick(cluster.group.members).running?.view.self.id
    cluster.group?.leader.run((running) => running.transferLeader(to))
  },
  split,
  /** Several splits in quick succession. */
  splits: (stir) => {
    const { cluster, electionMs, rng } = stir
    for (let i = 0; i < 3; i++) cluster.world.after(electionMs * rng.double(), undefined, () => split(stir))
  },
  merge: (stir) =>
    atLeader(stir, (source) => {
      const target = stir.cluster.knownRegions().find((one) => whyNotMergeable(source, one, "V1") === undefined)
      return target && { type: "merge", target }
    }),
  /** Adds a learner, or a voter that has no data yet. */
  addPeer: (stir) => {
    const { cluster, rng } = stir
    const add = (id: number): void =>
      atLeader(stir, ({ peers }) => {
        const free = cluster.stores.filter(({ storeId }) => peers.every((peer) => peer.storeId !== storeId))
        if (free.length === 0) return undefined
        const isVoter = rng.chance(0.7)
        const role = isVoter ? metapb.PeerRole.Voter : metapb.PeerRole.Learner
        return changePeer(
          isVoter ? AddNode : AddLearnerNode,
          metapb.Peer.create({ id, storeId: rng.pick(free).storeId, role })
        )
      })
    cluster.scheduler.ask((scheduler) => Effect.map(scheduler.allocId(1), add))
  },
  removePeer: (stir) =>
    atLeader(stir, ({ peers }, leaderId) => {
      const followers = peers.filter(({ id }) => id !== leaderId)
      return followers.length < 2 ? undefined : changePeer(RemoveNode, stir.rng.pick(followers))
    }),
  /** Proposes many entries at once, so that a slow peer has a backlog to apply. No client reads their key. */
  burst: ({ cluster, regionId = 0, rng }) => {
    const leader = cluster.leaderOf(regionId)
    if (leader === undefined) return
    const { status, store } = leader
    const key = Uint8Array.of(...status.region.startKey, 0)
    const commands = [{ type: "put", cf: "default", key, value: new Uint8Array(300) } as const]
    for (let i = rng.between(5, 30); i > 0; i--) {
      cluster.world.after(i, store.host, () =>
        store.running?.router.write({ header: headerOf(status.region), commands }, () => {})
      )
    }
  }
} satisfies Readonly<Record<string, Action>>
