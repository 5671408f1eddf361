/** Machines with their own folders under one path. Here each process has its own working directory, and all have one host name. */

import { expect, test } from "bun:test"
import { mkdirSync, rmSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition, freeAddresses, makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { usualAddress } from "../../../packages/ctl/src/unusedFlags.ts"
import { runAt, startAt } from "../../../packages/ctl/test/support/runCtl.ts"
import { connect } from "../../../packages/reefkv/src/index.ts"
import { statusWith } from "./archiveChecks.ts"

const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
const ofNodes = "/proc/self/cwd/archive"

test.if(process.platform === "linux")(
  "the nodes report an unshared folder until it is shared, and followers keep separate archives",
  async () => {
    await using stack = new AsyncDisposableStack()
    const { directory } = stack.use(makeWorkplace())
    const at = (name) => join(directory, name)
    const start = (machine, ...args) => {
      mkdirSync(at(machine), { recursive: true })
      const started = spawnProcess({ name: `${args[0]} on ${machine}`, main, args, cwd: at(machine) })
      return stack.adopt(started, (one) => (one.isRunning() ? one.kill() : one.ended))
    }
    const [host, second] = freeAddresses(2)
    const node = (machine, own) =>
      start(machine, "node", "--data", "db", "--host", own, "--peers", host, "--backup.to", ofNodes)
    const leader = node("a", host)
    node("b", second)
    await leader.waitForLine(/is not the same on all machines: the files/)
    const db = stack.use(await connect(host))
    expect((await db.backupStatus()).problem).toContain(`missing on ${second}`)
    expect(String(await runAt(host, "status"))).toContain(`missing on ${second}`)
    symlinkSync(at("a/archive"), at("b/archive"))
    await statusWith(db, "the report ends", ({ problem }) => problem === undefined)

    const to = at("followed")
    const awaitFollowers = (expected) =>
      awaitCondition(`the followers are ${expected}`, async () => {
        const reports = await (await fetch(`http://${host}/backups`)).json()
        const states = reports.flatMap((report) => (report.to === to ? report.state : []))
        return states.sort().join() === expected || undefined
      })
    // Each follower finds an empty folder, as on another machine or in a new container.
    let follower: ReturnType<typeof startAt> | undefined
    stack.defer(() => follower?.stop())
    for (const [flags, expected] of [
      [[], "following"],
      [[], "following"],
      [["--machine", "a"], "following"],
      [["--machine", "b"], "following,stopped"],
      [["--machine", "b"], "following,stopped"]
    ]) {
      await follower?.stop()
      rmSync(to, { recursive: true, force: true })
      follower = startAt(host, "backup", to, "--follow", ...flags)
      await awaitFollowers(expected)
    }
    expect((await db.backupStatus()).problem).toContain("on a was stopped")
    expect(String(await runAt(host, "backup", to, "--forget"))).toContain("running followers")
    await awaitFollowers("following")
    expect((await db.backupStatus()).problem).toBeUndefined()

    expect(await runAt(host, "backup", to, "--machine", "a")).toContain("--machine needs --follow")
    expect(await runAt(host, "backup", to, "--follow", "--machine", "")).toContain("ShowHelp")
    expect(await runAt(usualAddress, "--data", at("a/db"), "backup", to, "--follow", "--machine", "a")).toContain(
      "only for the backup of a cluster"
    )
  },
  180_000
)
