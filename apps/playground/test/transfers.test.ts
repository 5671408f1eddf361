import { expect, test } from "bun:test"
import { connect } from "@reefkv/client"
import { awaitCondition, fetchJson, makeWorkplace } from "@reefkv/process/testing"

const START_BALANCE = 1_000

test("with API V2 money moves between accounts of several regions, and none is lost", async () => {
  await using workplace = makeWorkplace()
  const flags = ["--api-version", "v2", "--load", "none", "--engine", "memory", "--port", "0"]
  const playground = workplace.start("playground", flags)
  const [, address = ""] = await playground.waitForLine(/^The cluster is up\. Any TiKV client can connect to (\S+);/)
  const kv = await connect(address, { apiVersion: "V2" })
  const balances = async (): Promise<ReadonlyArray<number>> => {
    const found: Array<number> = []
    for await (const [, value] of kv.snapshot().scan({ prefix: "account/" }))
      found.push(Number(new TextDecoder().decode(value)))
    return found
  }
  await awaitCondition("a split", async () => {
    const { count } = (await fetchJson(address, "/pd/api/v1/regions")) as { readonly count: number }
    return count > 1 ? true : undefined
  })
  const before = await awaitCondition("the accounts", async () => {
    const found = await balances()
    return found.length > 0 ? found : undefined
  })
  const moved = await awaitCondition("a transfer", async () => {
    const found = await balances()
    return found.some((balance, i) => balance !== before[i]) ? found : undefined
  })
  expect(moved.reduce((sum, balance) => sum + balance, 0)).toBe(moved.length * START_BALANCE)
  await kv.close()
}, 60_000)
