/**
 * How long a group has no leader after the process of its leader was killed. Each peer ticks at its own moments, messages take a few
 * milliseconds, and the leader writes until the end. Time is simulated, so thousands of kills take seconds.
 */
import type { Message } from "../../../src/raft/message.ts"
import { Cluster, type Peer } from "./Cluster.ts"
import { makeRng, type Rng } from "./random.ts"

const tickMs = 100
const latencyMaxMs = 3
/** The interval between writes. Without writes the followers get only heartbeats. */
const writesMs = { busy: 20, idle: Number.POSITIVE_INFINITY } as const

export interface KillOptions {
  readonly voters: number
  readonly load: keyof typeof writesMs
  /** The other peers see that the connections to the leader are closed. */
  readonly isReported: boolean
}

class Timeline {
  nowMs = 0
  private events: Array<{ readonly atMs: number; readonly run: () => void }> = []

  after(ms: number, run: () => void): void {
    if (ms < Number.POSITIVE_INFINITY) this.events.push({ atMs: this.nowMs + ms, run })
  }
  next(): void {
    const first = this.events.reduce((a, b) => (b.atMs < a.atMs ? b : a))
    this.events.splice(this.events.indexOf(first), 1)
    this.nowMs = first.atMs
    first.run()
  }
}

const groupOf = ({ voters }: KillOptions, rng: Rng): Cluster => {
  const config = {
    heartbeatTicks: 2,
    preVote: true,
    checkQuorum: true,
    voteQuietTicks: 0,
    skipBroadcastCommit: true,
    random: rng.next
  }
  const cluster = Cluster.of(voters, config)
  cluster.campaign(1)
  return cluster
}

/** Milliseconds from the kill until another leader has committed an entry. */
export const waitAfterKill = (seed: number, options: KillOptions): number => {
  const rng = makeRng(seed)
  const time = new Timeline()
  const { peers } = groupOf(options, rng)
  const send = (m: Message): void =>
    time.after(rng.next() * latencyMaxMs, () => {
      const to = peers.get(m.to)
      if (to === undefined) return
      to.node.step(m)
      work(to)
    })
  const work = (peer: Peer): void => {
    peer.run()
    for (const m of peer.outbox.splice(0)) send(m)
  }
  const tick = (peer: Peer): void => {
    if (peers.get(peer.id) !== peer) return
    peer.node.tick()
    work(peer)
    time.after(tickMs, () => tick(peer))
  }
  for (const peer of peers.values()) time.after(rng.next() * tickMs, () => tick(peer))
  const write = (): void => {
    const leader = peers.get(1)
    if (leader === undefined) return
    leader.node.propose(new Uint8Array([1]))
    work(leader)
    time.after(rng.next() * 2 * writesMs[options.load], write)
  }
  time.after(0, write)

  const killMs = 1_000 + rng.next() * 1_000
  while (time.nowMs < killMs) time.next()
  peers.delete(1)
  if (options.isReported) {
    // As in raftstore/peer/unreachable.ts.
    for (const [turn, peer] of [...peers.values()].entries()) {
      time.after(rng.next() * 20, () => peer.node.reportLeaderLost(turn * 2))
    }
  }
  const isServed = (): boolean => [...peers.values()].some(({ node }) => node.isLeader && node.committedInOwnTerm)
  while (!isServed()) time.next()
  return time.nowMs - killMs
}
