/**
 * An idle node frees most of its state in `rest`, and its callers notice no difference. support/World.ts also calls
 * `rest` at random moments.
 */
import { describe, expect, test } from "bun:test"
import { bytes, Cluster, change, unbytes } from "./support/Cluster.ts"

/** Three peers, of which 1 leads; every log is equal, and every peer has answered the last heartbeat round. */
const quietCluster = (config = {}): Cluster => {
  const c = Cluster.of(3, { checkQuorum: true, preVote: true, voteQuietTicks: 0, ...config })
  for (const { node } of c.peers.values()) node.setNow(100)
  c.campaign(1)
  c.propose(1, "a")
  c.beat(1)
  return c
}
/** Omits the two fields that `rest` changes: it resets the election timer, and drops a leader's lease. */
const statuses = (c: Cluster) =>
  [...c.peers.values()].map(({ node }) => ({ ...node.status(), lease: undefined, electionElapsed: 0 }))
const restAll = (c: Cluster): ReadonlyArray<boolean> =>
  [...c.peers.values()].map(({ node }) => {
    node.rest()
    return node.isResting
  })

describe("a resting group", () => {
  test("answers as before, and accepts a proposal", () => {
    const c = quietCluster()
    const before = statuses(c)
    expect(restAll(c)).toEqual([true, true, true])
    expect(statuses(c)).toEqual(before)
    expect(restAll(c)).toEqual([true, true, true])
    expect(c.propose(1, "b")).toBe(true)
    c.beat(1)
    for (const peer of c.peers.values()) expect(peer.appliedData).toEqual(["a", "b"])
    expect(c.node(1).term).toBe(1)
  })

  test("has no lease until a quorum has answered a new heartbeat round", () => {
    const c = quietCluster()
    expect(c.node(1).leaseBasis()).toBe(100)
    restAll(c)
    expect(c.node(1).leaseBasis()).toBeUndefined()
    c.node(1).setNow(200)
    expect(c.node(1).leaseBasis()).toBeUndefined()
    c.beat(1)
    expect(c.node(1).leaseBasis()).toBe(200)
  })

  test("keeps its promise to ignore vote requests, and elects a leader once the promise expires", () => {
    const c = quietCluster()
    restAll(c)
    c.isolate(1)
    c.campaign(2)
    expect(c.leaders).toEqual([1])
    for (let i = 0; i < 30 && c.leaders.length < 2; i++) for (const id of [2, 3]) c.tick(id)
    expect(c.leaders.length).toBe(2)
  })

  test("serves a read", () => {
    const c = quietCluster()
    restAll(c)
    c.node(1).readIndex(bytes("r"))
    c.settle()
    expect(c.peer(1).readStates).toEqual([{ index: c.node(1).commit, context: "r" }])
  })

  test("transfers its leadership: a follower ignores TimeoutNow of an earlier heartbeat round", () => {
    const c = quietCluster()
    c.beat(1)
    restAll(c)
    c.node(1).transferLeader(2)
    c.settle()
    expect(c.leaders).toEqual([2])
  })
})

describe("a node does not rest", () => {
  const leader = (prepare: (c: Cluster) => void): boolean => {
    const c = quietCluster()
    prepare(c)
    return restAll(c)[0]!
  }
  test("while it has a Ready to hand out", () => expect(leader((c) => c.node(1).propose(bytes("b")))).toBe(false))
  test("while a follower lacks an entry", () =>
    expect(
      leader((c) => {
        c.cutLink(1, 3)
        c.propose(1, "b")
      })
    ).toBe(false))
  test("while a follower has not answered the last heartbeat round", () =>
    expect(
      leader((c) => {
        c.cutLink(1, 3)
        c.beat(1)
      })
    ).toBe(false))
  test("while a read waits for a quorum", () =>
    expect(
      leader((c) => {
        c.isolate(1)
        c.node(1).readIndex(bytes("r"))
        c.settle()
      })
    ).toBe(false))
  test("while a committed entry is not applied", () => {
    const c = quietCluster()
    c.node(1).proposeConfChange(bytes("{}"), change("addLearnerNode", 4))
    const ready = c.node(1).ready()
    c.peer(1).persist(ready)
    c.node(1).advanceAppend(ready)
    c.node(1).rest()
    expect(c.node(1).isResting).toBe(false)
    expect(unbytes(ready.entries[0]!.data)).toBe("{}")
  })
  test("as a candidate", () => {
    const c = Cluster.of(3)
    c.isolate(1)
    c.campaign(1)
    expect(restAll(c)).toEqual([false, false, false])
  })
})
