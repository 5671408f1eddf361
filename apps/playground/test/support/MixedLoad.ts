/**
 * Clients that use a cluster with API version V2 in every way, each call with the client's default timeout, and count the failures.
 * The money of the accounts shows whether a transaction was lost or done twice.
 */
import type { Kv } from "@reefkv/client"

const callers = 6
const accounts = 24
const startMoney = 100
/** After so many failures the load ends, so that a dead cluster does not cause an endless loop. */
const failuresMax = 100

export interface MixedLoad {
  /** Waits until so many more calls have succeeded. */
  awaitMore(calls: number): Promise<void>
  /** Each caller pauses between its rounds of calls until `wait` has ended, which saves CPU time. */
  slowDown<Result>(pauseMs: number, wait: () => Promise<Result>): Promise<Result>
  /** Ends the load. `calls`: the number of those that succeeded, by kind. */
  stop(): Promise<{ readonly calls: Readonly<Record<string, number>>; readonly failures: ReadonlyArray<string> }>
}

const accountOf = (number: number): string => `account/${String(number % accounts).padStart(2, "0")}`

/** The sum of all accounts, which no transfer changes. */
export const moneyIn = async (kv: Kv): Promise<number> => {
  let sum = 0
  for await (const [, money] of kv.snapshot().scan({ prefix: "account/" }).strings()) sum += Number(money)
  return sum
}
export const allMoney = accounts * startMoney

export const startMixedLoad = async (kv: Kv): Promise<MixedLoad> => {
  await kv.transaction((tx) => {
    for (let i = 0; i < accounts; i++) tx.put(accountOf(i), `${startMoney}`)
  })
  const calls = { put: 0, get: 0, scan: 0, transfer: 0, snapshot: 0 }
  const failures: Array<string> = []
  let isStopping = false
  let roundPauseMs = 0
  let ended = 0
  let onEnded = (): void => {}

  const count = async (kind: keyof typeof calls, call: () => Promise<unknown>): Promise<void> => {
    try {
      await call()
      calls[kind]++
    } catch (error) {
      failures.push(`${kind}: ${String(error)}`)
    }
    ended++
    onEnded()
  }
  const transfer = (from: string, to: string) =>
    kv.transaction(async (tx) => {
      const [a, b] = [Number(await tx.getString(from)), Number(await tx.getString(to))]
      tx.put(from, `${a - 1}`)
      tx.put(to, `${b + 1}`)
    })
  const caller = async (own: number): Promise<void> => {
    for (let i = 0; !isStopping && failures.length < failuresMax; i++) {
      if (roundPauseMs > 0) await Bun.sleep(roundPauseMs)
      const key = `item/${own}/${i % 100}`
      await count("put", () => kv.put(key, `${i}`))
      await count("get", async () => {
        const found = await kv.getString(key)
        if (found !== `${i}`) throw new Error(`${key} is ${found}, and ${i} was written`)
      })
      await count("transfer", () => transfer(accountOf(own * 4 + i), accountOf(own * 4 + i + 1)))
      if (i % 10 !== 0) continue
      await count("scan", () => Array.fromAsync(kv.scan({ prefix: `item/${own}/` })))
      await count("snapshot", async () => {
        const money = await moneyIn(kv)
        if (money !== allMoney) throw new Error(`the accounts have ${money}`)
      })
    }
  }
  const done = Promise.all(Array.from({ length: callers }, (_, own) => caller(own)))
  return {
    awaitMore: async (more) => {
      const goal = ended + more
      const { promise, resolve } = Promise.withResolvers<void>()
      onEnded = () => {
        if (ended >= goal || failures.length >= failuresMax) resolve()
      }
      onEnded()
      await promise
      onEnded = () => {}
    },
    slowDown: (pauseMs, wait) => {
      roundPauseMs = pauseMs
      return wait().finally(() => {
        roundPauseMs = 0
      })
    },
    stop: async () => {
      isStopping = true
      await done
      return { calls, failures }
    }
  }
}
