/** `ctl status` as a person sees it, with real processes: exit codes, and the truth when most stores are dead. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { awaitCondition, spawnProcess, startCluster } from "@reefkv/node/testing"

const main = join(import.meta.dir, "../../../../apps/ctl/src/main.ts")

const schedulerFlags = { "schedule.store-disconnected": "1500ms" }

test("status shows the progress while regions lack replicas", async () => {
  const halted = { "schedule.halt-scheduling": "true" }
  await using cluster = await startCluster({ stores: 1, engine: "memory", schedulerFlags: halted })
  await cluster.addStore()
  const env = { REEFKV_PD: cluster.scheduler.address }
  const ctl = (...args: ReadonlyArray<string>) => spawnProcess({ name: "ctl", main, args, env }).awaitEnd()
  const { code, lines } = await ctl("status")
  expect(code).toBe(1)
  expect(lines).toContainEqual(expect.stringMatching(/^progress {2}0 of 1 region is complete.* has only one copy\.$/))
  const { replication } = JSON.parse((await ctl("--json", "status")).lines.join("\n"))
  expect(replication).toMatchObject({ replicas: 2, complete_regions: 0, single_copy_regions: 1 })
}, 120_000)

test("status: 0 if all is well, 1 with what is wrong first, 3 without an answer", async () => {
  await using cluster = await startCluster({ stores: 3, engine: "memory", schedulerFlags })
  const ctl = async (...args: ReadonlyArray<string>) => {
    const env = { REEFKV_PD: cluster.scheduler.address }
    const { code, lines } = await spawnProcess({ name: "ctl", main, args, env }).awaitEnd()
    return { code, lines }
  }
  const awaitWell = (isWell: boolean) =>
    awaitCondition(`is_well is ${isWell}`, async () => {
      const status = await fetch(`http://${cluster.scheduler.address}/status`)
      const { is_well, problems } = (await status.json()) as { is_well: boolean; problems: Array<{ severity: string }> }
      return is_well === isWell && (isWell || problems[0]?.severity === "critical") ? true : undefined
    })
  await awaitWell(true)
  const well = await ctl("status")
  expect(well.code).toBe(0)
  expect(well.lines[0]).toBe("All is well.")
  expect(well.lines.slice(2).map((line) => line.split(",")[0])).toEqual([
    "stores    3 of 3 send heartbeats",
    "regions   1",
    "machines  1"
  ])
  expect(well.lines[3]).toMatch(/, about \d+ keys? in .* \(estimated\), /)

  await Promise.all(cluster.stores.slice(1).map((store) => store.kill()))
  await awaitWell(false)
  const { code, lines } = await ctl("status")
  expect(code).toBe(1)
  expect(lines[0]).toBe("CRITICAL  1 region has no quorum: reads and writes of these keys wait")
  for (const { address } of cluster.stores.slice(1)) expect(lines[1]).toContain(address)
  expect((await ctl("regions")).lines[1]).toContain("no quorum")
  expect((await ctl("stores")).lines.at(-1)).toBe(
    "1 region has no quorum: reads and writes of these keys wait. LEADERS counts their last leaders; see `ctl status`."
  )

  await cluster.scheduler.kill()
  const unanswered = await ctl("status")
  expect(unanswered.code).toBe(3)
  expect(unanswered.lines).toEqual([expect.stringContaining("is a scheduler running there?")])
}, 120_000)
