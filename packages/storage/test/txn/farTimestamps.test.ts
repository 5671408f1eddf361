/** A timestamp that is over a minute beyond the scheduler's delays commits only until the scheduler answers. */
import { describe, expect, test } from "bun:test"
import { composeTimestamp, GIVEN_SOURCE, kvrpcpb, services } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { farDistance, HighestTimestamp, spansMax } from "../../src/mvcc/HighestTimestamp.ts"
import { commandOf } from "../../src/runner/commands.ts"
import { makeTxnWorld } from "../support/txns.ts"
import { bytes, text } from "../support/world.ts"

const { methods } = services.Tikv
const { Mutation, Op } = kvrpcpb
const farthest = 2n ** 63n - 1n
const hourMs = 3_600_000
const given = { requestSource: GIVEN_SOURCE }

const settle = async () => {
  for (let turn = 0; turn < 12; turn++) await new Promise(setImmediate)
}

/** After the start, the scheduler issues a timestamp when it is asked, and its answer arrives only through `answer`. */
const makeStage = async (timers) => {
  const scheduler = { ms: 1_000_000, logical: 0, isSilent: false, unanswered: [] }
  const now = () => composeTimestamp(scheduler.ms, ++scheduler.logical)
  const timestamp = Effect.callback<bigint>((resume) => {
    const answer = Effect.succeed(now())
    if (scheduler.isSilent) scheduler.unanswered.push(() => resume(answer))
    else resume(answer)
  })
  const world = await makeTxnWorld({}, { timers, timestamp })
  await settle()
  scheduler.isSilent = true
  /** `reply` is undefined while the request waits. */
  const send = async (name, fields) => {
    const call = { reply: undefined }
    const request = methods[name].request.create({ ...fields, context: { ...world.context(), ...fields.context } })
    world.storage.run(commandOf(methods[name]), request, 0, (reply) => {
      call.reply = reply
    })
    await settle()
    return call
  }
  const answer = async () => {
    scheduler.unanswered.shift()()
    await settle()
  }
  return {
    world,
    scheduler,
    now,
    send,
    answer,
    ahead: (ms) => composeTimestamp(scheduler.ms + ms, 0),
    answerAll: async () => {
      while (scheduler.unanswered.length > 0) await answer()
    },
    read: async (key, version = now(), context = {}) => {
      const { reply } = await send("KvGet", { key: bytes(key), version, context })
      return reply === undefined ? "waits" : reply.error === undefined ? text(reply.value) : "locked"
    },
    /** By default as client-rust sends a commit in one phase. */
    prewrite: (key, startVersion, fields = { tryOnePc: true, useAsyncCommit: true }) => {
      const mutations = [Mutation.create({ key: bytes(key), value: bytes("new") })]
      return send("KvPrewrite", { mutations, primaryLock: bytes(key), lockTtl: 3_000, startVersion, ...fields })
    }
  }
}

const stageTest = (name, body) =>
  test(name, () =>
    Effect.gen(function* () {
      const timers = yield* Clock.Clock
      yield* Effect.promise(async () => {
        const stage = await makeStage(timers)
        await body(stage)
        await stage.world.close()
      })
    }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
  )

const key = bytes("k")
const other = bytes("other")
const status = { primaryKey: key, lockTs: 5n, rollbackIfNotExist: true }
const locking = { primaryLock: other, mutations: [Mutation.create({ op: Op.PessimisticLock, key: other })] }
const inserting = { primaryLock: other, mutations: [Mutation.create({ op: Op.Insert, key: other, value: other })] }

describe.each([
  ["KvGet", "version", (version) => ({ key, version })],
  ["KvGet", "marked version", (version) => ({ key, version, context: given })],
  ["KvBatchGet", "version", (version) => ({ keys: [key], version })],
  ["KvScan", "version", (version) => ({ limit: 1, version })],
  ["KvRead", "version", (version) => ({ keys: [key], version })],
  ["KvScanLock", "max_version", (maxVersion) => ({ maxVersion })],
  ["KvCheckTxnStatus", "caller_start_ts", (callerStartTs) => ({ ...status, callerStartTs })],
  ["KvCheckTxnStatus", "current_ts", (currentTs) => ({ ...status, currentTs })],
  ["KvCheckTxnStatus", "lock_ts", (lockTs) => ({ ...status, lockTs })],
  ["KvCheckSecondaryLocks", "start_version", (startVersion) => ({ keys: [key], startVersion })],
  ["KvCleanup", "start_version", (startVersion) => ({ key, startVersion })],
  ["KvBatchRollback", "start_version", (startVersion) => ({ keys: [key], startVersion })],
  ["KvResolveLock", "start_version", (startVersion) => ({ keys: [key], startVersion })],
  ["KvPrewrite", "start_version", (startVersion) => ({ ...inserting, startVersion })],
  [
    "KvPrewrite",
    "check_ts",
    (checkTs) => ({ ...inserting, startVersion: 5n, reads: kvrpcpb.CheckedReads.create({ checkTs }) })
  ],
  [
    "KvPessimisticLock",
    "for_update_ts",
    (forUpdateTs) => ({ ...locking, startVersion: 5n, forUpdateTs, returnValues: true })
  ]
])("%s", (name, field, fieldsOf) => {
  stageTest(`with a far ${field} is answered, and later commits do not wait`, async (s) => {
    const far = await s.send(name, fieldsOf(s.ahead(hourMs)))
    await s.answerAll()
    expect(far.reply).toMatchObject({ regionError: undefined })
    const { reply } = await s.prewrite("k", s.now())
    expect([reply?.errors, await s.read("k"), s.scheduler.unanswered]).toEqual([[], "new", []])
  })
})

for (const [clock, skewSeconds] of [
  ["right", 0],
  ["an hour slow", -3_600],
  ["an hour fast", 3_600]
]) {
  describe(`with a store's clock that is ${clock}`, () => {
    /** Two hours pass for the scheduler, so the next ordinary timestamp is pending too. */
    const idle = (s) => {
      s.scheduler.ms += 2 * hourMs
      s.world.clock.seconds = s.scheduler.ms / 1_000 + skewSeconds
    }

    stageTest("a commit during the scheduler's answer waits for it, and is visible", async (s) => {
      idle(s)
      await s.read("other", s.ahead(600_000))
      const call = await s.prewrite("k", s.now())
      expect(call.reply).toBeUndefined()
      await s.answerAll()
      expect([call.reply.errors, await s.read("k")]).toEqual([[], "new"])
    })

    stageTest("a client that can fall back does so until the answer, and is not hidden", async (s) => {
      idle(s)
      await s.read("other", s.ahead(600_000))
      const { reply } = await s.prewrite("k", s.now(), { tryOnePc: true, minCommitTs: 1n })
      expect(reply).toMatchObject({ errors: [], onePcCommitTs: 0n })
    })

    stageTest("a commit is above an ordinary read between far ones, also if the answer is minutes old", async (s) => {
      idle(s)
      const startTs = s.now()
      await s.read("k", farthest)
      s.scheduler.ms += 300_000
      const readTs = s.now()
      await s.read("k", readTs)
      await s.read("k", farthest - 1n)
      await s.answer()
      const call = await s.prewrite("k", startTs)
      await s.answerAll()
      expect(call.reply.onePcCommitTs).toBeGreaterThan(readTs)
      expect([await s.read("k", readTs), await s.read("k")]).toEqual(["", "new"])
    })
  })
}

for (const context of [{}, given]) {
  stageTest(
    `a far read does not cover a near one in the future, with context ${JSON.stringify(context)}`,
    async (s) => {
      s.scheduler.ms += hourMs
      s.world.clock.seconds += 3_600
      await s.read("k", farthest, context)
      await s.read("k", s.ahead(60_000), context)
      await s.read("k", s.ahead(62_000), context)
      await s.answerAll()
      const call = await s.prewrite("k", s.now())
      await s.answerAll()
      expect(call.reply.errors[0].abort).toContain("60000 ms in the future")
    }
  )
}

stageTest("a marked read after a far one still makes an older transaction fall back", async (s) => {
  await s.read("other", farthest)
  await s.read("other", s.ahead(30_000), given)
  await s.answerAll()
  expect((await s.prewrite("k", s.now(), { tryOnePc: true, minCommitTs: 1n })).reply.onePcCommitTs).toBe(0n)
})

stageTest("far reads that overtake each answer do not starve a commit, and ordinary ones stay below it", async (s) => {
  const startTs = s.now()
  await s.read("k", farthest)
  const call = await s.prewrite("k", startTs)
  const served = []
  for (let round = 0; round < 6 && call.reply === undefined; round++) {
    await s.read("other", farthest, given)
    await s.read("k", farthest)
    const readTs = s.now()
    if ((await s.read("k", readTs)) === "") served.push(readTs)
    await s.answer()
  }
  expect(served.length).toBeGreaterThan(0)
  expect(call.reply?.onePcCommitTs).toBeGreaterThan(served.at(-1))
  expect(await s.read("k")).toBe("new")
})

stageTest("a commit that ignores pending reads has let none of them see its key", async (s) => {
  await s.read("other", farthest)
  const call = await s.prewrite("k", s.now())
  for (let round = 0; round < 3; round++) {
    await s.read("other", farthest)
    await s.answer()
  }
  s.scheduler.ms += hourMs
  const late = await s.send("KvGet", { key, version: s.now() })
  expect([call.reply, late.reply]).toEqual([undefined, undefined])
  await s.answerAll()
  expect([call.reply.errors, text(late.reply.value)]).toEqual([[], "new"])
})

stageTest("a store that was idle for an hour commits and pushes locks without the scheduler's answer", async (s) => {
  s.scheduler.ms += hourMs
  s.world.clock.seconds += 3_600
  s.world.clock.ms += hourMs
  const [startTs, lockTs, readTs] = [s.now(), s.now(), s.now()]
  await s.read("k", readTs)
  expect((await s.prewrite("k", startTs)).reply.onePcCommitTs).toBe(readTs + 1n)
  await s.prewrite("other", lockTs, { minCommitTs: lockTs + 1n })
  const { reply } = await s.send("KvCheckTxnStatus", { primaryKey: other, lockTs, callerStartTs: readTs })
  expect(reply.action).toBe(kvrpcpb.Action.MinCommitTSPushed)
})

for (const field of ["callerStartTs", "currentTs"]) {
  stageTest(`a far ${field} does not keep a running transaction from committing`, async (s) => {
    const lockTs = s.now()
    await s.prewrite("k", lockTs, { minCommitTs: lockTs + 1n, lockTtl: 2 * hourMs })
    const check = { primaryKey: key, lockTs, callerStartTs: s.now(), currentTs: s.now(), [field]: s.ahead(hourMs) }
    const { reply } = await s.send("KvCheckTxnStatus", check)
    expect(reply.action === kvrpcpb.Action.MinCommitTSPushed).toBe(field === "currentTs")
    const committed = await s.send("KvCommit", { keys: [key], startVersion: lockTs, commitVersion: s.now() })
    expect([committed.reply.error, await s.read("k")]).toEqual([undefined, "new"])
  })
}

stageTest("a rollback that may be far waits for the scheduler, and fails only if it is far", async (s) => {
  s.scheduler.ms += hourMs
  const startVersion = s.now()
  const ordinary = await s.send("KvCleanup", { key, startVersion })
  const far = await s.send("KvCleanup", { key: other, startVersion: s.ahead(hourMs) })
  await s.answerAll()
  expect([ordinary.reply.error, far.reply.error.abort]).toEqual([
    undefined,
    expect.stringContaining("3600000 ms in the")
  ])
  const { reply } = await s.prewrite("k", startVersion, {})
  expect(reply.errors[0].conflict.reason).toBe(kvrpcpb.WriteConflict_Reason.SelfRolledBack)
})

stageTest("a commit with a far start timestamp of its own fails, and holds up no other", async (s) => {
  const far = await s.send("KvPrewrite", { ...inserting, startVersion: s.ahead(hourMs), tryOnePc: true })
  await s.answerAll()
  expect(far.reply.errors[0].abort).toContain("in the future")
  expect((await s.prewrite("other", s.now())).reply.errors).toEqual([])
})

stageTest("a rollback that removes a lock does not wait, and stops a late prewrite of each of its keys", async (s) => {
  const startVersion = s.ahead(hourMs)
  await s.prewrite("other", startVersion, {})
  const { reply } = await s.send("KvBatchRollback", { keys: [key, other], startVersion })
  expect([reply.error, await s.read("other", 2n ** 64n - 1n)]).toEqual([undefined, ""])
  for (const name of ["k", "other"]) {
    const late = await s.prewrite(name, startVersion, { primaryLock: key })
    expect(late.reply.errors[0].conflict.reason).toBe(kvrpcpb.WriteConflict_Reason.SelfRolledBack)
  }
})

stageTest("ResolveLock does not roll back a far transaction that has committed", async (s) => {
  const startVersion = s.ahead(hourMs)
  await s.prewrite("k", startVersion, {})
  await s.send("KvCommit", { keys: [key], startVersion, commitVersion: startVersion + 1n })
  const { reply } = await s.send("KvResolveLock", { keys: [key], startVersion })
  expect(reply.error.abort).toContain("committed")
})

const putting = [Mutation.create({ key, value: key })]
const lockRequests = [
  ["KvPrewrite", (startVersion) => ({ mutations: putting, primaryLock: key, startVersion })],
  ["KvFlush", (startTs) => ({ mutations: putting, primaryKey: key, startTs, generation: 1n })],
  [
    "KvPessimisticLock",
    (startVersion) => ({
      mutations: [Mutation.create({ op: Op.PessimisticLock, key })],
      primaryLock: key,
      startVersion,
      forUpdateTs: startVersion
    })
  ]
]
const yearMs = 365 * 24 * hourMs

for (const [name, fieldsOf] of lockRequests) {
  stageTest(`${name} that starts centuries ahead fails, and leaves no lock`, async (s) => {
    const far = await s.send(name, fieldsOf(farthest))
    await s.answerAll()
    expect(far.reply.errors[0].abort).toContain(`the start timestamp ${farthest} is`)
    expect((await s.prewrite("k", s.now())).reply.errors).toEqual([])
  })

  stageTest(`${name} and its commit do not wait for a silent scheduler whose time has jumped`, async (s) => {
    s.scheduler.ms += 60 * yearMs
    const startVersion = s.now()
    expect((await s.send(name, fieldsOf(startVersion))).reply).toMatchObject({ errors: [] })
    const committed = await s.send("KvCommit", { keys: [key], startVersion, commitVersion: s.now() })
    expect(committed.reply).toMatchObject({ error: undefined, regionError: undefined })
  })

  stageTest(`${name} succeeds if the scheduler has really jumped by centuries`, async (s) => {
    s.scheduler.ms += 200 * yearMs
    const call = await s.send(name, fieldsOf(s.now()))
    await s.answerAll()
    expect(call.reply).toMatchObject({ errors: [], regionError: undefined })
  })
}

stageTest("a commit of the primary key centuries ahead fails, and the transaction can still commit", async (s) => {
  const startVersion = s.now()
  await s.prewrite("k", startVersion, {})
  const far = await s.send("KvCommit", { keys: [key], startVersion, commitVersion: farthest })
  await s.answerAll()
  expect(far.reply.error.abort).toContain(`the commit timestamp ${farthest} is`)
  await s.send("KvCommit", { keys: [key], startVersion, commitVersion: s.now() })
  expect(await s.read("k")).toBe("new")
})

for (const [name, what, fields] of [
  ["KvCommit", "a secondary key", { primaryLock: other }],
  ["KvCommit", "an async commit", { useAsyncCommit: true }],
  ["KvResolveLock", "a secondary key", { primaryLock: other }],
  ["KvResolveLock", "a primary key", {}]
]) {
  stageTest(`${name} finishes ${what} at any timestamp, without the scheduler`, async (s) => {
    const startVersion = s.now()
    await s.prewrite("k", startVersion, fields)
    const { reply } = await s.send(name, { keys: [key], startVersion, commitVersion: farthest })
    expect([reply.error, await s.read("k", farthest)]).toEqual([undefined, "new"])
  })
}

test("a pending timestamp still counts if its request to the scheduler was interrupted", () => {
  const highest = new HighestTimestamp()
  const ordinary = composeTimestamp(hourMs, 7)
  highest.add(ordinary, farDistance)
  highest.onAsked()
  highest.onAsked()
  expect(highest.value).toBe(ordinary)
  highest.onAnswered(ordinary + farDistance)
  expect(highest.value).toBe(ordinary)
})

test("pending timestamps take bounded memory, and a flood of far ones displaces no ordinary one", () => {
  const highest = new HighestTimestamp()
  const ordinary = composeTimestamp(hourMs, 7)
  for (let i = 2 * spansMax; i > 0; i--) {
    highest.add(ordinary + BigInt(i) * 2n * farDistance, farDistance)
    if (i === 10) highest.add(ordinary, farDistance)
  }
  expect([highest.spans, highest.value]).toEqual([spansMax, ordinary + BigInt(4 * spansMax) * farDistance])
  highest.onAsked()
  highest.onAnswered(ordinary + farDistance)
  expect([highest.spans, highest.value]).toEqual([0, ordinary])
})

describe.each([
  ["KvGet", { key }],
  ["KvBatchGet", { keys: [key] }],
  ["KvScan", { limit: 1 }],
  ["KvRead", { keys: [key] }],
  ["KvRead", { limit: 1 }]
])("a marked %s that is about a minute ahead hides no commit", (name, fields) => {
  const read = (s, aheadMs = 61_000) => {
    s.world.clock.seconds = s.scheduler.ms / 1_000
    return s.send(name, { ...fields, version: s.ahead(aheadMs), context: given })
  }
  const passTime = (s) => {
    s.scheduler.ms += 2_000
    s.world.clock.seconds += 2
  }
  const expectNoFutureCommit = async (s) => {
    await s.answerAll()
    const { reply } = await s.prewrite("other", s.now(), { tryOnePc: true, minCommitTs: 1n })
    expect(reply.errors).toEqual([])
    expect(reply.onePcCommitTs).toBeLessThanOrEqual(s.now())
  }

  stageTest("if it is near at once", async (s) => {
    await read(s, 59_000)
    passTime(s)
    await expectNoFutureCommit(s)
  })

  stageTest("if it becomes near while it waits for a commit", async (s) => {
    s.world.clock.seconds = s.scheduler.ms / 1_000
    s.world.router.hold()
    await s.prewrite("k", s.now())
    await read(s)
    await s.answerAll()
    passTime(s)
    s.world.router.release()
    await settle()
    await expectNoFutureCommit(s)
  })

  stageTest("if it becomes near while the scheduler answers", async (s) => {
    await read(s)
    passTime(s)
    await expectNoFutureCommit(s)
  })
})
