/** Which moves the promoter starts, and what takes see of them. The test decides how each transaction ends. */
import { expect, test } from "bun:test"
import { KvError } from "../../../reefkv/src/index.ts"
import { Heads } from "../../src/queues/taking/Heads.ts"
import { Promoter } from "../../src/queues/taking/Promoter.ts"

const makePromoter = () => {
  const moves = []
  const promoter = new Promoter({
    background: { run: (task) => void task(), isDeferred: () => false },
    stopped: new AbortController().signal,
    onMoved: () => {},
    transaction: (_body, { attempts }) => {
      const move = { ...Promise.withResolvers(), isBatch: attempts === 1 }
      moves.push(move)
      return move.promise
    }
  })
  const end = async (outcome) => {
    const { reject, resolve } = moves.shift()
    if (outcome instanceof Error) reject(outcome)
    else resolve({ keys: [], ...outcome })
    await new Promise(setImmediate)
  }
  const limitAtNextTake = (lane) => {
    promoter.settle(new Heads())
    return promoter.limitMsOf(lane)
  }
  return { end, limitAtNextTake, moves, promoter }
}

test("a message that becomes due during a move gets the next move, and limits its lane until then", async () => {
  const { end, limitAtNextTake, promoter } = makePromoter()
  promoter.add(0.5, 100)
  promoter.startMoves()
  promoter.add(0.5, 300)
  await end({ fromMs: 100, nowMs: 200 })
  expect([promoter.limitMsOf(0.5), limitAtNextTake(0.5)]).toEqual([100, 200])
  await end({ fromMs: 200, nowMs: 400 })
  expect(limitAtNextTake(0.5)).toBeUndefined()
})

test("an earlier message that is found during a move limits the lane at once, and also after that move", async () => {
  const { end, limitAtNextTake, moves, promoter } = makePromoter()
  promoter.add(0.5, 100)
  promoter.startMoves()
  promoter.add(0.5, 50)
  expect(promoter.limitMsOf(0.5)).toBe(50)
  await end({ fromMs: 100, nowMs: 200 })
  expect([limitAtNextTake(0.5), moves.length]).toEqual([50, 1])
})

test.each([
  ["loses a conflict", new KvError({ reason: "conflict", message: "a sender has won" })],
  ["is full", { fromMs: 100, nowMs: 200, restMs: 100 }]
])("many lanes share a move, which is split if it %s", async (_name, outcome) => {
  const { end, moves, promoter } = makePromoter()
  for (let i = 1; i <= 12; i++) promoter.add(i / 100, 100)
  promoter.startMoves()
  expect(moves.map(({ isBatch }) => isBatch)).toEqual([true])
  await end(outcome)
  expect(moves.map(({ isBatch }) => isBatch)).toEqual(Array(12).fill(false))
})
