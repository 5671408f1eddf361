/** Three nodes, started by the command of docs/guide/operate.md. Each machine is a loopback address of its own. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition, makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { connect } from "../../../packages/reefkv/src/index.ts"

const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
const guide = readFileSync(join(import.meta.dir, "../../../docs/guide/operate.md"), "utf8")
// The first line of the command has all flags but the certificates, which loopback addresses do not need.
const command = /^reefkv (node .*) \\$/m.exec(guide)[1]
// The ports are fixed, so each run of the tests has its own addresses.
const network = `127.${100 + (process.pid % 100)}.${(process.pid >> 7) % 250}.`
const machines = [1, 2, 3]
const addressOf = (machine) => `${network}${machine}:2379`
const pd = machines.map(addressOf).join()

const ctl = async (...args) => {
  const { code, lines } = await spawnProcess({ name: "ctl", main, args: ["ctl", "--pd", pd, ...args] }).awaitEnd()
  if (code !== 0) throw new Error(lines.join("\n"))
  return lines.join("\n")
}
const leader = async () => /^(\S+) +\S+ +leader +up$/m.exec(await ctl("member", "list"))?.[1]
const isWell = async () =>
  (await ctl("member", "list")).match(/(leader|follower) +up$/gm)?.length === 3 ? ctl("status") : undefined

test.skipIf(process.platform !== "linux")(
  "transactions go on after kill -9 of the node that leads the schedulers, and it joins again",
  async () => {
    await using workplace = makeWorkplace()
    const start = (machine) => {
      const args = command
        .replace("--host 10.0.0.1", `--host 10.0.0.${machine}`)
        .replaceAll("10.0.0.", network)
        .replace("/var/lib/reefkv", join(workplace.directory, `${machine}`))
      return spawnProcess({ name: `node ${machine}`, main, args: args.split(" ") })
    }
    const nodes = new Map(machines.map((machine) => [machine, start(machine)]))
    try {
      expect(await awaitCondition("the cluster is well", isWell, 60_000)).toStartWith("All is well.")
      await using db = await connect(pd)
      await db.add(["visits"], 1n)
      const first = await awaitCondition("a scheduler leads", leader)
      const dead = machines.find((machine) => addressOf(machine) === first)

      await nodes.get(dead).kill()
      await db.add(["visits"], 1n)
      expect(await db.total(["visits"])).toBe(2n)
      expect(await awaitCondition("a scheduler leads", leader)).not.toBe(first)
      await awaitCondition("the status is not well", () => ctl("status").then(() => undefined, String))

      nodes.set(dead, start(dead))
      await awaitCondition("the cluster is well again", isWell, 60_000)
      expect(await ctl("member", "transfer-leader", first)).toBe(`${first} leads`)
      expect(await db.total(["visits"])).toBe(2n)
    } finally {
      await Promise.all([...nodes.values()].map((node) => node.kill()))
    }
  },
  180_000
)
