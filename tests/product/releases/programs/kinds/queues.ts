/** Programs of one queue. Their consumers run one job at a time, so the order of the jobs is compared too. */
import type { Library } from "../schemas/libraries.ts"
import { Model } from "../schemas/Model.ts"
import type { Program } from "../side/Program.ts"
import { queueName } from "../side/stored.ts"
import { pause } from "../side/virtualClock.ts"
import { brief, isRealTime } from "../side/way.ts"
import { firstWrite } from "../Trace.ts"
import { ignoreError } from "./rows.ts"

const idOf = (p: Program): string => p.rng.pick(["a", "b", "c"])
const groupOf = (p: Program): string => p.rng.pick(["g", "h"])

const sendOptions = (p: Program) => {
  if (p.mistake(0.05))
    return p.rng.pick([{ priority: 101 }, { delay: 5 }, { id: "" }, { keepId: "1h" }, { dely: "1s" }])
  return {
    ...p.some({ group: groupOf(p), priority: p.rng.pick([-1, 5]) }),
    ...p.rng.pick([
      {},
      {},
      {},
      { delay: brief("1s") },
      { delay: "1h" },
      { at: new Date(Date.now() + (isRealTime ? 4_500_000 : 2_000)) }
    ]),
    ...p.rng.pick([{}, { id: idOf(p) }, { id: idOf(p), keepId: "1h" }])
  }
}

const consumeOptions = (p: Program) => ({
  attempts: 2,
  ...p.rng.pick([{ retry: "100ms", jitter: 0 }, { backoff: (attempt) => `${attempt * 150}ms` }]),
  ...p.some({ concurrency: 1, groupConcurrency: 1, lease: "10s", signal: new AbortController().signal }),
  ...(p.mistake(0.05) && p.rng.pick([{ concurrency: 0 }, { retry: 5 }]))
})

/** What a handler does in its first call. Later calls return at once. */
const handlers = (p: Program, jobs, model: Model) => ({
  returns: ignoreError,
  throws: () => Promise.reject(new Error("failed")),
  "gives up": () => Promise.reject(p.unrecoverable("declined")),
  postpones: (job) => job.postpone(p.rng.pick(["300ms", "1h", new Date(Date.now() + 300)])),
  "postpones in a transaction": (job) => p.db.transaction((tx) => job.postpone("300ms", tx)),
  "is done in a transaction": (job) =>
    p.db.transaction(async (tx) => {
      await tx.add("done", 1n)
      await tx.in(jobs).send(p.rng.pick([job.value, { ...job.value }]))
      await job.done(tx)
      if (p.mistake(0.3)) throw new Error("rolled back")
    }),
  "sends a successor": (job) => job.again(p.rng.pick([job.value, model.input(9)]), p.some({ delay: "300ms" })),
  "sends its own id": (job) => p.db.in(jobs).send(model.input(9), { id: job.id }),
  "looks at its queue": async () => [await Array.fromAsync(p.db.in(jobs).running()), await p.db.in(jobs).status()],
  "times out": (job) => new Promise((resolve) => job.signal.addEventListener("abort", resolve))
})

const consumed = async (queue, handle, options: object) => {
  const seen: Array<unknown> = []
  const consumer = queue.consume(async (job) => {
    const { attempt, group, id, occurrence, priority, value } = job
    seen.push({ attempt, group, id, occurrence, priority, value })
    if (seen.length === 1) seen.push(await handle(job))
  }, options)
  await pause(1_500)
  await consumer.stop()
  return seen
}

/** Every delay is a multiple of this. Releases may differ by less in the time that their own work takes. */
const delayUnitMs = 100

/**
 * Fails a new job until its last attempt, and returns when each attempt began. Other jobs succeed. Linear and doubling
 * delays differ only from the fourth attempt on.
 */
const retried = async (queue, message: unknown, attempts: number, options: object) => {
  const id = await queue.send(message)
  const starts: Array<{ attempt: number; atMs: number }> = []
  const last = Promise.withResolvers<void>()
  const consumer = queue.consume(
    (job) => {
      if (job.id !== id) return
      if (starts.push({ attempt: job.attempt, atMs: Date.now() }) < attempts) throw new Error("failed")
      last.resolve()
    },
    { attempts, ...options }
  )
  await last.promise
  await consumer.stop()
  const rounded = (ms: number) => Math.round(ms / delayUnitMs) * delayUnitMs
  return starts.map(({ atMs, attempt }) => ({ attempt, afterMs: rounded(atMs - starts[0].atMs) }))
}

const stepsOf = (p: Program, jobs, model: Model) => {
  const { db } = p
  const queue = db.in(jobs)
  const send = (options = sendOptions(p)) => queue.send(model.input(p.rng.below(9)), options)
  const someSends = async () => {
    for (let count = 0; count < 3; count++) await send().catch(ignoreError)
  }
  const makeDeadLetter = async () => {
    await send({ priority: 50 })
    await consumed(queue, () => Promise.reject(new Error("failed")), { attempts: 1 })
    return (await Array.fromAsync(queue.dead()))[0]
  }
  const steps = {
    send: someSends,
    "send twice": async () => [await send({ id: "twice" }), await send({ id: "twice" })],
    cancel: async () => [await queue.cancel(await send()), await queue.cancel(idOf(p))],
    "transaction: send and cancel": () =>
      db.transaction(async (tx) => {
        await tx.in(jobs).send(model.input(1), sendOptions(p))
        await tx.in(jobs).cancel(idOf(p))
        if (p.mistake(0.3)) throw new Error("rolled back")
      }),
    lists: async () => {
      await someSends()
      return [await Array.fromAsync(queue.waiting()), await Array.fromAsync(queue.delayed()), await queue.counts()]
    },
    runNow: async () => [await queue.runNow(await send({ delay: "1h" })), await queue.runNow(idOf(p))],
    purge: async () => {
      await someSends()
      await queue.purge(p.some({ state: p.rng.pick(["waiting", "delayed"]), limit: 2, sentBefore: new Date() }, 0.5))
    },
    purgeGroup: async () => {
      await someSends()
      await queue.purgeGroup(groupOf(p))
    },
    deleteGroup: async () => {
      await someSends()
      return queue.deleteGroup(groupOf(p), p.some({ idPrefix: "t" }))
    },
    pause: async () => {
      await queue.pause()
      await someSends()
      return [await consumed(queue, ignoreError, {}), await queue.status(), await queue.resume()]
    },
    resend: async () => queue.resend((await makeDeadLetter()).id),
    discard: async () => queue.discard((await makeDeadLetter()).id),
    discardGroup: async () => queue.discardGroup((await makeDeadLetter()).group ?? groupOf(p)),
    resendAll: () => queue.resendAll(),
    discardAll: () => queue.discardAll(),
    repeat: async () => {
      const cron = p.mistake(0.2) ? p.rng.pick(["61 * * * *", "0 0 1 * 1"]) : "* * * * * *"
      const options = p.some({ timeZone: "Asia/Tokyo", overlap: "skip", group: "g", priority: 1 }, 0.5)
      await queue.repeat("tick", model.input(1), { cron, ...options })
      await queue.repeating()
      return [await consumed(queue, ignoreError, {}), await queue.stopRepeating("tick")]
    },
    "retry delays": () => retried(queue, model.validInput(1), 5, { retry: "100ms" }),
    "default retry delay": () => retried(queue, model.validInput(1), 2, {}),
    "backoff delays": () => retried(queue, model.validInput(1), 4, { backoff: (attempt) => `${attempt * 100}ms` }),
    "stop during a job": async () => {
      await send({})
      return consumed(queue, handlers(p, jobs, model)["times out"], { stopTimeout: "100ms" })
    },
    "held group": async () => {
      for (const id of ["first", "second"]) await send({ group: "held", priority: 60, id })
      const options = { keepOrder: true, retry: "1h" }
      const seen = await consumed(queue, () => Promise.reject(new Error("failed")), options)
      return [seen, await queue.status(), await queue.cancel("first")]
    }
  }
  for (const [name, handle] of Object.entries(handlers(p, jobs, model))) {
    steps[`a job ${name}`] = async () => {
      await someSends()
      await send({ group: groupOf(p) })
      return consumed(queue, handle, { ...consumeOptions(p), ...(name === "times out" && { timeout: "300ms" }) })
    }
  }
  return steps
}

/** The steps that can run on real time. concurrent.ts has consumers that can. */
const untimed = ["send", "send twice", "cancel", "transaction: send and cancel", "lists", "runNow", "purgeGroup"]

export const queues = async (p: Program, library: Library): Promise<void> => {
  await p.open()
  const model = Model.random(p, library)
  const options = p.mistake(0.2) ? { groupOrder: "none" } : p.some({ groupOrder: "commit" }, 0.5)
  let jobs: unknown
  await p.step(firstWrite, () => {
    jobs = p.reefkv.queue(queueName, { value: model.schema(), ...options })
    return p.db.in(jobs).send(model.validInput(0))
  })
  if (jobs === undefined) return
  const steps = stepsOf(p, jobs, model)
  if (isRealTime) return p.shuffled(Object.fromEntries(untimed.map((name) => [name, steps[name]])))
  await p.shuffled(steps, 0.4)
  await p.step("deploy", async () => {
    await p.db.in(jobs).send(model.input(1)).catch(ignoreError)
    const [up, down] = [1, -1].map((by) => (message) => ({ ...message, team: message.team + by }))
    const migrations = [p.rng.chance(0.7) ? { up, down } : up]
    const newer = p.reefkv.queue(queueName, { value: model.schema(), migrations, ...options })
    await p.db.in(newer).send(model.input(2)).catch(ignoreError)
    await p.db.upgrade(newer)
    await p.db.in(newer).send(model.input(3)).catch(ignoreError)
    if (p.rng.chance(0.5)) await p.db.downgrade(newer, { migrations: 0 }).catch(ignoreError)
    return consumed(p.db.in(p.rng.pick([jobs, newer])), ignoreError, {})
  })
}
