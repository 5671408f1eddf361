/** The wait of a start for the node's own name, with a made-up DNS and a clock that jumps over each sleep. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import dns from "node:dns"
import { Clock, Duration, Effect, Logger } from "effect"
import { awaitOwnName } from "../../src/node/ownName.ts"

afterEach(() => mock.restore())

const host = "node.test"
const foreign = "192.0.2.1"

/** `addressAt`: the answer of DNS at a time in milliseconds. */
const start = async (addressAt: (ms: number) => string | undefined, listenHost = host) => {
  let nowMs = 0
  const lookup = async () => {
    const address = addressAt(nowMs)
    if (address === undefined) throw Object.assign(new Error("unknown"), { code: "ENOTFOUND" })
    return [{ address, family: 4 }]
  }
  spyOn(dns.promises, "lookup").mockImplementation(lookup as never)
  const clock: Clock.Clock = Object.create(Effect.runSync(Clock.Clock), {
    monotonicTimeNanos: { value: Effect.sync(() => BigInt(nowMs) * 1_000_000n) },
    sleep: {
      value: (duration: Duration.Duration) =>
        Effect.sync(() => {
          nowMs += Duration.toMillis(duration)
        })
    }
  })
  const log: Array<string> = []
  const refusal = await awaitOwnName({ host, listen: { host: listenHost, port: 0 } }).pipe(
    Effect.match({ onSuccess: () => undefined, onFailure: ({ message }) => message }),
    Effect.provideService(Clock.Clock, clock),
    Effect.provide(Logger.layer([Logger.make(({ message }) => void log.push(String(message)))])),
    Effect.runPromise
  )
  return { log, nowMs, refusal }
}

test("a start waits while its name is unknown, and while it has the address of the last run", async () => {
  expect(await start((ms) => (ms < 1_000 ? undefined : ms < 2_000 ? foreign : "127.0.0.1"))).toEqual({
    log: [expect.stringContaining("does not resolve"), expect.stringContaining(`resolves to ${foreign}`)],
    nowMs: 2_000,
    refusal: undefined
  })
})

test("a name that never resolves is refused after a minute", async () => {
  expect(await start(() => undefined)).toMatchObject({ nowMs: 60_000, refusal: expect.stringContaining(host) })
})

test("with an address to listen on, the name may lead elsewhere, but that address must be the machine's", async () => {
  expect(await start(() => foreign, "127.0.0.1")).toEqual({ log: [], nowMs: 0, refusal: undefined })
  expect(await start(() => undefined, foreign)).toMatchObject({
    nowMs: 0,
    refusal: expect.stringContaining("is not an address of this machine")
  })
})
