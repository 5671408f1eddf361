/**
 * The chapter "Rolling upgrade" of docs/guide/upgrade.md: its commands are run as they stand there, for each process of a cluster that clients use
 * all the time. packages/node/test/upgrade.system.test.ts opens the data of earlier releases.
 */
import { expect, test } from "bun:test"
import { chmodSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { commandOf, startCluster } from "@reefkv/node/testing"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { allMoney, moneyIn, startMixedLoad } from "./support/MixedLoad.ts"

/** Calls before each process is stopped, so that clients are connected to all. */
const callsBetween = 200
/** Between the rounds of a client while a process or a command starts. A process always stops under the full load. */
const pauseMs = ciOrHunt(400, 0)
const root = join(import.meta.dir, "../../..")
const guide = readFileSync(join(root, "docs/guide/upgrade.md"), "utf8")
const chapter = guide.slice(guide.indexOf("## Rolling upgrade"), guide.indexOf("## Grow from one scheduler"))
const blocks = Array.from(chapter.matchAll(/```sh\n(.*?)```/gs), ([, commands = ""]) => commands)

/** Runs shell commands, with `reefkv` on the path. */
const shellFor = (cluster) => {
  const { directory } = cluster.workplace
  const program = join(directory, "reefkv")
  const reefkv = commandOf(join(root, "packages/reefkv/src/cli/reefkv.ts"))
  writeFileSync(program, `#!/bin/sh\nexec "${reefkv.join('" "')}" "$@"\n`)
  chmodSync(program, 0o755)
  const env = { ...process.env, PATH: `${directory}:${process.env["PATH"]}`, REEFKV_PD: cluster.scheduler.address }
  return async (commands: string, expectedCode = 0) => {
    const shell = Bun.spawn(["sh", "-ec", commands], { env, stdout: "pipe", stderr: "inherit" })
    const [output, code] = await Promise.all([new Response(shell.stdout).text(), shell.exited])
    expect(code, output).toBe(expectedCode)
    return output
  }
}

test("all processes are replaced as the guide says, and no call fails", async () => {
  const [check = "", awaitWell = "", ...others] = blocks
  expect(others).toEqual([])
  expect(check).toStartWith("reefkv ctl ")
  // A scheduler of an earlier release notices a stopped process only after some seconds.
  expect(awaitWell).toStartWith("until reefkv ctl ready 10.0.0.1:20180;")
  await using cluster = await startCluster({
    stores: 3,
    engine: "sqlite",
    storeFlags: { "storage.api-version": "v2" }
  })
  const run = shellFor(cluster)

  const awaitRestartOf = (member) => run(awaitWell.replace("10.0.0.1:20180", member.statusAddress ?? member.address))

  await using kv = await connect(cluster.scheduler.address, { apiVersion: "V2" })
  const load = await startMixedLoad(kv)
  await load.slowDown(pauseMs, () => awaitRestartOf(cluster.scheduler))
  for (const member of [cluster.scheduler, ...cluster.stores]) {
    await load.slowDown(pauseMs, () => run(check))
    await load.awaitMore(callsBetween)
    await member.stop()
    await load.slowDown(pauseMs, () => member.restart())
    expect(await load.slowDown(pauseMs, () => awaitRestartOf(member))).toMatch(/RELEASE\n.* \d+\.\d+\.\d+\n/)
  }
  await load.awaitMore(callsBetween)
  const { calls, failures } = await load.stop()
  console.log(`calls during the upgrade: ${JSON.stringify(calls)}, failed: ${failures.length}`)
  expect(failures).toEqual([])
  expect(await moneyIn(kv)).toBe(allMoney)
}, 300_000)

test("the wait ends although the disks are low on space, but not while a store is stopped", async () => {
  await using cluster = await startCluster({ stores: 3, engine: "sqlite" })
  const run = shellFor(cluster)
  await run("reefkv ctl config low-space-ratio 0")
  const [store] = cluster.stores
  await store.stop()
  await run("reefkv ctl status --for-restart", 1)
  await store.restart()
  expect(await run(blocks[1].replace("10.0.0.1:20180", store.statusAddress))).toContain("% full")
  await run("reefkv ctl status", 1)
}, 120_000)
