import { expect, test } from "bun:test"
import { composeTimestamp } from "@reefkv/wire"
import { Effect } from "effect"
import { lockInBatches } from "../../../src/txn/retries/lockInBatches.ts"

const numberOf = (key: Uint8Array) => Buffer.from(key).readUInt16BE()
const upTo = (count: number, from = 0) => Array.from({ length: count }, (_, i) => from + i)

/**
 * Returns the steps that lock `count` keys. `refusal` gives the error of a batch with a `busy` key. A burst is refused
 * at the key `taken`.
 */
const stepsOf = (count: number, options = {}) => {
  const { alone = [], busy = [], keyBytes = 2, stepsMax = 99, taken = -1 } = options
  const { refusal = (key) => ({ conflict: { key } }), held } = options
  const keyOf = (i: number) => Uint8Array.from({ length: keyBytes }, (_, at) => [i >> 8, i][at] ?? 0)
  const steps: Array<string> = []
  let [rounds, burstRound] = [0, 0]
  const locks = {
    askForBatch: (keys) =>
      Effect.sync(() => {
        const key = keys.find((one) => busy.includes(numberOf(one)))
        if (key === undefined) steps.push(`batch ${numberOf(keys[0])}+${keys.length}`)
        return { count: keys.length, error: key && refusal(key) }
      }),
    ask: (_wait, key) =>
      Effect.sync(() => {
        if (burstRound !== rounds) steps.push(`burst ${numberOf(key)}`)
        burstRound = rounds
        return numberOf(key) === taken ? {} : undefined
      }),
    unlock: (keys) => steps.push(`unlock ${keys.length}`)
  }
  const locking = {
    locks,
    wait: { heldOf: () => Effect.succeed(held) },
    lockKey: (key) => Effect.sync(() => steps.push(`${numberOf(key)}`)),
    timestamp: Effect.sync(() => {
      if (++rounds > 200) throw new Error("the locking does not end")
      return composeTimestamp(100, rounds)
    }),
    decodeKey: (key) => key,
    isStopped: () => steps.length >= stepsMax
  }
  Effect.runSync(lockInBatches(locking, upTo(count).map(keyOf), alone.map(keyOf)))
  return steps
}

test("a batch ends at 512 keys, at 64 KiB, and before a key that must be requested alone", () => {
  expect(stepsOf(513)).toEqual(["batch 0+512", "batch 512+1"])
  expect(stepsOf(65, { keyBytes: 1_024 })).toEqual(["batch 0+64", "batch 64+1"])
  expect(stepsOf(5, { alone: [2] })).toEqual(["batch 0+2", "2", "batch 3+2"])
})

test("no further key is requested after a stop", () => {
  expect(stepsOf(513, { stepsMax: 1 })).toEqual(["batch 0+512"])
})

test("a batch that is refused for another reason than a busy key is skipped", () => {
  expect(stepsOf(513, { busy: [7], refusal: () => ({ abort: "denied" }) })).toEqual(["batch 512+1"])
})

test("a lock that looks expired is awaited if its transaction is still running", () => {
  const refusal = (key) => ({ locked: { key, lockVersion: 1n, lockTtl: 1 } })
  expect(stepsOf(2, { busy: [1], refusal, held: {} })).toEqual(["batch 0+1", "1"])
})

const singly = upTo(7).map(String)

test("after a burst, a single refusal starts the next one", () => {
  expect(stepsOf(600, { busy: [...upTo(8), 300] })).toEqual([...singly, "burst 7", "burst 263", "batch 519+81"])
})

test("the keys after a refused key of a burst are released, and requested again after that key", () => {
  const steps = [...singly, "burst 7", "unlock 9", "20", "batch 21+9"]
  expect(stepsOf(30, { busy: upTo(8), taken: 20 })).toEqual(steps)
})

test.each([
  [255, true],
  [256, false]
])("the refusals are counted for 256 keys at a time (the eighth comes at key %d)", (at, isBurst) => {
  const steps = stepsOf(300, { busy: [...upTo(7), at], alone: [at - 1] })
  expect(steps.includes(`burst ${at}`)).toBe(isBurst)
})
