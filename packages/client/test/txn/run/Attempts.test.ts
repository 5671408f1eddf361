/** How a call runs its function, and when it runs it again. */
import { describe, expect, test } from "bun:test"
import { AsyncLocalStorage } from "node:async_hooks"
import { Effect, Exit, Fiber } from "effect"
import { callingTransaction } from "../../../src/txn/attempt/runBody.ts"
import type { Nesting } from "../../../src/txn/call/Nesting.ts"
import { conflictOn, failure, refusal, scripted, writing } from "../scripted.ts"

const ways = {
  "a promise": (t, body, options) => t.start(body, options),
  "an Effect": (t, body, options) => {
    const run = (txn) => Effect.tryPromise({ try: async () => body(txn), catch: (error) => error })
    const call = t.client.transaction(run, { attempts: 1, ...options })
    return t.effect(Effect.match(call, { onSuccess: () => "committed", onFailure: (error) => error }))
  }
}

describe.each(Object.entries(ways))("a function that returns %s", (_, start) => {
  const run = (t, body, options = {}) => t.time.until(start(t, body, options))

  test("runs as often as `attempts` allows, and the last conflict names contention", async () => {
    const t = scripted()
    t.on("prewrite", ...Array(9).fill(conflictOn("a", 7n, 2n ** 62n)))
    const error = await run(t, writing("a"), { attempts: 3 })
    expect([error.code, t.requests("prewrite").length]).toEqual(["contention", 3])
    expect(t.storeLog().at(-1)).toBe("pessimisticRollback a")
  })

  test("does not run again after another failure", async () => {
    const t = scripted()
    t.on("prewrite", refusal({ abort: "no" }))
    expect(await run(t, writing("a"), { attempts: 3 })).toMatchObject({ reason: "refused" })
  })

  test("writes nothing if it fails, and its error is passed on", async () => {
    const t = scripted()
    const error = new Error("own")
    expect(
      await run(t, (txn) => {
        txn.put("a", "1")
        return Promise.reject(error)
      })
    ).toBe(error)
    expect(t.log).toEqual([])
  })

  test("is not validated after a failed request", async () => {
    const t = scripted({ isTikv: true })
    const error = failure("unavailable")
    expect(
      await run(t, async (txn) => {
        await t.effect(txn.lock(["a"]))
        return Promise.reject(error)
      })
    ).toBe(error)
    expect(t.storeLog()).toEqual(["pessimisticLock a", "pessimisticRollback a"])
  })

  test("does not commit after a deadlock, even if it has caught the error", async () => {
    const t = scripted()
    t.on("pessimisticLock", refusal({ deadlock: { lockKey: Uint8Array.of(98), lockTs: 7n } }))
    const error = await run(t, (txn) => {
      txn.put("a", "1")
      return t.effect(Effect.exit(txn.lock(["b"])))
    })
    expect([error.reason, t.requests("prewrite")]).toEqual(["conflict", []])
  })

  test("fails with a defect of the commit, instead of never ending", async () => {
    const t = scripted()
    const defect = new TypeError("defect")
    t.pd.timestampAtOnce = () => {
      throw defect
    }
    expect(await t.time.until(start(t, writing("a"), {}).catch((error) => error))).toBe(defect)
  })

  test("cannot read after its end", async () => {
    const t = scripted()
    const attempts = []
    await run(t, (txn) => attempts.push(txn))
    expect(() => attempts[0].put("a", "1")).toThrow("has ended")
  })

  test("is not run by a closed client", async () => {
    const t = scripted()
    await t.close()
    expect(await run(t, () => {})).toMatchObject({ reason: "closed" })
  })

  test.each([[["a"]], [["a", "x"]]])(
    "may write %p of an outer transaction once, but not in its rerun",
    async (keys) => {
      const t = scripted()
      const inner = []
      const outer = async (txn) => {
        await txn.getAsync("b")
        txn.put("a", "1")
        inner.push(await start(t, writing(...keys)))
        if (inner.length === 1) t.on("prewrite", conflictOn("a"))
      }
      // An Effect finds the outer transaction among its services.
      const call = start === ways["a promise"] ? t.start(outer, { attempts: 2 }) : nestedEffects(t, keys, inner)
      await t.time.until(call)
      expect(inner).toMatchObject(["committed", { reason: "invalid-argument" }])
    }
  )
})

const nestedEffects = (t, keys, inner) => {
  const outer = Effect.fnUntraced(function* (txn) {
    yield* txn.get("b")
    txn.put("a", "1")
    const call = t.client.transaction((own) => Effect.sync(() => writing(...keys)(own)))
    inner.push(yield* Effect.match(call, { onSuccess: () => "committed", onFailure: (error) => error }))
    if (inner.length === 1) t.on("prewrite", conflictOn("a"))
  })
  return t.effect(t.client.transaction(outer, { attempts: 2 }))
}

describe("a function that returns a promise", () => {
  test("may throw before its first await, but may not return an Effect", async () => {
    const error = new Error("own")
    const throwing = () => {
      throw error
    }
    expect(await scripted().run(throwing)).toBe(error)
    expect(await scripted().run(() => Effect.sync(() => 1))).toMatchObject({ reason: "invalid-argument" })
  })

  test("runs again in the async context of its call, whichever context has delivered the conflict", async () => {
    const [t, storage, seen] = [scripted(), new AsyncLocalStorage(), []]
    const { runner } = t.parts.routing
    const send = runner.send.bind(runner)
    runner.send = (...args) => storage.run("the connection", send, ...args)
    t.on("prewrite", conflictOn("a"))
    const body = (txn) => {
      seen.push([storage.getStore(), callingTransaction() === txn])
      txn.put("a", "1")
    }
    expect(await storage.run("the call", t.run, body, { attempts: 3 })).toBe("committed")
    expect(seen).toEqual(Array(2).fill(["the call", true]))
  })

  test("finds its transaction, although another one was abandoned and has ended later", async () => {
    const t = scripted()
    await t.run(t.after(200), { timeoutMs: 100 })
    const found = []
    await t.run(async (txn) => {
      await t.time.pause(200)
      found.push(callingTransaction() === txn)
    })
    expect(found).toEqual([true])
  })

  test.each([[["a"]], [["a", "x"]]])(
    "is inner to the calling transaction only until it has committed %p",
    async (keys) => {
      const t = scripted()
      const seen = []
      await t.run(async () => {
        let nesting: Nesting
        await t.start((txn) => {
          nesting = txn.nesting
          seen.push(nesting.isInner)
          writing(...keys)(txn)
        })
        seen.push(nesting.isInner)
      })
      expect(seen).toEqual([true, false])
    }
  )

  test("is not inner to a transaction of another client", async () => {
    const [t, other] = [scripted(), scripted()]
    const seen = []
    await t.run(() => other.start((txn) => seen.push(txn.nesting.isInner)))
    expect(seen).toEqual([false])
  })
})

describe("a function that returns an Effect is interrupted", () => {
  const hanging =
    (events, before = (_txn) => Effect.void) =>
    (txn) =>
      Effect.onInterrupt(Effect.andThen(before(txn), Effect.never), () => Effect.sync(() => events.push("interrupted")))

  test("at the timeout", async () => {
    const [t, events] = [scripted(), []]
    const error = await t.time.until(t.effect(Effect.flip(t.client.transaction(hanging(events), { timeoutMs: 100 }))))
    expect([error.reason, events]).toEqual(["deadline", ["interrupted"]])
  })

  test("if it is abandoned before it first yields", async () => {
    const [t, events, aborter] = [scripted(), [], new AbortController()]
    const call = t.client.transaction(
      hanging(events, () => Effect.sync(() => aborter.abort())),
      aborter
    )
    const error = await t.time.until(t.effect(Effect.flip(call)))
    expect([error.reason, events]).toEqual(["closed", ["interrupted"]])
  })

  test("with its call, and its locks are removed without a validation", async () => {
    const [t, events] = [scripted({ isTikv: true }), []]
    const fiber = await t.effect(Effect.forkDetach(t.client.transaction(hanging(events, (txn) => txn.lock(["a"])))))
    await t.wait(10)
    await t.time.until(t.effect(Fiber.interrupt(fiber)))
    expect([events, t.storeLog()]).toEqual([["interrupted"], ["pessimisticLock a", "pessimisticRollback a"]])
  })
})

test("an interruption during the commit of an Effect waits for the commit", async () => {
  const t = scripted()
  t.on("prewrite", t.after(50))
  const call = t.client.transaction((txn) => Effect.sync(() => writing("a", "x")(txn)))
  const fiber = await t.effect(Effect.forkDetach(call))
  await t.wait(10)
  await t.time.until(t.effect(Fiber.interrupt(fiber)))
  expect([t.time.nowMs, t.storeLog().slice(2).sort()]).toEqual([50, ["commit a", "commit x"]])
})

test("an interruption ends the wait of an Effect for its rerun", async () => {
  const t = scripted()
  t.on("prewrite", conflictOn("a"))
  t.on("pessimisticLock", "silence")
  const fiber = await t.effect(Effect.forkDetach(t.client.transaction((txn) => Effect.sync(() => writing("a")(txn)))))
  await t.wait(10)
  await t.time.until(t.effect(Fiber.interrupt(fiber)))
  expect([t.time.nowMs, Exit.hasInterrupts(fiber.pollUnsafe()), t.parts.reruns.isEmpty]).toEqual([10, true, true])
})
