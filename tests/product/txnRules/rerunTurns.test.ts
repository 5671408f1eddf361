/** The turns of reruns that scan the range from "d" to "e", and write into it. */
import { expect, test } from "bun:test"
import { Stream } from "effect"
import { failure, type Setting, start } from "./setting.ts"

const range = { start: new TextEncoder().encode("d"), end: new TextEncoder().encode("e") }
const withTurns = () => start("ReefKV", { offersTurns: true })

/** Inserts `key`. The rival overtakes the first `losses` runs, and `inRerun` comes last in each later run. */
const inserting = (t: Setting, client, key: string, { losses = 1, inRerun = () => {}, ...options } = {}) => {
  let runs = 0
  return client.transactionAsync(async (txn) => {
    await t.run(Stream.runCollect(txn.scan(range)))
    txn.put(key, "new")
    await (++runs <= losses ? t.rivalPut(`${key}/rival/${runs}`) : inRerun())
    return runs
  }, options)
}

const otherClient = (t: Setting) => t.connect((request, network) => network(request))

/** A rerun of another client holds the turn for 100 ms, and then fails. */
const holdTurn = async (t: Setting) => {
  const inRerun = () => t.pause(100).then(() => Promise.reject(new Error("sold out")))
  return { holder: failure(inserting(t, await otherClient(t), "d/1", { inRerun })) }
}

const expectFreeTurn = async (t: Setting) =>
  expect(await t.msOf(async () => inserting(t, await otherClient(t), "d/last"))).toBe(0)

test.each([undefined, 900])("a rerun waits for another client's, and takes no lock (timeout %p)", async (timeoutMs) => {
  await using t = await withTurns()
  const { holder } = await holdTurn(t)
  await t.pause(10)
  const waiter = inserting(t, t.client, "d/2", { timeoutMs })
  expect(await t.msOf(() => waiter)).toBe(90)
  expect([await waiter, t.locked()]).toEqual([2, []])
  await holder
  await expectFreeTurn(t)
})

test("a rerun with little time asks for no turn", async () => {
  await using t = await withTurns()
  expect(await inserting(t, t.client, "d/1", { timeoutMs: 160 })).toBe(2)
  expect(t.requests("read").filter(({ takesTurn }) => takesTurn)).toEqual([])
})

test("a rerun that loses despite its turn reserves the range", async () => {
  await using t = await withTurns()
  expect(await inserting(t, t.client, "d/1", { losses: 2 })).toBe(3)
  expect(t.requests("pessimisticLock").map(({ reserved }) => reserved.length)).toEqual([1])
  await expectFreeTurn(t)
})

test("a last attempt does not rely on its turn", async () => {
  await using t = await withTurns()
  expect(await inserting(t, t.client, "d/1", { attempts: 2 })).toBe(2)
  expect(t.locked()).toEqual([["d"]])
})

test("a rerun with a turn and a lock reads the writes from before that lock", async () => {
  await using t = await withTurns()
  t.network = async (request) => {
    if (request.case === "pessimisticLock") await t.rivalPut("d/late")
    return t.deliver(request)
  }
  expect(await inserting(t, t.client, "d/1", { attempts: 2 })).toBe(2)
})

test("a rerun that loses on a read outside its range gets a newer snapshot than that of its turn", async () => {
  await using t = await withTurns()
  let runs = 0
  await t.client.transactionAsync(async (txn) => {
    await t.run(Stream.runCollect(txn.scan(range)))
    await txn.getAsync("r")
    txn.put("d/1", "new")
    if (++runs <= 2) await t.rivalPut(runs === 1 ? "d/rival" : "r")
  })
  expect(runs).toBe(3)
})

test("a rerun that throws passes its turn on", async () => {
  await using t = await withTurns()
  const inRerun = () => Promise.reject(new Error("sold out"))
  expect((await failure(inserting(t, t.client, "d/1", { inRerun }))).message).toBe("sold out")
  await expectFreeTurn(t)
})

test("an abort ends the wait for a turn, and the turn is passed on when it arrives", async () => {
  await using t = await withTurns()
  const { holder } = await holdTurn(t)
  await t.pause(10)
  const aborter = new AbortController()
  const waiter = failure(inserting(t, t.client, "d/2", { signal: aborter.signal }))
  await t.pause(10)
  aborter.abort()
  expect(await t.msOf(() => waiter)).toBe(0)
  expect((await waiter).reason).toBe("closed")
  await holder
  await expectFreeTurn(t)
})

test("a rerun continues without a turn if the request for it gets no reply", async () => {
  await using t = await withTurns()
  t.network = (request) => (request.case === "read" ? new Promise(() => {}) : t.deliver(request))
  expect(await inserting(t, t.client, "d/1")).toBe(2)
  expect(t.requests("read").length).toBeGreaterThan(0)
})
