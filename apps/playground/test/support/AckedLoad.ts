/**
 * A load that checks durability: its writers put each key once and record which puts succeeded. Later all acknowledged
 * keys must exist with their values. A key whose put failed may exist or not, but never with another value.
 */

import { expect } from "bun:test"
import { type Kv, KvError } from "@reefkv/client"
import { scaled } from "../../../../packages/node/src/testing/deadlines.ts"

const writers = 8
/** How long the client retries a put: longer than an election, shorter than a test. */
const defaultPutTimeoutMs = 20_000
/** This many failures end the load. */
const failuresMax = 100
/** Keys read back in one call. */
const readBatch = 500

export interface AckedLoad {
  /** Keys acknowledged so far. */
  readonly acked: () => number
  /** Waits until `more` further keys are acknowledged; rejects after the timeout. */
  awaitMore(more: number, timeoutMs?: number): Promise<void>
  /** Starts no further put, and waits for the current ones. */
  stop(): Promise<void>
  /** Checks that all acknowledged keys have their values, and that no other key has a wrong one. */
  verify(kv: Kv): Promise<void>
  /** The errors of failed puts. */
  readonly failures: () => ReadonlyArray<string>
  /** The errors that a killed leader does not explain. It can leave one put of each writer `undetermined`. */
  readonly failuresBesidesKill: () => ReadonlyArray<string>
}

const padding = "x".repeat(100)
const valueOf = (key: string): string => `value of ${key} ${padding}`

export const startAckedLoad = (
  kv: Kv,
  prefix: string,
  { putTimeoutMs = defaultPutTimeoutMs }: { readonly putTimeoutMs?: number } = {}
): AckedLoad => {
  const acked: Array<string> = []
  const unknown: Array<string> = []
  const failures: Array<string> = []
  const besidesKill: Array<string> = []
  let next = 0
  let stopping = false
  let wake: () => void = () => {}

  const writer = async (): Promise<void> => {
    let hasLostAnswer = false
    while (!stopping) {
      const key = `${prefix}${String(next++).padStart(7, "0")}`
      try {
        await kv.put(key, valueOf(key), { timeoutMs: putTimeoutMs })
        acked.push(key)
        wake()
      } catch (error) {
        unknown.push(key)
        failures.push(String(error))
        if (!hasLostAnswer && error instanceof KvError && error.reason === "undetermined") hasLostAnswer = true
        else besidesKill.push(String(error))
        // Without this limit, a client that fails at once would cause an endless loop.
        if (failures.length >= failuresMax) return
      }
    }
  }
  const done = Promise.all(Array.from({ length: writers }, writer))

  return {
    acked: () => acked.length,
    failures: () => failures,
    failuresBesidesKill: () => besidesKill,
    awaitMore: async (more, timeoutMs = putTimeoutMs + 5_000) => {
      const goal = acked.length + more
      const from = acked.length
      const { promise, resolve, reject } = Promise.withResolvers<void>()
      wake = () => {
        if (acked.length >= goal) resolve()
      }
      const timer = setTimeout(
        () =>
          reject(
            new Error(
              `only ${acked.length - from} of ${more} puts were acknowledged in ${scaled(timeoutMs)} ms; failures: ${failures.slice(-3).join("; ")}`
            )
          ),
        scaled(timeoutMs)
      )
      try {
        await promise
      } finally {
        clearTimeout(timer)
        wake = () => {}
      }
    },
    stop: async () => {
      stopping = true
      await done
    },
    verify: async (from) => {
      for (let at = 0; at < acked.length; at += readBatch) {
        const keys = acked.slice(at, at + readBatch)
        const values = await from.getMany(keys, { timeoutMs: defaultPutTimeoutMs })
        const wrong = keys.filter((key, i) => text(values[i]) !== valueOf(key))
        expect(wrong).toEqual([])
      }
      const maybe = await from.getMany(unknown, { timeoutMs: defaultPutTimeoutMs })
      expect(unknown.filter((key, i) => maybe[i] !== undefined && text(maybe[i]) !== valueOf(key))).toEqual([])
    }
  }
}

const decoder = new TextDecoder()
const text = (value: Uint8Array | undefined): string | undefined =>
  value === undefined ? undefined : decoder.decode(value)
