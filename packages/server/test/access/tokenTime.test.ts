import { expect, test } from "bun:test"
import { makeTokenKeys, readTokenKeys, signToken } from "@reefkv/rpc"
import { Clients } from "../../src/access/Clients.ts"

const hourMs = 3_600_000
const { privateKey, publicKey } = makeTokenKeys()
const rules = { allowedNames: undefined, certificates: undefined, tokenKeys: readTokenKeys(publicKey) }

test.each([2, -2])("a store whose clock is %d hours off judges tokens by the scheduler's time", (hours) => {
  const startMs = 100 * hourMs
  let elapsedMs = 0
  const clients = new Clients(
    () => rules,
    () => startMs + elapsedMs + hours * hourMs
  )
  const token = signToken(privateKey, { sub: "shop", exp: startMs / 1_000 + 60, rights: {} })
  const isAccepted = () => typeof clients.of({ certificateName: undefined, metadata: () => token }) !== "string"
  clients.time.onSchedulerTime(startMs, () => elapsedMs)
  elapsedMs = 59_000
  expect(isAccepted()).toBe(true)
  elapsedMs = 60_000
  expect(isAccepted()).toBe(false)
  // An earlier release sends no time.
  clients.time.onSchedulerTime(0, () => elapsedMs)
  expect(clients.time.nowMs()).toBe(startMs + elapsedMs + hours * hourMs)
})
