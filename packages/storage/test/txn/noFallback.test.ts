/** client-rust cannot fall back to two phases. Its prewrite gets a commit timestamp that is not in the future, or an error. */
import { describe, expect, test } from "bun:test"
import { composeTimestamp, GIVEN_SOURCE, kvrpcpb, services } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { latchedWaitMsMax, schedulerWaitersMax, schedulerWaitMsMax } from "../../src/command/SchedulerWaits.ts"
import { commandOf } from "../../src/runner/commands.ts"
import { makeTxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const { KvCleanup, KvCommit, KvGet, KvPrewrite } = services.Tikv.methods
const { Mutation, Op } = kvrpcpb
const turns = 12

const settle = async () => {
  for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate)
}

/** The scheduler's clock starts with that of the store. While `scheduler.isSilent`, only `answer` lets it answer. */
const makeStage = async (timers, adjust) => {
  const scheduler = { ms: 1_000_000, logical: 0, isSilent: false, asked: 0, unanswered: [] }
  const now = () => composeTimestamp(scheduler.ms, ++scheduler.logical)
  const timestamp = Effect.callback<bigint>((resume) => {
    scheduler.asked++
    // The timestamp is allocated when the request arrives. It is the answer that is late.
    const answer = Effect.succeed(now())
    if (scheduler.isSilent) scheduler.unanswered.push(() => resume(answer))
    else resume(answer)
  })
  const world = await makeTxnWorld({}, { timers, timestamp })
  /** `reply` is undefined while the request waits. */
  const start = (method, fields, deadlineMs = 0) => {
    const call = { reply: undefined }
    const request = method.request.create({ ...fields, context: { ...world.context(), ...fields.context } })
    world.storage.run(commandOf(method), request, deadlineMs, (reply) => {
      expect(call.reply).toBeUndefined()
      call.reply = reply
    })
    return call
  }
  const send = async (method, fields) => {
    const call = start(method, fields)
    await settle()
    return call.reply
  }
  const writing = (key, startVersion, fields) => ({
    mutations: [Mutation.create({ key: bytes(key), value: bytes("new") })],
    primaryLock: bytes(key),
    lockTtl: 3_000,
    startVersion,
    ...fields
  })
  const read = async (key, version = now(), context = {}) => {
    const reply = await send(KvGet, { key: bytes(key), version, context })
    if (reply === undefined) return "waits"
    return reply.error === undefined ? new TextDecoder().decode(reply.value) : "locked"
  }
  return {
    world,
    scheduler,
    now,
    send,
    read,
    /** A read with `snapshot({ timestamp })`. */
    readAt: (key, version) => read(key, version, { requestSource: GIVEN_SOURCE }),
    prewrite: (key, startTs, fields, deadlineMs) => start(KvPrewrite, writing(key, startTs, fields), deadlineMs),
    /** Does what client-rust does with a successful reply, and returns the commit timestamp. */
    finish: async (key, startVersion, { reply }) => {
      expect(reply).toMatchObject({ errors: [], regionError: undefined })
      if (reply.onePcCommitTs > 0n) return reply.onePcCommitTs
      const commitVersion = reply.minCommitTs
      expect((await send(KvCommit, { startVersion, commitVersion, keys: [bytes(key)] })).error).toBeUndefined()
      return commitVersion
    },
    answer: async () => {
      await settle()
      scheduler.unanswered.shift()()
      await settle()
    },
    pass: async (ms) => {
      await settle()
      scheduler.ms += ms
      world.clock.ms += ms
      await adjust(ms)
      await settle()
    }
  }
}

const stageTest = (name, body) =>
  test(name, () =>
    Effect.gen(function* () {
      const timers = yield* Clock.Clock
      const run = Effect.runPromiseWith(yield* Effect.context<never>())
      yield* Effect.promise(async () => {
        const stage = await makeStage(timers, (ms) => run(TestClock.adjust(ms)))
        await body(stage)
        stage.scheduler.isSilent = false
        for (const answer of stage.scheduler.unanswered) answer()
        await settle()
        await stage.world.close()
      })
    }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
  )

describe.each([
  ["async commit", { useAsyncCommit: true }],
  ["one phase", { tryOnePc: true }],
  ["both", { useAsyncCommit: true, tryOnePc: true }]
])("%s", (_, mode) => {
  stageTest("an undisturbed commit does not ask the scheduler", async (s) => {
    s.scheduler.isSilent = true
    const startTs = s.now()
    const call = s.prewrite("k", startTs, mode)
    await settle()
    await s.finish("k", startTs, call)
    expect([await s.read("k"), s.scheduler.unanswered]).toEqual(["new", []])
  })

  stageTest("a commit after a read of the past is visible, and does not change that read", async (s) => {
    const [startTs, readTs] = [s.now(), s.now()]
    await s.readAt("k", readTs)
    const call = s.prewrite("k", startTs, mode)
    await settle()
    await s.finish("k", startTs, call)
    expect([await s.read("k"), await s.readAt("k", readTs)]).toEqual(["new", ""])
  })

  stageTest("an unmarked read some seconds ahead delays the commit, and does not hide it", async (s) => {
    const startTs = s.now()
    await s.read("other", composeTimestamp(s.scheduler.ms + 2_000, 0))
    const call = s.prewrite("k", startTs, mode)
    await s.pass(1_000)
    expect(call.reply).toBeUndefined()
    await s.pass(1_000)
    await s.finish("k", startTs, call)
    expect(await s.read("k")).toBe("new")
  })

  stageTest("an unmarked read half a minute ahead makes the commit fail, with nothing written", async (s) => {
    await s.read("other", composeTimestamp(s.scheduler.ms + 30_000, 0))
    const call = s.prewrite("k", s.now(), mode)
    await settle()
    expect(call.reply.errors[0]?.abort).toContain("in the future")
    expect(await s.read("k", composeTimestamp(s.scheduler.ms + 40_000, 0))).toBe("")
  })

  stageTest("a pessimistic transaction commits after a read of the past", async (s) => {
    const startTs = s.now()
    await s.world.lock(0, "k", { startVersion: startTs, forUpdateTs: startTs })
    await s.readAt("other", s.now())
    const pessimisticActions = [kvrpcpb.PrewriteRequest_PessimisticAction.DO_PESSIMISTIC_CHECK]
    const call = s.prewrite("k", startTs, { ...mode, forUpdateTs: startTs, pessimisticActions })
    await settle()
    await s.finish("k", startTs, call)
    expect(await s.read("k")).toBe("new")
  })

  stageTest("a new leader waits for the scheduler, and commits above the reads of the leader before it", async (s) => {
    const [startTs, readElsewhereTs] = [s.now(), s.now()]
    s.scheduler.isSilent = true
    s.world.router.loseLeadership(1)
    const call = s.prewrite("k", startTs, mode)
    await settle()
    expect(call.reply).toBeUndefined()
    while (s.scheduler.unanswered.length > 0) await s.answer()
    expect(await s.finish("k", startTs, call)).toBeGreaterThan(readElsewhereTs)
    expect(await s.read("k")).toBe("new")
  })

  stageTest("a store whose clock is more than a minute behind commits", async (s) => {
    s.scheduler.ms += 3_600_000
    const startTs = s.now()
    const call = s.prewrite("k", startTs, mode)
    await settle()
    await s.finish("k", startTs, call)
    expect(await s.read("k")).toBe("new")
  })

  stageTest("reads of the past that overtake each answer of the scheduler do not starve the commit", async (s) => {
    const startTs = s.now()
    s.scheduler.isSilent = true
    await s.readAt("k", s.now())
    const call = s.prewrite("k", startTs, mode)
    await settle()
    const overtakingTs = s.now()
    expect(await s.readAt("k", overtakingTs)).toBe("")
    await s.answer()
    // The commit has its timestamp now, so a later read of its key must wait for it.
    expect([await s.readAt("k", s.now()), await s.readAt("other", s.now())]).toEqual(["waits", ""])
    await s.answer()
    await s.finish("k", startTs, call)
    expect([await s.read("k"), await s.readAt("k", overtakingTs)]).toEqual(["new", ""])
  })

  stageTest("a commit waits for a read that is slightly in the future", async (s) => {
    const startTs = s.now()
    await s.readAt("other", composeTimestamp(s.scheduler.ms + 300, 0))
    const call = s.prewrite("k", startTs, mode)
    await s.pass(299)
    expect([call.reply, await s.read("k")]).toEqual([undefined, ""])
    await s.pass(1)
    await s.finish("k", startTs, call)
    expect(await s.read("k")).toBe("new")
  })

  for (const [kind, aheadMs, context] of [
    ["marked", 30_000, { requestSource: GIVEN_SOURCE }],
    ["unmarked", 59_000, {}]
  ]) {
    stageTest(`after a ${kind} read in the future it fails and writes nothing, until that time`, async (s) => {
      await s.read("other", composeTimestamp(s.scheduler.ms + aheadMs, 0), context)
      const refused = s.prewrite("k", s.now(), mode)
      await settle()
      expect(refused.reply.errors[0].abort).toContain(`${aheadMs} ms in the future`)
      expect(await s.read("k", composeTimestamp(s.scheduler.ms + aheadMs, 9))).toBe("")
      s.scheduler.ms += aheadMs + 1
      const startTs = s.now()
      const call = s.prewrite("k", startTs, mode)
      await settle()
      await s.finish("k", startTs, call)
      expect(await s.read("k")).toBe("new")
    })
  }

  stageTest("a read in the future that arrives during the wait hides no commit", async (s) => {
    const startTs = s.now()
    await s.readAt("other", s.now())
    s.scheduler.isSilent = true
    const call = s.prewrite("k", startTs, mode)
    await s.readAt("other", composeTimestamp(s.scheduler.ms + 30_000, 0))
    while (s.scheduler.unanswered.length > 0) await s.answer()
    expect(call.reply.errors[0].abort).toContain("in the future")
    expect(await s.read("k", composeTimestamp(s.scheduler.ms + 40_000, 0))).toBe("")
  })

  for (const deadlineMs of [2_000, 0]) {
    stageTest(`a silent scheduler blocks no key, and the request ends at deadline ${deadlineMs}`, async (s) => {
      const startTs = s.now()
      await s.readAt("other", s.now())
      s.scheduler.isSilent = true
      const call = s.prewrite("k", startTs, mode, deadlineMs)
      await s.pass((deadlineMs || schedulerWaitMsMax) - 1)
      expect([call.reply, await s.read("k"), s.world.storage.stats().latchedKeys]).toEqual([undefined, "", 0])
      await s.pass(1)
      expect(call.reply.regionError.message).toContain("timed out waiting for a timestamp from the scheduler")
      expect(call.reply.regionError.serverIsBusy).toBeUndefined()
      await s.answer()
      expect(await s.read("k")).toBe("")
    })
  }

  stageTest("a scheduler that falls silent while the keys are latched blocks them only briefly", async (s) => {
    const startTs = s.now()
    s.scheduler.isSilent = true
    await s.readAt("other", s.now())
    const call = s.prewrite("k", startTs, mode)
    await settle()
    await s.readAt("other", s.now())
    await s.answer()
    expect(s.world.storage.stats().latchedKeys).toBe(1)
    await s.pass(latchedWaitMsMax)
    const readTs = s.now()
    expect([call.reply, await s.read("k", readTs), s.world.storage.stats().latchedKeys]).toEqual([undefined, "", 0])
    while (s.scheduler.unanswered.length > 0) await s.answer()
    expect(await s.finish("k", startTs, call)).toBeGreaterThan(readTs)
  })

  stageTest("a repeated request gets the first answer, also after a read in the future", async (s) => {
    const startTs = s.now()
    const first = s.prewrite("k", startTs, mode)
    await s.readAt("other", composeTimestamp(s.scheduler.ms + 30_000, 0))
    const second = s.prewrite("k", startTs, mode)
    await settle()
    expect(second.reply).toEqual(first.reply)
    await s.finish("k", startTs, second)
  })

  stageTest("a repeated request fails if an older store has locked its key for two phases", async (s) => {
    const startTs = s.now()
    s.prewrite("k", startTs, {})
    const call = s.prewrite("k", startTs, mode)
    await settle()
    expect(call.reply.errors[0].abort).toContain("already has locks for a commit in two phases")
  })

  stageTest("a rollback during the wait makes the prewrite fail", async (s) => {
    const startTs = s.now()
    await s.readAt("other", s.now())
    s.scheduler.isSilent = true
    const call = s.prewrite("k", startTs, mode)
    await s.send(KvCleanup, { key: bytes("k"), startVersion: startTs })
    await s.answer()
    expect([call.reply.errors[0].conflict.reason, await s.read("k")]).toEqual([
      kvrpcpb.WriteConflict_Reason.SelfRolledBack,
      ""
    ])
  })

  for (const limit of ["minCommitTs", "maxCommitTs"]) {
    stageTest(`a client that sends ${limit} falls back to two phases at once`, async (s) => {
      const startTs = s.now()
      await s.readAt("other", s.now())
      s.scheduler.isSilent = true
      const call = s.prewrite("k", startTs, { ...mode, [limit]: limit === "minCommitTs" ? startTs + 1n : 2n * startTs })
      await settle()
      expect(call.reply).toMatchObject({ errors: [], minCommitTs: 0n, onePcCommitTs: 0n })
      expect(await s.read("k")).toBe("locked")
    })
  }
})

stageTest("waiting commits share requests to the scheduler, and their number is bounded", async (s) => {
  const startTs = s.now()
  await s.readAt("other", s.now())
  s.scheduler.isSilent = true
  const { asked } = s.scheduler
  const calls = Array.from({ length: schedulerWaitersMax + 1 }, (_, i) =>
    s.prewrite(`k${i}`, startTs, { tryOnePc: true })
  )
  await s.pass(1)
  expect(calls.pop().reply.regionError.message).toContain(`${schedulerWaitersMax} commits wait`)
  while (s.scheduler.unanswered.length > 0) await s.answer()
  expect(calls.filter(({ reply }) => !(reply?.onePcCommitTs > startTs))).toEqual([])
  expect(s.scheduler.asked - asked).toBeLessThanOrEqual(2)
  const laterTs = s.now()
  await s.readAt("other", s.now())
  const later = s.prewrite("later", laterTs, { tryOnePc: true })
  await s.answer()
  await s.finish("later", laterTs, later)
})

stageTest("a store that stops answers the commits that wait", async (s) => {
  const startTs = s.now()
  await s.readAt("other", s.now())
  s.scheduler.isSilent = true
  const call = s.prewrite("k", startTs, { useAsyncCommit: true })
  await settle()
  await s.world.close()
  expect(call.reply.regionError.message).toBe("the store is stopping")
})

stageTest("an async commit that has inserted and deleted a key survives the death of its client", async (s) => {
  const startTs = s.now()
  const mutations = [
    Mutation.create({ key: bytes("a"), value: bytes("new") }),
    Mutation.create({ op: Op.CheckNotExists, key: bytes("b") })
  ]
  const call = s.prewrite("a", startTs, { useAsyncCommit: true, mutations, secondaries: [bytes("b")] })
  await settle()
  const { commitVersion } = await s.send(KvCleanup, { key: bytes("a"), startVersion: startTs })
  expect(commitVersion).toBe(call.reply.minCommitTs)
  expect([await s.read("a"), await s.read("b")]).toEqual(["new", ""])
})

stageTest("a repeated one-phase commit succeeds after another write of the key that it has only checked", async (s) => {
  const startTs = s.now()
  const mutations = [
    Mutation.create({ op: Op.CheckNotExists, key: bytes("a") }),
    Mutation.create({ key: bytes("b"), value: bytes("new") })
  ]
  const fields = { useAsyncCommit: true, tryOnePc: true, mutations, secondaries: [bytes("a")] }
  const lost = s.prewrite("b", startTs, fields)
  await settle()
  expect([await s.read("a"), await s.read("b")]).toEqual(["", "new"])
  s.prewrite("a", s.now(), { tryOnePc: true })
  await settle()
  const repeated = s.prewrite("b", startTs, fields)
  await settle()
  expect(repeated.reply).toEqual(lost.reply)
  expect(await s.read("a")).toBe("new")
})

stageTest("a store that is elected again during the wait commits above the reads of the other leader", async (s) => {
  const startTs = s.now()
  await s.readAt("other", s.now())
  s.scheduler.isSilent = true
  const call = s.prewrite("k", startTs, { tryOnePc: true })
  await settle()
  const readElsewhereTs = s.now()
  s.world.router.loseLeadership(1)
  while (s.scheduler.unanswered.length > 0) await s.answer()
  expect(await s.finish("k", startTs, call)).toBeGreaterThan(readElsewhereTs)
})

stageTest("all waits of one request have one end", async (s) => {
  const startTs = s.now()
  await s.readAt("other", s.now())
  s.scheduler.isSilent = true
  const call = s.prewrite("k", startTs, { tryOnePc: true })
  await s.pass(schedulerWaitMsMax - 100)
  await s.readAt("other", s.now())
  await s.answer()
  expect(s.world.storage.stats().latchedKeys).toBe(1)
  await s.pass(100)
  expect(call.reply?.regionError.message).toContain("timed out waiting for a timestamp from the scheduler")
})

stageTest("a read one step ahead of the scheduler's answer delays the commit, without a busy loop", async (s) => {
  const startTs = s.now()
  await s.readAt("other", startTs + 2n)
  const { asked } = s.scheduler
  const call = s.prewrite("k", startTs, { tryOnePc: true })
  await settle()
  expect([call.reply, s.scheduler.asked - asked]).toEqual([undefined, 1])
  await s.pass(50)
  await s.finish("k", startTs, call)
  expect(await s.read("k")).toBe("new")
})

stageTest("a read that the scheduler has confirmed delays no further commit", async (s) => {
  const [firstTs, secondTs] = [s.now(), s.now()]
  await s.readAt("other", s.now())
  s.prewrite("a", firstTs, { tryOnePc: true })
  await settle()
  await s.read("other")
  s.scheduler.isSilent = true
  const call = s.prewrite("b", secondTs, { tryOnePc: true })
  await settle()
  await s.finish("b", secondTs, call)
})

stageTest("client-go keeps its async commit on a store with a slow clock, and locks no checked key", async (s) => {
  s.scheduler.ms += 5_000
  const startTs = s.now()
  const mutations = [
    Mutation.create({ key: bytes("a"), value: bytes("new") }),
    Mutation.create({ op: Op.CheckNotExists, key: bytes("b") })
  ]
  const call = s.prewrite("a", startTs, { useAsyncCommit: true, mutations, minCommitTs: startTs + 1n })
  await settle()
  expect(call.reply.minCommitTs).toBeGreaterThan(startTs)
  s.prewrite("b", s.now(), { tryOnePc: true })
  await settle()
  expect([await s.read("a"), await s.read("b")]).toEqual(["locked", "new"])
})

for (const [client, txnSize, lockCount] of [
  ["client-rust", 2n ** 64n - 1n, 1],
  ["another client", 0n, 0]
]) {
  stageTest(`a check by ${client} that lists no secondaries leaves ${lockCount} locks`, async (s) => {
    const mutations = [Mutation.create({ op: Op.CheckNotExists, key: bytes("b") })]
    const call = s.prewrite("a", s.now(), { useAsyncCommit: true, mutations, txnSize })
    const { locks } = await s.send(services.Tikv.methods.KvScanLock, { maxVersion: s.now(), limit: 10 })
    expect([call.reply.errors, locks.length]).toEqual([[], lockCount])
  })
}
