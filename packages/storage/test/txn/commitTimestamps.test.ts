import { describe, expect, test } from "bun:test"
import { composeTimestamp, GIVEN_SOURCE, kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { CommitTimestamps } from "../../src/command/CommitTimestamps.ts"
import { TxnMemory } from "../../src/mvcc/TxnMemory.ts"
import { kvRead } from "../../src/txn/read.ts"
import { makeTxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

/** From a client that can fall back to two phases. The others are in noFallback.test.ts. */
const onePhase = { tryOnePc: true, minCommitTs: 1n }
/** The clock of the test store shows second 1000. Calculated timestamps may be up to a minute ahead of it. */
const now = Number(composeTimestamp(1_000_000, 0))

describe("a commit in one phase", () => {
  test("has a timestamp above every read that was served", async () => {
    const world = await makeTxnWorld()
    expect(await world.get("k", 900)).toBeUndefined()
    const { errors, onePcCommitTs } = await world.prewrite(100, { k: "new" }, onePhase)
    expect(errors).toEqual([])
    expect(onePcCommitTs).toBe(901n)
    expect(await world.get("k", 900)).toBeUndefined()
    expect(await world.get("k", 901)).toBe("new")
    await world.close()
  })

  test("is seen by reads that arrive before it is applied; they wait", async () => {
    const world = await makeTxnWorld()
    const ends: Array<string> = []
    world.router.hold()
    const written = world.prewrite(100, { a: "1", b: "1" }, onePhase).then(() => ends.push("written"))
    const reads = [
      world.get("a", 500).then((value) => ends.push(`get a at 500: ${value}`)),
      world.scan(500).then((pairs) => ends.push(`scan at 500: ${pairs}`)),
      world.get("c", 500).then((value) => ends.push(`get c at 500: ${value}`)),
      world.get("a", 100).then((value) => ends.push(`get a at 100: ${value}`))
    ]
    await Promise.all(reads.slice(2))
    expect(ends).toEqual(["get c at 500: undefined", "get a at 100: undefined"])
    world.router.release()
    await Promise.all([written, ...reads])
    expect(ends.slice(2).sort()).toEqual(["get a at 500: 1", "scan at 500: a=1,b=1", "written"])
    await world.close()
  })

  test("becomes one in two phases after a read far in the future", async () => {
    const world = await makeTxnWorld()
    await world.get("k", 10 * now)
    const { errors, onePcCommitTs } = await world.prewrite(now, { k: "new" }, onePhase)
    expect({ errors, onePcCommitTs }).toEqual({ errors: [], onePcCommitTs: 0n })
    expect((await world.commit(now, now + 1, ["k"])).error).toBeUndefined()
    expect(await world.get("k", now + 1)).toBe("new")
    await world.close()
  })
})

describe("after a read at a timestamp that a program has passed in", () => {
  const givenIn = (world) => ({ context: { ...world.context(), requestSource: GIVEN_SOURCE } })

  test.each([
    [499, 500, 501n],
    [500, 500, 501n],
    [501, 500, 0n]
  ])("of %d, a transaction that started at %d gets the commit timestamp %p", async (readTs, startTs, commitTs) => {
    const world = await makeTxnWorld()
    await world.get("k", readTs, givenIn(world))
    expect((await world.prewrite(startTs, { k: "new" }, onePhase)).onePcCommitTs).toBe(commitTs)
    await world.close()
  })

  test("a transaction commits in one phase only if its minimum commit timestamp is above that timestamp", async () => {
    const world = await makeTxnWorld()
    await world.get("k", 900, givenIn(world))
    const commitTsOf = async (key, minCommitTs) =>
      (await world.prewrite(500, { [key]: "new" }, { ...onePhase, minCommitTs })).onePcCommitTs
    expect([await commitTsOf("k", 900n), await commitTsOf("l", 901n)]).toEqual([0n, 901n])
    await world.close()
  })

  test("a pessimistic transaction commits in one phase only if it has locked after that timestamp", async () => {
    const world = await makeTxnWorld()
    await world.get("k", 900, givenIn(world))
    const commitTsOf = async (key, forUpdateTs) =>
      (await world.prewrite(500, { [key]: "new" }, { ...onePhase, forUpdateTs })).onePcCommitTs
    expect([await commitTsOf("k", 899n), await commitTsOf("l", 900n)]).toEqual([0n, 901n])
    await world.close()
  })

  test("a serializable transaction commits in one phase only if it checks its reads after that timestamp", async () => {
    const world = await makeTxnWorld()
    await world.get("k", 900, givenIn(world))
    const commitTsOf = async (key, checkTs) => {
      const reads = kvrpcpb.CheckedReads.create({ keys: [bytes("read")], readTs: 500n, checkTs })
      return (await world.prewrite(500, { [key]: "new" }, { reads })).onePcCommitTs
    }
    expect([await commitTsOf("k", 899n), await commitTsOf("l", 900n)]).toEqual([0n, 901n])
    await world.close()
  })

  test("a read of the newest version does not count", async () => {
    const world = await makeTxnWorld()
    await world.get("k", 0, { ...givenIn(world), version: TIMESTAMP_MAX })
    expect((await world.prewrite(500, { k: "new" }, onePhase)).onePcCommitTs).toBe(501n)
    await world.close()
  })

  test("KvRead counts like the other reads", async () => {
    const world = await makeTxnWorld()
    await world.call(kvRead, kvrpcpb.ReadRequest.create({ ...givenIn(world), keys: [bytes("k")], version: 900n }))
    expect((await world.prewrite(500, { k: "new" }, onePhase)).onePcCommitTs).toBe(0n)
    await world.close()
  })

  test("a transaction still commits in one phase if the scheduler is known to have passed that timestamp", async () => {
    const world = await makeTxnWorld()
    await world.get("k", 900)
    await world.get("k", 800, givenIn(world))
    expect((await world.prewrite(500, { k: "new" }, onePhase)).onePcCommitTs).toBe(901n)
    await world.get("k", 1_000, givenIn(world))
    expect((await world.prewrite(600, { l: "new" }, { ...onePhase, minCommitTs: 1_001n })).onePcCommitTs).toBe(1_001n)
    await world.close()
  })
})

describe("calculated timestamps after a change of leaders", () => {
  /** The scheduler answers when the test calls `answer`. */
  const makeLeaders = () => {
    const memory = new TxnMemory()
    const answers: Array<(ts: bigint) => void> = []
    const takeTimestamp = Effect.callback<bigint>((resume) => void answers.push((ts) => resume(Effect.succeed(ts))))
    const commits = new CommitTimestamps(
      memory,
      takeTimestamp,
      () => 1_000,
      (effect) => Effect.runFork(effect)
    )
    const answer = async (ts: bigint) => {
      await settled()
      answers.shift()?.(ts)
      await settled()
    }
    return { memory, commits, answer, answers }
  }
  const settled = () => new Promise((resolve) => setImmediate(resolve))
  const leads = { isLeader: true }

  test("none until the scheduler has given a timestamp, which is above all reads of the leader before", async () => {
    const { answer, commits, memory } = makeLeaders()
    commits.onRole(7, leads)
    expect(commits.max(7)).toBe(0n)
    await answer(5_000n)
    expect(commits.max(7)).toBeGreaterThan(0n)
    expect(memory.maxTs).toBe(5_000n)
  })

  test("a timestamp that was requested in an earlier leadership does not count", async () => {
    const { answer, answers, commits } = makeLeaders()
    commits.onRole(7, leads)
    await settled()
    commits.onRole(7, { isLeader: false })
    commits.onRole(7, leads)
    await answer(5_000n)
    expect(commits.max(7)).toBe(0n)
    await answer(6_000n)
    expect(commits.max(7)).toBeGreaterThan(0n)
    expect(answers).toEqual([])
    expect(commits.unready).toBe(0)
  })

  test("a read by another replica keeps its mark as a given timestamp", () => {
    const { commits, memory } = makeLeaders()
    commits.onReplicaRead(7, 500n, () => {}, true)
    commits.onReplicaRead(7, 600n, () => {})
    expect(memory.givenTs).toBe(500n)
  })

  test("a read by another replica waits for the commits under way, and later commits are above it", () => {
    const { commits, memory } = makeLeaders()
    const ends: Array<string> = []
    const commit = commits.begin(7, ["k"], 100n)
    expect(commits.onReplicaRead(7, 500n, () => ends.push("asked again"))).toBe(false)
    expect(memory.maxTs).toBe(500n)
    expect(commits.onReplicaRead(8, 500n, () => {})).toBe(true)
    expect(commits.onReplicaRead(7, 100n, () => {})).toBe(true)
    commits.end(commit)
    expect(ends).toEqual(["asked again"])
    expect(commits.onReplicaRead(7, 500n, () => {})).toBe(true)
  })
})

test("a read waits for a commit under way only if it reads one of its keys", () => {
  const commits = new CommitTimestamps(new TxnMemory(), Effect.never, () => 0, Effect.runFork)
  commits.begin(7, ["m", "c", "x"], 100n)
  const waits = (keys, ...ranges) =>
    commits.blocking(7, {
      ts: 500n,
      keys: keys.map(bytes),
      ranges: ranges.map(([start, end]) => ({ start: bytes(start), end: bytes(end) }))
    }) !== undefined
  expect(["a", "c", "cc", "m", "x", "y"].filter((key) => waits(["b", key]))).toEqual(["c", "m", "x"])
  expect([waits([], ["", "c"]), waits([], ["d", "m"]), waits([], ["y", ""])]).toEqual([false, false, false])
  expect([waits([], ["", "d"]), waits([], ["a", "b"], ["m", "n"]), waits([], ["x", ""])]).toEqual([true, true, true])
})

test("commits under way can end in any order, and outlast the leadership", () => {
  const commits = new CommitTimestamps(new TxnMemory(), Effect.never, () => 0, Effect.runFork)
  const keys = ["a", "b", "c"]
  const [a, b, c] = keys.map((key) => commits.begin(1, [key], 5n))
  const blocked = () => keys.filter((key) => commits.blocking(1, { ts: 9n, keys: [bytes(key)], ranges: [] }))
  commits.onRole(1, { isLeader: false })
  const left = [b, a, c].map((commit) => {
    commits.end(commit)
    return blocked()
  })
  expect(left).toEqual([["a", "c"], ["c"], []])
})

test("the highest calculated timestamp follows the clock", async () => {
  let nowSeconds = 1
  const commits = new CommitTimestamps(new TxnMemory(), Effect.succeed(1n), () => nowSeconds++, Effect.runFork)
  commits.onRole(1, { isLeader: true })
  await Effect.runPromise(commits.nextTimestamp)
  expect([commits.max(1), commits.max(1)]).toEqual([composeTimestamp(61_000, 0), composeTimestamp(62_000, 0)])
})

test("a leadership begins at its first timestamp, without the margin of its floor", async () => {
  const commits = new CommitTimestamps(new TxnMemory(), Effect.succeed(100n), () => 0, Effect.runFork)
  expect(commits.ledAt(1, 100n)).toBe(false)
  commits.onRole(1, { isLeader: true })
  await Effect.runPromise(commits.nextTimestamp)
  expect([commits.ledAt(1, 99n), commits.ledAt(1, 100n)]).toEqual([false, true])
})
