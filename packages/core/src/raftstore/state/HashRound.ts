import { equalBytes, type metapb, type PeerId } from "@reefkv/wire"
import { isQuorum } from "../../raft/isQuorum.ts"
import { confStateOf } from "../codec/confState.ts"

/** The hashes that the replicas of a region have reported for one log index. See command/consistency/rounds.ts. */
export class HashRound {
  /** The region as of `index`. Its voters determine the majority. */
  readonly region: metapb.Region
  readonly index: number
  readonly isPeriodic: boolean
  readonly sinceTick: number
  /** Whether the majority's hash is in the log. */
  verdict: "none" | "proposed" | "applied" = "none"
  /**
   * The hash that each replica has reported. It is undefined if the replica answered that it has no hash for this
   * index.
   */
  private readonly answers = new Map<PeerId, Uint8Array | undefined>()

  constructor(region: metapb.Region, index: number, isPeriodic: boolean, sinceTick: number) {
    this.region = region
    this.index = index
    this.isPeriodic = isPeriodic
    this.sinceTick = sinceTick
  }

  /** Records a replica's answer. Non-members are ignored, and a member's first hash is final. */
  add(peerId: PeerId, hash: Uint8Array | undefined): void {
    if (this.answers.get(peerId) === undefined && this.region.peers.some(({ id }) => id === peerId)) {
      this.answers.set(peerId, hash)
    }
  }

  get unanswered(): ReadonlyArray<metapb.Peer> {
    return this.region.peers.filter(({ id }) => !this.answers.has(id))
  }

  /** The members that have reported a hash. */
  get reports(): ReadonlyArray<{ readonly peer: metapb.Peer; readonly hash: Uint8Array }> {
    return this.region.peers.flatMap((peer) => {
      const hash = this.answers.get(peer.id)
      return hash === undefined ? [] : [{ peer, hash }]
    })
  }

  get differs(): boolean {
    const { reports } = this
    return reports.some(({ hash }) => !equalBytes(hash, reports[0]!.hash))
  }

  /**
   * The hash that more than half of all voters have, if any. A joint configuration needs a majority of both its old and
   * its new voters.
   */
  get majority(): Uint8Array | undefined {
    const { reports } = this
    const hasReported = (id: PeerId, hash: Uint8Array): boolean =>
      reports.some((one) => one.peer.id === id && equalBytes(one.hash, hash))
    return reports.find(({ hash }) => isQuorum(confStateOf(this.region), (id) => hasReported(id, hash)))?.hash
  }
}
