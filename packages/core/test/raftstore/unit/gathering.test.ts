/** Tests when a store holds back writes and entries. The simulator's `severalLeaders.ts` measures the savings. */
import { expect, test } from "bun:test"
import { eraftpb, raft_serverpb } from "@reefkv/wire"
import {
  busyMs,
  Gathering,
  gatheredBytesMax,
  gatheredWritesMax,
  pauseMs,
  roundMsMax,
  timeoutsMax
} from "../../../src/raftstore/state/Gathering.ts"

const writes = (count: number) => Array.from({ length: count }, (_, id) => ({ type: "write", id }))
const entriesOf = (storeId: number) => ({
  type: "raft",
  messages: [
    raft_serverpb.RaftMessage.create({
      fromPeer: { id: storeId, storeId, role: 0, isWitness: false },
      message: eraftpb.Message.create({ msgType: eraftpb.MessageType.MsgAppend, entries: [eraftpb.Entry.create()] })
    })
  ]
})
const timeout = { type: "roundTimeout" }

/** A store that has had `usual` writes in each round, and has also received entries from `leaders`. */
const underLoad = (usual: number, leaders = [2, 3], writeMs = 2) => {
  const open = { count: usual, bytes: 0 }
  const gathering = new Gathering(open)
  const time = { ms: 0 }
  const select = (...taken) => gathering.select(taken, time.ms, false)
  const round = () => {
    select(...leaders.map(entriesOf), ...writes(usual))
    gathering.onCommitted(writeMs)
    gathering.stopWaiting(true)
  }
  for (let i = 0; i < 100; i++) round()
  return { gathering, open, time, select, round }
}

test("a round holds writes until most have arrived, and then waits for the entries of the other leaders", () => {
  const { gathering, select } = underLoad(20)
  const all = writes(15)
  expect(select(...all.slice(0, 14))).toEqual([])
  expect(select(all[14])).toEqual(all)
  select(entriesOf(2))
  expect(gathering.awaitsEntries).toBe(true)
  select(entriesOf(3))
  expect(gathering.awaitsEntries).toBe(false)
})

test("only Raft messages overtake a held write", () => {
  const { gathering, select } = underLoad(20)
  const [write] = writes(1)
  const entries = entriesOf(2)
  expect(select(write, entries)).toEqual([entries])
  expect(select({ type: "read" })).toEqual([write, { type: "read" }])
  expect(gathering.awaitsEntries).toBe(false)
})

test.each([
  ["a single caller", () => underLoad(1)],
  ["a few callers", () => underLoad(7)],
  ["the only leader", () => underLoad(64, [])],
  ["very many writes", () => underLoad(2 * gatheredWritesMax)]
])("nothing waits for %s", (_, start) => {
  const { gathering, select } = start()
  expect(select(...writes(1))).toHaveLength(1)
  expect(gathering.awaitsEntries).toBe(false)
  expect(gathering.deadlineMs).toBeUndefined()
})

test("nothing waits if writes are large, if the store stops, or if its own load has ended", () => {
  const large = underLoad(20)
  large.open.bytes = gatheredBytesMax + 1
  expect(large.select(...writes(1))).toHaveLength(1)
  expect(underLoad(20).gathering.select(writes(1), 0, true)).toHaveLength(1)
  const ended = underLoad(20)
  ended.time.ms += busyMs + 1
  ended.select(entriesOf(2))
  expect(ended.gathering.awaitsEntries).toBe(false)
  expect(ended.select(...writes(1))).toHaveLength(1)
})

test("a round's timeout scales with the write latency, up to a bound", () => {
  for (const [writeMs, limitMs] of [
    [2, 4],
    [500, roundMsMax]
  ]) {
    const { gathering, select } = underLoad(20, [2, 3], writeMs)
    select(...writes(1))
    expect(gathering.deadlineMs).toBeCloseTo(limitMs)
    expect(select(timeout)).toHaveLength(2)
  }
})

test("after a timeout, the next round does not wait for the leader that was missing", () => {
  const { gathering, select } = underLoad(20)
  select(...writes(20), entriesOf(2))
  gathering.startWaiting(0)
  select(timeout)
  gathering.stopWaiting(true)
  select(...writes(20))
  expect(gathering.awaitsEntries).toBe(true)
  select(entriesOf(2))
  expect(gathering.awaitsEntries).toBe(false)
})

test("gathering pauses when rounds keep timing out, and starts again later", () => {
  const { gathering, round, select, time } = underLoad(20)
  for (let i = 0; i < timeoutsMax; i++) {
    expect(select(entriesOf(2), ...writes(1))).toHaveLength(1)
    select(timeout)
    gathering.stopWaiting(true)
  }
  for (; time.ms < pauseMs; time.ms += 10) {
    round()
    expect(select(...writes(1))).toHaveLength(1)
  }
  round()
  expect(select(...writes(1))).toEqual([])
})
