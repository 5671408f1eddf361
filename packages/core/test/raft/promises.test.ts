/** The promises on which a lease relies (src/raft/promises.ts). Peer 1 is the voter, and peer 2 leads term 1. */
import { describe, expect, test } from "bun:test"
import { campaignTransfer, MessageType } from "../../src/raft/message.ts"
import { RawNode } from "../../src/raft/rawNode.ts"
import { encodeRound } from "../../src/raft/readOnly.ts"
import { entriesOf, sent, solo, tell } from "./support/solo.ts"

const { append, heartbeat, requestPreVoteResponse, requestVote, requestVoteResponse, timeoutNow } = MessageType
const leader = 2
const other = 3

const follower = (options = {}) => {
  const p = solo({ checkQuorum: true, terms: [1], voteQuietTicks: 0, ...options })
  answerRound(p, 1)
  return p
}
const answerRound = (p, round: number, commit = 1) =>
  tell(p, heartbeat, leader, { context: encodeRound(round), commit })
const order = (p, round: number) => tell(p, timeoutNow, leader, { context: encodeRound(round) })
const askVote = (p, fields = {}) => tell(p, requestVote, other, { term: 2, index: 9, logTerm: 1, ...fields })
const tickUntil = (p, role: string) => {
  for (let ticks = 0; ticks < 2 * p.config.electionTicks && p.node.role !== role; ticks++) p.node.tick()
  sent(p)
  expect(p.node.role).toBe(role)
}

describe("the promise not to vote", () => {
  test("holds in a term that a late response has raised, and ends after the election timeout", () => {
    const p = follower({ random: () => 0.9 })
    tell(p, requestPreVoteResponse, other, { term: 2, reject: true })
    expect(p.node.term).toBe(2)
    for (let ticks = 0; ticks < p.config.electionTicks; ticks++) {
      expect(askVote(p)).toEqual([])
      p.node.tick()
    }
    expect(askVote(p)).toMatchObject([{ type: requestVoteResponse, reject: false }])
  })

  test("passes to the node that replaces a peer", () => {
    const p = follower()
    const start = { id: 1, appliedIndex: 1, voteQuietTicks: 0, promises: p.node.promises }
    p.node = new RawNode(p.config, start, p.storage)
    expect(askVote(p)).toEqual([])
  })

  test("a vote for a transfer does not count in an ordinary campaign of the same term", () => {
    const [vote] = askVote(follower(), { context: campaignTransfer })
    const p = follower()
    tickUntil(p, "candidate")
    tell(p, requestVoteResponse, other, { context: vote.context })
    expect(p.node.role).toBe("candidate")
    tell(p, requestVoteResponse, other)
    expect(p.node.role).toBe("leader")
  })
})

describe("a TimeoutNow", () => {
  test("that a later round has overtaken is ignored after a change of role", () => {
    const p = follower({ preVote: true })
    answerRound(p, 2)
    tickUntil(p, "preCandidate")
    answerRound(p, 1)
    expect(order(p, 1)).toEqual([])
    order(p, 2)
    expect(p.node.role).toBe("candidate")
  })

  test("is compared only with the rounds of its own term", () => {
    for (const hasHeartbeat of [false, true]) {
      const p = follower()
      answerRound(p, 9)
      tell(p, append, leader, { term: 2, index: 1, logTerm: 1 })
      if (hasHeartbeat) answerRound(p, 1)
      order(p, 1)
      expect(p.node.role).toBe("candidate")
    }
  })

  const winsWithoutLeader = (p): boolean => {
    order(p, 5)
    tell(p, requestVoteResponse, other, { context: campaignTransfer })
    return p.node.isLeader
  }
  const restarted = () => {
    const p = follower()
    p.restart()
    answerRound(p, 5)
    return p
  }

  test("needs only a quorum if the peer has not restarted", () => expect(winsWithoutLeader(follower())).toBe(true))

  test.each([false, true])("needs the old leader's answer after a restart (refusal: %p)", (reject) => {
    const p = restarted()
    expect(winsWithoutLeader(p)).toBe(false)
    tell(p, requestVoteResponse, leader, { reject })
    expect(p.node.isLeader).toBe(true)
  })

  test("needs only a quorum again once a heartbeat has committed an entry from after the restart", () => {
    const p = restarted()
    tell(p, append, leader, { index: 1, logTerm: 1, entries: entriesOf([1], 2) })
    answerRound(p, 5, 2)
    expect(winsWithoutLeader(p)).toBe(true)
  })

  test.each([
    [7, true],
    [6, false]
  ])("that returns the run id %p to the run 7 needs only a quorum: %p", (index, wins) => {
    const p = follower()
    p.node = new RawNode(p.config, { id: 1, appliedIndex: 1, runId: 7 }, p.storage)
    expect(answerRound(p, 5)).toMatchObject([{ index: 7 }])
    tell(p, timeoutNow, leader, { context: encodeRound(5), index })
    tell(p, requestVoteResponse, other, { context: campaignTransfer })
    expect(p.node.isLeader).toBe(wins)
  })

  test("needs only a quorum in a term after that of the restart", () => {
    const p = restarted()
    tell(p, heartbeat, leader, { term: 2, context: encodeRound(1), commit: 1 })
    expect(winsWithoutLeader(p)).toBe(true)
  })
})
