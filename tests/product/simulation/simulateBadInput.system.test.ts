/** Each misuse of `simulate` gives an error that names its cause, and leaves the globals as they were. */
import { afterEach, expect, jest, setDefaultTimeout, test } from "bun:test"
import { setTimeout as sleep } from "node:timers/promises"
import { connect, type Database, open, queue, unchecked } from "reefkv"
import { simulate } from "reefkv/testing"
import { seedsOf } from "../../../packages/reefkv/src/simulation/Plan.ts"

setDefaultTimeout(120_000)

const globals = () => [setTimeout, sleep, Date, Date.now, Math.random, performance.now, fetch, process.nextTick]
const before = globals()
afterEach(() => {
  jest.useRealTimers()
  for (const [at, now] of globals().entries()) expect(now).toBe(before[at])
})

const errorOf = (options) =>
  simulate({ seed: 1, faults: false, timeLimit: "3s", ...options }).then(
    () => "passed",
    (error) => `${error.reason}: ${error.message}`
  )
const ofProcess = (ada, options = {}) => errorOf({ processes: { ada }, ...options })
const ada = () => {}
const mails = queue("mails", { value: unchecked() })
const realSetImmediate = setImmediate
const realSetTimeout = setTimeout
const wait = () => new Promise((resolve) => realSetTimeout(resolve, 0))

test.each([
  [{ processes: {} }, "between 1 and 1000 processes"],
  [{ processes: [ada] }, "processes must be an object"],
  [{ processes: { ada: Promise.resolve() } }, "processes.ada must be a function"],
  [{ workers: { ada } }, '"ada" is the name of a process and of a worker'],
  [{ chek: ada }, "unknown option chek"],
  [{ state: {} }, "state must be a function"],
  [{ state: async () => ({}) }, "state must return the state itself, and not a promise"],
  [{ seeds: 0 }, "seeds must be an integer"],
  [{ seed: 1.5 }, "seed must be an integer"],
  [{ faults: { kill: false } }, "unknown option kill"],
  [{ faults: { kills: 0.5 } }, "faults.kills must be true or false"],
  [{ options: { isolation: "strict" } }, "isolation"],
  [{ options: { timeoutMs: 0 } }, "timeoutMs must be a positive number"],
  [{ timeLimit: 5 }, "timeLimit must be a duration"]
])("wrong options %#", async (options, text) => {
  const error = await ofProcess(ada, options)
  expect(error).toStartWith("invalid-argument: simulate")
  expect(error).toContain(text)
})

test("REEFKV_SEED chooses one seed, unless the options have one", () => {
  expect(seedsOf({ seeds: 5 }, "7")).toEqual({ first: 7, count: 1 })
  expect(seedsOf({ seed: 3 }, "7")).toEqual({ first: 3, count: 1 })
  expect(() => seedsOf({}, "seven")).toThrow("REEFKV_SEED must be an integer")
})

test("fetch fails the run, even if the application catches the error", async () => {
  const error = await ofProcess(async () => {
    try {
      await fetch("data:,hello")
    } catch {}
  })
  expect(error).toStartWith("not-simulated: seed 1: ada has called fetch")
})

test("a function that returns a generator fails, because it would pass without running", async () => {
  expect(await ofProcess(ada, { check: function* () {} })).toContain("the function of check returned a generator")
  const consume = async (db: Database) => {
    await db.in(mails).send("hello")
    db.in(mails).consume(function* () {}, { attempts: 1 })
    while ((await db.in(mails).counts()).dead === 0) await sleep(100)
    throw new Error((await Array.fromAsync(db.in(mails).dead()))[0]?.error)
  }
  expect(await ofProcess(consume)).toContain("mails: the handler returned a generator")
})

test("a database in memory is refused, because it would pass without any faults", async () => {
  expect(await ofProcess(() => open())).toStartWith("not-simulated: seed 1: ada has called open")
  expect(await ofProcess(() => connect([]))).toStartWith("not-simulated: seed 1: ada has called connect.")
})

test("a database from before the run is refused, and so is a second one", async () => {
  await using real = await open()
  const early = real.in(mails)
  for (const use of [() => real.in(mails), () => early.send("hi"), () => real.raw.put("a", "1")]) {
    expect(await ofProcess(use)).toStartWith(
      "not-simulated: seed 1: ada has used a database that was opened before the run"
    )
  }
  expect(await real.raw.get("a")).toBeUndefined()
  const useTwo = () => Promise.all(["one", "two"].map(async (name) => (await open(name)).total(["a"])))
  expect(await ofProcess(useTwo)).toMatch(/^not-simulated: seed 1: ada uses the databases .*one and .*two/)
})

test("real work that never ends is named", async () => {
  let isOver = false
  const poll = () => isOver || realSetImmediate(poll)
  const error = await ofProcess(poll)
  isOver = true
  expect(error).toStartWith("not-simulated: seed 1: ada has started real work that does not end")
})

test("process.exit does not end the test runner", async () => {
  expect(await ofProcess(() => process.exit(1))).toStartWith("not-simulated: seed 1: ada has called process.exit")
})

test("what a process does after its run is not in the story", async () => {
  const error = await ofProcess(wait)
  expect(error).toStartWith("stuck: seed 1: ada has not returned")
  expect(error).not.toContain("returns")
})

test("a faked nextTick is refused, because the run would never end", async () => {
  const { nextTick } = process
  // Sinon, jest and vitest mark each function that they fake in this way.
  process.nextTick = Object.assign((...args) => nextTick(...args), { clock: {} })
  const error = await ofProcess(ada).finally(() => {
    process.nextTick = nextTick
  })
  expect(error).toStartWith("refused: simulate: fake timers are on")
})

test("a wait for something real is named in a process, a worker, a transaction and a job", async () => {
  const cause = /^stuck: .* waits for something that is not simulated: real I\/O, a dynamic import/
  expect(await ofProcess(wait)).toMatch(cause)
  expect(await ofProcess(ada, { workers: { waiter: wait } })).toMatch(cause)
  expect(await ofProcess((db) => db.transaction(wait, { timeoutMs: 500 }))).toMatch(cause)
  const workers = { mailer: (db) => db.in(mails).consume(wait) }
  const ofJob = await ofProcess((db) => db.in(mails).send("hi"), { workers })
  expect(ofJob).toMatch(cause)
  expect(ofJob).toContain('mailer, in the function of mails job "hi",')
})

test("a process that never ends is named with what it waits for", async () => {
  const error = await ofProcess(async (db) => {
    for await (const _ of db.raw.watch());
  })
  expect(error).toStartWith(
    "stuck: seed 1: ada has not returned after 3 s of virtual time: ada waits for db.raw.watch()"
  )
})

test("a busy wait for the clock ends", async () => {
  const error = await ofProcess(() => {
    for (const endMs = Date.now() + 5; Date.now() < endMs;);
  })
  expect(error).toStartWith("not-simulated: seed 1: ada waits in a busy loop")
})

test("an error in a timer fails the seed", async () => {
  const error = await ofProcess(() => setTimeout(() => JSON.parse("{"), 10))
  expect(error).toStartWith("failed: seed 1: ada threw: SyntaxError")
})

test("state that outlives a run is no failure of the application", async () => {
  const sent = []
  const error = await ofProcess((db) => db.raw.put("sent", `${sent.push("mail")}`), {
    check: () => expect(sent).toHaveLength(1)
  })
  expect(error).toMatch(/^not-repeatable: seed 1 ran twice.*put\("sent", "1"\).*put\("sent", "2"\)/s)
})

test("state that fails only a later seed is no failure of the application either", async () => {
  let runs = 0
  // The first seed runs twice, so the third run is the second seed.
  const check = () => expect(++runs).toBeLessThan(3)
  expect(await ofProcess(ada, { seed: undefined, seeds: 2, check })).toStartWith("not-repeatable: seed 1 ran twice")
})

test("a database that is kept in a variable is refused, in the run and after it", async () => {
  let kept: Database
  const setup = (db) => {
    kept = db
  }
  expect(await ofProcess(() => kept.add(["a"], 1n), { setup })).toContain("ada has used the database of setup")
  expect(() => kept.add(["a"], 1n)).toThrow("was used after its run")
})

test("fake timers and a second simulation are refused", async () => {
  const [first, second] = await Promise.all([ofProcess(ada), ofProcess(ada)])
  expect(first).toBe("passed")
  expect(second).toStartWith("refused: simulate: another simulation is running")
  jest.useFakeTimers()
  expect(await ofProcess(ada)).toStartWith("refused: simulate: fake timers are on")
})

test("a state that is a promise is refused", async () => {
  const error = await ofProcess((_, { state }) => state.sent.push("mail"), {
    state: () => Promise.resolve({ sent: [] })
  })
  expect(error).toStartWith("not-simulated: seed 1: state must return the state itself")
})

test("fake timers that a process turns on are named", async () => {
  const error = await ofProcess(() => void jest.useFakeTimers())
  expect(error).toStartWith("not-simulated: seed 1: ada has turned on fake timers")
  // The fake timers put back the simulation's replacements, which they had saved. The next simulation removes those.
  jest.useRealTimers()
  expect(await ofProcess(ada)).toBe("passed")
})

test("fake timers that replace setTimeout are named, and the next simulation runs after they are turned off", async () => {
  let saved: typeof setTimeout
  const error = await ofProcess(() => {
    saved = setTimeout
    globalThis.setTimeout = () => {}
    return new Promise((resolve) => setTimeout(resolve, 1))
  })
  expect(error).toStartWith("not-simulated: seed 1: ada has turned on fake timers")
  globalThis.setTimeout = saved
  expect(await ofProcess(ada)).toBe("passed")
})
