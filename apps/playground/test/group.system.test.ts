import { expect, test } from "bun:test"
import { awaitCondition, fetchJson, makeWorkplace } from "@reefkv/node/testing"

test("--schedulers 3 runs a group, and status and metrics show it without a warning about its one machine", async () => {
  await using workplace = makeWorkplace()
  const args = ["--schedulers", "3", "--stores", "1", "--engine", "memory", "--load", "none", "--port", "0"]
  const playground = workplace.start("playground", args)
  const [, list] = await playground.waitForLine(/Any TiKV client can connect to (\S+);/)
  const addresses = list.split(",")
  const { problems, schedulers } = await awaitCondition("all is well", async () => {
    const status = await fetchJson(addresses[2], "/status")
    return status.is_well ? status : undefined
  })
  expect(problems).toEqual([])
  expect(schedulers.map(({ address }) => address)).toEqual(addresses)
  expect(schedulers.map(({ role }) => role).sort()).toEqual(["follower", "follower", "leader"])
  const all = await awaitCondition("the leader has the metrics of the members", async () => {
    const texts = await Promise.all(addresses.map(async (one) => (await fetch(`http://${one}/metrics`)).text()))
    return texts.find((text) => text.includes("reefkv_scheduler_member_up{"))
  })
  expect(all.match(/^reefkv_scheduler_member_up\{name="scheduler-\d"/gm)).toHaveLength(3)
  expect((await playground.stop()).code).toBe(0)
}, 120_000)
