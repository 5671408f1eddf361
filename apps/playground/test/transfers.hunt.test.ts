import { expect, test } from "bun:test"
import { connect } from "@reefkv/client"
import { awaitCondition, fetchJson, makeWorkplace } from "@reefkv/node/testing"

const START_BALANCE = 1_000

test("in a plain start money moves between accounts of several regions, beside raw keys, and none is lost", async () => {
  await using workplace = makeWorkplace()
  const flags = ["--engine", "memory", "--port", "0"]
  const playground = workplace.start("playground", flags)
  const [, address = ""] = await playground.waitForLine(/^The cluster is up\. Any TiKV client can connect to (\S+);/)
  const kv = await connect(address)
  const balances = async (): Promise<ReadonlyArray<number>> => {
    const found: Array<number> = []
    for await (const [, value] of kv.snapshot().scan({ prefix: "account/" }))
      found.push(Number(new TextDecoder().decode(value)))
    return found
  }
  await awaitCondition("a split between accounts", async () => {
    const regions = await fetchJson(address, "/pd/api/v1/regions")
    return JSON.stringify(regions).includes(Buffer.from("account/").toString("hex").toUpperCase()) ? true : undefined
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
  expect(await kv.getString("city/NZ/Gore/087744")).toBeString()
  expect(await kv.get("account/000")).toBeUndefined()
  await kv.close()
}, 120_000)
