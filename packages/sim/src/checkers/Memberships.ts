/** Checks that each peer's Raft configuration has the same members and roles as the peer list of its region. */
import { formatRegion, isInJointState, metapb } from "@reefkv/wire"
import type { RunningStore, SimStore } from "../cluster/SimStore.ts"
import type { World } from "../world/World.ts"
import type { Checker } from "./Checker.ts"

const { Learner, DemotingVoter, IncomingVoter } = metapb.PeerRole

/** The Raft configuration that follows from the roles of the region's peers, as text. */
const configurationOf = (region: metapb.Region): string => {
  const joint = isInJointState(region)
  const ids = (holds: (role: metapb.PeerRole) => boolean): ReadonlyArray<number> =>
    region.peers.filter(({ role }) => holds(role)).map(({ id }) => id)
  return print({
    voters: ids((role) => role !== Learner && role !== DemotingVoter),
    votersOutgoing: joint ? ids((role) => role !== Learner && role !== IncomingVoter) : [],
    learners: ids((role) => role === Learner),
    learnersNext: ids((role) => role === DemotingVoter)
  })
}

interface Configuration {
  readonly voters: ReadonlyArray<number>
  readonly votersOutgoing: ReadonlyArray<number>
  readonly learners: ReadonlyArray<number>
  readonly learnersNext: ReadonlyArray<number>
}
const print = ({ voters, votersOutgoing, learners, learnersNext }: Configuration): string =>
  [voters, votersOutgoing, learners, learnersNext].map((ids) => [...ids].sort((a, b) => a - b).join(" ")).join(" | ")

export class Memberships implements Checker {
  private readonly world: World
  /**
   * The region that each configuration was last checked against. Both objects are immutable, so each pair needs only
   * one check.
   */
  private readonly checked = new WeakMap<Configuration, metapb.Region>()

  constructor(world: World) {
    this.world = world
  }

  probe({ host }: SimStore, running: RunningStore): void {
    if (running.handle.applying !== undefined) return
    for (const peer of running.handle.peers.values()) {
      if (!peer.isInitialized || peer.damaged !== undefined || running.handle.incoming.replacesData(peer.regionId))
        continue
      const { confState } = peer.raft
      if (this.checked.get(confState) === peer.region) continue
      this.checked.set(confState, peer.region)
      const raft = print(confState)
      const listed = configurationOf(peer.region)
      if (raft !== listed) {
        this.world.fail(
          `${host.name}: Raft's members of ${formatRegion(peer.region)} are (${raft}), but the region's are (${listed})`
        )
      }
    }
  }
}
