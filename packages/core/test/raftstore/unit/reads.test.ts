/** The reads that wait at one peer for a read index or for its entry. */
import { describe, expect, test } from "bun:test"
import { TIMESTAMP_MAX } from "@reefkv/wire"
import type { ReadRequest } from "../../../src/raftstore/contract/Router.ts"
import { AnswerBox } from "../../../src/raftstore/state/proposals.ts"
import {
  decodeReadContext,
  encodeReadContext,
  isGivenIn,
  ReadQueue,
  readTsOf
} from "../../../src/raftstore/state/reads.ts"

const fixture = () => {
  const queue = new ReadQueue()
  const answers = new AnswerBox()
  const told = new Map<string, Array<string>>()
  const add = (name: string, deadlineMs = Number.POSITIVE_INFINITY, replicaRead = false): void => {
    const header = { regionId: 1, epoch: { confVer: 1, version: 1 }, peer: undefined, term: 0, deadlineMs }
    const request: ReadRequest = { header, keys: [], replicaRead }
    told.set(name, [])
    queue.add({ request, deadlineMs, answer: (result) => void told.get(name)!.push(result._tag) })
  }
  const all = (): Record<string, ReadonlyArray<string>> => {
    answers.flush()
    return Object.fromEntries(told)
  }
  return { queue, answers, add, all }
}
const notLeader = { _tag: "NotLeader", regionId: 1, leader: undefined } as const

describe("reads that wait", () => {
  test("one read index request is for all waiting reads; they are answered once its index is applied", () => {
    const { queue, add } = fixture()
    add("a")
    add("b")
    queue.onAsked(7, 0)
    add("later")
    queue.onReadState(7, 12)
    expect(queue.takeReadable(11)).toHaveLength(0)
    expect(queue.takeReadable(12)).toHaveLength(2)
    expect(queue.size).toBe(1)
    expect(queue.waiting).toHaveLength(1)
  })

  test("reads after writes wait for these writes, although the read index is lower", () => {
    const { queue, add } = fixture()
    add("a")
    queue.onAsked(7, 0, 15)
    queue.onReadState(7, 12)
    expect(queue.takeReadable(14)).toHaveLength(0)
    expect(queue.takeReadable(15)).toHaveLength(1)
  })

  test("the reply to a request that was repeated is ignored", () => {
    const { queue, add } = fixture()
    add("a")
    queue.onAsked(7, 0)
    expect(queue.reaskOlderThan(0)).toBe(true)
    queue.onReadState(7, 12)
    expect(queue.takeReadable(99)).toHaveLength(0)
    expect(queue.waiting).toHaveLength(1)
  })

  test("a new leader: leader reads are rejected, replica reads request an index again, even if they have one", () => {
    const { queue, answers, add, all } = fixture()
    add("leader, asked")
    add("replica, asked", undefined, true)
    queue.onAsked(1, 0)
    add("leader, indexed")
    add("replica, indexed", undefined, true)
    queue.onAsked(2, 0)
    queue.onReadState(2, 50)
    queue.onLeaderChange(notLeader, answers)
    expect(all()).toEqual({
      "leader, asked": ["NotLeader"],
      "replica, asked": [],
      "leader, indexed": ["NotLeader"],
      "replica, indexed": []
    })
    expect(queue.waiting).toHaveLength(2)
    expect(queue.takeReadable(50)).toHaveLength(0)
    expect(queue.size).toBe(2)
  })

  test("a read whose deadline passes is answered once, in every state", () => {
    const { queue, answers, add, all } = fixture()
    add("indexed", 100)
    queue.onLeaseIndex(50)
    add("asked", 100)
    add("asked, later", 200)
    queue.onAsked(1, 0)
    add("waiting", 100)
    queue.onTime(99, answers)
    expect(Object.values(all()).flat()).toEqual([])
    queue.onTime(100, answers)
    expect(all()).toEqual({
      indexed: ["DeadlineExceeded"],
      asked: ["DeadlineExceeded"],
      "asked, later": [],
      waiting: ["DeadlineExceeded"]
    })
    queue.onReadState(1, 60)
    expect(queue.takeReadable(60)).toHaveLength(1)
    expect(queue.size).toBe(0)
  })

  test("the peer is destroyed: all reads are answered, in every state", () => {
    const { queue, answers, add, all } = fixture()
    add("indexed")
    queue.onLeaseIndex(50)
    add("asked")
    queue.onAsked(1, 0)
    add("waiting")
    queue.clear({ _tag: "RegionNotFound", regionId: 1 }, answers)
    for (const tags of Object.values(all())) expect(tags).toEqual(["RegionNotFound"])
    expect(queue.size).toBe(0)
  })

  test("a read context is valid only for its peer, and only until a restart", () => {
    const context = encodeReadContext(42, 0xdead_beef, 2 ** 40 + 3)
    expect(decodeReadContext(context, 42, 0xdead_beef)).toBe(2 ** 40 + 3)
    expect(decodeReadContext(context, 43, 0xdead_beef)).toBeUndefined()
    expect(decodeReadContext(context, 42, 1)).toBeUndefined()
    expect(decodeReadContext(context.slice(1), 42, 0xdead_beef)).toBeUndefined()
  })
})

describe("what a follower tells its leader about its reads", () => {
  const queueOf = (...requests) => {
    const queue = new ReadQueue()
    for (const request of requests) queue.add({ request, deadlineMs: 1, answer: () => {} })
    return queue
  }

  test("a read of the newest version does not hide the timestamps of the other reads", () => {
    expect(queueOf({ readTs: 7n }, { readTs: TIMESTAMP_MAX }, { readTs: 5n }).waitingTs).toBe(7n)
    expect(queueOf({}, { readTs: TIMESTAMP_MAX }).waitingTs).toBe(TIMESTAMP_MAX)
    expect(queueOf({}).waitingTs).toBe(0n)
  })

  test("one read with a caller-supplied timestamp sets isGiven for the whole request", () => {
    expect(queueOf({ readTs: 5n }, { readTs: 7n, isGiven: true }).hasGivenTs).toBe(true)
    expect(queueOf({ readTs: 5n }).hasGivenTs).toBe(false)
  })

  test.each([false, true])("the context keeps its other fields if isGiven is %p", (isGiven) => {
    const context = encodeReadContext(42, 1, 3, 7n, isGiven)
    expect([decodeReadContext(context, 42, 1), readTsOf(context), isGivenIn(context)]).toEqual([3, 7n, isGiven])
  })
})

test("a read that was refused when its peer halted is not served after the peer resumes", () => {
  const { queue, answers, add } = fixture()
  add("indexed")
  queue.onLeaseIndex(50)
  queue.clear({ _tag: "RegionNotFound", regionId: 1 }, answers)
  expect([queue.takeReadable(50).length, queue.size]).toEqual([0, 0])
})
