/** Scenarios that check the content and the timing of region heartbeats. They are named after TiKV's tests. */
import type { RegionStatus as KnownRegion } from "@reefkv/scheduler"
import type { Scenarios } from "../calm.ts"

/** A heartbeat interval so long that every heartbeat in a scenario is triggered by a change. */
const seldom = { regionHeartbeatIntervalMs: 60_000 }

export const heartbeats: Scenarios = {
  pending_peers: {
    what: "the scheduler learns at once that a peer waits for its snapshot, and later that the peer has it",
    options: { stores: 4, store: seldom },
    plot: (s, { region: { id }, spares: [late] }) => {
      s.put("k", "1")
      const gate = s.wires.gate((_head, _from, to) => (to === late ? "break" : undefined))
      const peer = s.addPeer("k", late)
      const pending = (): boolean => s.knownRegion(id)?.pendingPeers.some((one) => one.id === peer.id) === true
      s.untilKnown("the peer is reported as pending", pending, 1_000)
      gate.end()
      s.untilKnown("the peer is no longer reported as pending", () => !pending(), 3_000)
      s.holds(late, "k", "1")
    }
  },
  down_peers: {
    what: "a peer is reported as down after `peerDownMs` without messages, and no longer after its return",
    options: { store: { peerDownMs: 500 } },
    plot: (s, { region: { id }, followers: [away] }) => {
      s.put("k", "1")
      const down = (): ReadonlyArray<number> => s.knownRegion(id)?.downPeers.map(({ peer }) => peer?.storeId ?? 0) ?? []
      s.forMs(600)
      s.assert(down().length === 0, "a healthy peer is reported as down")
      s.rng.chance(0.5) ? s.kill(away) : s.isolate(away)
      s.forMs(200)
      s.assert(down().length === 0, "the peer is reported as down too early")
      s.untilKnown("the peer is reported as down", () => down().length === 1 && down()[0] === away.storeId, 2_000)
      s.heal()
      s.start(away)
      s.untilKnown("the peer is no longer reported as down", () => down().length === 0, 2_000)
    }
  },
  region_heartbeat_leader_change: {
    what: "the scheduler learns of a new leader and its term at once, after a transfer and after an election",
    options: { store: seldom },
    plot: (s, { region: { id } }) => {
      const mustKnow = (): void => {
        const { store, status } = s.leader(id)
        const isKnown = (known: KnownRegion) => known.leader?.storeId === store.storeId && known.term === status.term
        s.untilReported(id, isKnown, 500)
      }
      for (let i = 0; i < 3; i++) {
        s.transferLeader("k", s.followers("k")[0])
        mustKnow()
      }
      const { store: old } = s.leader("k")
      s.kill(old)
      s.until("another one leads", () => (s.leads("k")?.store ?? old) !== old)
      mustKnow()
      s.start(old)
    }
  }
}
