import { expect, test } from "bun:test"
import { AsyncLocalStorage } from "node:async_hooks"
import { setImmediate as nextTurn } from "node:timers/promises"
import { makePaced } from "../../src/facade/admission.ts"
import { localProcess } from "../../src/facade/localProcess.ts"

const { paced } = localProcess

/** Its timeouts never ring, so its limit stays the same on a slow machine. */
const withoutChecks = () => makePaced({ setImmediate, setTimeout: () => {} })
const manyTurns = async () => {
  for (let turn = 0; turn < 80; turn++) await nextTurn()
}

test("a burst waits while many transactions are open, and begins even if none of them ends", async () => {
  const count = 3_000
  const { promise, resolve } = Promise.withResolvers<void>()
  let begun = 0
  const meet = () => {
    if (++begun === count) resolve()
    return promise
  }
  const all = Array.from({ length: count }, () => paced(meet))
  // Enough turns for all to begin, and fewer than the checks after which the limit is raised.
  for (let turn = 0; turn < 60; turn++) await nextTurn()
  expect(begun).toBeLessThanOrEqual(2_048)
  await Promise.all(all)
  expect(begun).toBe(count)
})

test("a burst of local writes begins in order, with few in its own turn and a bounded number open", async () => {
  const paced = withoutChecks()
  // These end the slow start.
  for (let i = 0; i < 1_000; i++) await paced(async () => {}, true)
  const { promise, resolve } = Promise.withResolvers<void>()
  const begun: Array<number> = []
  const all = Array.from({ length: 1_000 }, (_, i) =>
    paced(() => {
      begun.push(i)
      return promise
    }, true)
  )
  for (let microtask = 0; microtask < 10; microtask++) await Promise.resolve()
  expect(begun.length).toBe(16)
  await manyTurns()
  expect(begun.length).toBe(256)
  resolve()
  await Promise.all(all)
  expect(begun).toEqual(all.map((_, i) => i))
})

test("in the first burst of a process, few local writes are open until many have ended", async () => {
  const paced = withoutChecks()
  const open: Array<() => void> = []
  const all = Array.from({ length: 1_200 }, () => paced(() => new Promise<void>((end) => open.push(end)), true))
  const rounds: Array<number> = []
  for (await manyTurns(); open.length > 0; await manyTurns()) {
    rounds.push(open.length)
    for (const end of open.splice(0)) end()
  }
  await Promise.all(all)
  expect(rounds).toEqual([16, 16, 16, 24, 36, 54, 81, 122, 183, 256, 256, 140])
})

test("the slow start goes on after a second in which only few writes have ended", async () => {
  const checks: Array<() => void> = []
  const paced = makePaced({ setImmediate, setTimeout: (check) => checks.push(check) })
  const open: Array<() => void> = []
  for (let i = 0; i < 1_000; i++) void paced(() => new Promise<void>((end) => open.push(end)), true)
  await manyTurns()
  for (const end of open.splice(0)) end()
  await manyTurns()
  for (let check = 0; check < 100; check++) checks.shift()?.()
  await manyTurns()
  expect(open).toHaveLength(16)
})

test("the slow start ends after a second in which the first writes wait for later ones", async () => {
  const checks: Array<() => void> = []
  const paced = makePaced({ setImmediate, setTimeout: (check) => checks.push(check) })
  const { promise, resolve } = Promise.withResolvers<void>()
  let begun = 0
  const meet = () => {
    if (++begun === 500) resolve()
    return promise
  }
  const all = Array.from({ length: 500 }, () => paced(meet, true))
  await manyTurns()
  expect(begun).toBe(16)
  for (let check = 0; check < 100; check++) checks.shift()?.()
  await manyTurns()
  expect(begun).toBe(500)
  await Promise.all(all)
})

test("a local write does not wait for the open transactions of the program, which may wait for it", async () => {
  const paced = withoutChecks()
  let written = 0
  const all = Array.from({ length: 1_500 }, () => paced(() => paced(async () => void written++, true)))
  await manyTurns()
  expect(written).toBe(1_500)
  await Promise.all(all)
})

test("local writes that are no burst wait for no turn of the event loop", async () => {
  let begun = 0
  const all = Array.from({ length: 200 }, () => paced(async () => void begun++, true))
  for (let microtask = 0; microtask < 10; microtask++) await Promise.resolve()
  expect(begun).toBe(200)
  await Promise.all(all)
})

test("a local write that fails gives up its place", async () => {
  const paced = withoutChecks()
  for (let i = 0; i < 300; i++) {
    let hasBegun = false
    const failing = paced(async () => {
      hasBegun = true
      throw new Error("refused")
    }, true).catch(() => {})
    expect(hasBegun).toBe(true)
    await failing
  }
})

test("the calls of a large burst begin in order and in their own contexts", async () => {
  const paced = withoutChecks()
  const context = new AsyncLocalStorage<number>()
  const begun: Array<number | undefined> = []
  const begin = () => paced(async () => void begun.push(context.getStore()), true)
  const all = Array.from({ length: 5_000 }, (_, i) => context.run(i, begin))
  await Promise.all(all)
  expect(begun).toEqual(all.map((_, i) => i))
})
