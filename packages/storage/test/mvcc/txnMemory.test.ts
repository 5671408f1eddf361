/** What a store remembers about transactions, and the bounds of that memory. */
import { describe, expect, mock, test } from "bun:test"
import { appendTimestamp, composeTimestamp, KEYSPACE_ID_NONE, kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import { farDistance, HighestTimestamp, spansMax } from "../../src/mvcc/HighestTimestamp.ts"
import { RefusedCommits } from "../../src/mvcc/RefusedCommits.ts"
import { SafePoints } from "../../src/mvcc/SafePoints.ts"
import { TxnMemory } from "../../src/mvcc/TxnMemory.ts"
import { VersionBounds } from "../../src/mvcc/VersionBounds.ts"
import { bytes } from "../support/world.ts"

const second = composeTimestamp(1_000, 0)

describe("the highest timestamp", () => {
  const pending = (...all: ReadonlyArray<bigint>): HighestTimestamp => {
    const highest = new HighestTimestamp()
    for (const ts of all) highest.add(ts, 0n)
    return highest
  }

  test("a timestamp is pending only above the limit and above the highest known one", () => {
    const highest = new HighestTimestamp()
    expect([highest.add(10n, 10n), highest.add(10n, 5n), highest.spans]).toEqual([false, false, 0])
    expect([highest.add(11n, 10n), highest.near, highest.pending, highest.value]).toEqual([true, 10n, 11n, 11n])
  })

  test("timestamps share a span within a second of its lowest one", () => {
    const series = [
      [1n, 1n],
      [1n, second],
      [1n, second + 1n],
      [2n, 1n],
      [1n, 9n, 5n]
    ]
    expect(series.map((all) => pending(...all).spans)).toEqual([1, 1, 2, 2, 1])
    expect(pending(1n, 9n, 5n).pending).toBe(9n)
  })

  test("beyond the limit the highest spans are merged", () => {
    const highest = pending(...Array.from({ length: spansMax + 1 }, (_, i) => BigInt(i + 1) * second))
    const top = BigInt(spansMax + 1) * second
    expect([highest.spans, highest.pending]).toEqual([spansMax, top])
    highest.add(top, 0n)
    highest.onAsked()
    highest.onAnswered(top - 1n)
    expect(highest.value).toBe(top - 1n)
  })

  test.each([
    [9n, 0n],
    [10n, 10n],
    [15n, 15n],
    [21n, 20n]
  ])("the answer %d settles a span from 10 to 20 at %d", (nearMax, near) => {
    const highest = pending(10n, 20n)
    highest.onAsked()
    expect([highest.spans, highest.pending]).toEqual([1, 20n])
    highest.onAnswered(nearMax)
    expect([highest.near, highest.spans]).toEqual([near, 0])
  })

  test.each([
    [19n, 0n, 20n],
    [20n, 20n, 0n]
  ])("the answer %d to an earlier question drops no timestamp", (nearMax, near, left) => {
    const highest = pending(20n)
    highest.onAnswered(nearMax)
    expect([highest.near, highest.pending]).toEqual([near, left])
  })

  test("the timestamps of an unanswered question count as near", () => {
    const highest = pending(20n)
    highest.onAsked()
    highest.onAsked()
    expect([highest.near, highest.spans]).toEqual([20n, 0])
  })
})

describe("the memory of a store", () => {
  test("a far read asks the scheduler, whose answer drops the read", () => {
    const memory = new TxnMemory()
    memory.onPending = mock()
    memory.onRead(TIMESTAMP_MAX, true)
    memory.onRead(5n)
    memory.onRead(5n, true)
    expect([memory.maxTs, memory.givenTs, memory.hasPending]).toEqual([5n, 0n, false])
    const far = 2n * farDistance
    memory.onRead(far, true)
    expect(memory.onPending).toHaveBeenCalledTimes(1)
    expect([memory.maxTs, memory.givenTs, memory.pendingTs, memory.hasPending]).toEqual([far, far, far, true])
    memory.onSchedulerAsked()
    memory.onSchedulerAnswer(9n)
    memory.onSchedulerTs(8n)
    expect([memory.maxTs, memory.givenTs, memory.hasPending]).toEqual([9n, 0n, false])
    expect([memory.schedulerTs, memory.nearMax]).toEqual([9n, farDistance + 9n])
  })

  test("the newest 16,384 commits are remembered, and a duplicate takes no place", () => {
    const memory = new TxnMemory()
    for (let ts = 1n; ts <= 16_384n; ts++) memory.onCommitted(ts)
    memory.onCommitted(7n)
    expect(memory.isCommitted(1n)).toBe(true)
    memory.onCommitted(20_000n)
    expect([1n, 2n, 20_000n].map((ts) => memory.isCommitted(ts))).toEqual([false, true, true])
  })

  test("the oldest read holds back the cluster's safe point, unless its keyspace has its own", () => {
    const memory = new TxnMemory(true)
    memory.onSafePoints([{ keyspaceId: 1, ts: 1n }])
    for (const [ts, id] of [
      [7n, 2],
      [8n, 2],
      [3n, 1]
    ] as const)
      memory.onUse(ts, inKeyspace(id, "k"))
    expect(memory.oldestUse).toBe(7n)
  })
})

test("readers wait after two refusals of a commit, until 4,096 newer transactions were refused", () => {
  const refused = new RefusedCommits()
  const refuse = (startTs: bigint, attemptedCommitTs: bigint) =>
    refused.onRefused(kvrpcpb.CommitTsExpired.create({ startTs, attemptedCommitTs, minCommitTs: 20n }))
  refuse(1n, 10n)
  refuse(1n, 19n)
  expect(refused.mayPush(1n)).toBe(true)
  refuse(1n, 20n)
  for (let startTs = 2n; startTs <= 4_096n; startTs++) refuse(startTs, 10n)
  expect(refused.mayPush(1n)).toBe(false)
  refuse(5_000n, 10n)
  expect(refused.mayPush(1n)).toBe(true)
})

const inKeyspace = (id: number, key = ""): Uint8Array => Uint8Array.of(0x78, 0, 0, id, ...bytes(key))

describe("safe points", () => {
  const all = [
    { keyspaceId: KEYSPACE_ID_NONE, ts: 10n },
    { keyspaceId: 1, ts: 5n },
    { keyspaceId: 2, ts: 20n }
  ]
  const points = new SafePoints(true).raised(all)

  test("they only rise, and stay the same object otherwise", () => {
    expect(points.raised([...all, { keyspaceId: 2, ts: 19n }])).toBe(points)
    const raised = points.raised([
      { keyspaceId: 1, ts: 30n },
      { keyspaceId: 1, ts: 25n }
    ])
    expect([raised.at(1), raised.highest, points.at(1), points.highest]).toEqual([30n, 30n, 5n, 20n])
  })

  test("keys have the highest safe point of their keyspaces", () => {
    const ofKeys = (...ids: Array<number>) => points.ofKeys(ids.map((id) => inKeyspace(id, "k")))
    expect([ofKeys(1), ofKeys(3), ofKeys(2, 1), ofKeys()]).toEqual([5n, 10n, 20n, 0n])
    expect(points.scopeOf(undefined)).toBe(KEYSPACE_ID_NONE)
    expect(new SafePoints(true).raised([all[1]]).scopeOf(inKeyspace(1))).toBe(1)
  })

  test("a range has its keyspace's safe point only if it ends within that keyspace", () => {
    const ends = [inKeyspace(1, "z"), inKeyspace(2), inKeyspace(2, "a"), bytes("")]
    expect(ends.map((end) => points.ofRange({ start: inKeyspace(1), end }))).toEqual([5n, 5n, 20n, 20n])
    expect(points.ofRange({ start: bytes(""), end: inKeyspace(1, "z") })).toBe(20n)
  })

  test("without API V2, keys have no keyspace", () => {
    const plain = new SafePoints(false).raised(all)
    expect([plain.ofKeys([inKeyspace(1)]), plain.ofRange({ start: bytes(""), end: bytes("") })]).toEqual([10n, 10n])
  })
})

test("version bounds rise with puts of the write family only, and never fall", () => {
  const bounds = new VersionBounds()
  const put = (key: string, ts: bigint, cf = "write") => ({ type: "put", cf, key: appendTimestamp(bytes(key), ts) })
  bounds.onWrites([put("a", 30n), put("b", 20n), put("b", 15n), put("c", 90n, "default")])
  bounds.onWrites([
    { ...put("c", 90n), type: "delete" },
    { ...put("c", 90n), key: bytes("raw") }
  ])
  const { hasNoneAfter, isBefore } = bounds.above(10n)
  const cases = [
    ["a", 30n],
    ["a", 31n],
    ["b", 20n],
    ["b", 21n],
    ["c", 10n],
    ["c", 11n]
  ] as const
  expect(cases.map(([key, ts]) => isBefore(bytes(key), ts))).toEqual([false, true, false, true, false, true])
  expect([hasNoneAfter(29n), hasNoneAfter(30n), bounds.above(undefined).hasNoneAfter(30n)]).toEqual([
    false,
    true,
    false
  ])
})
