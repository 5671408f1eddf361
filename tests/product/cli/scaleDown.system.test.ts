/** Real nodes, by the guides: they recover their schedulers, shrink to one, and grow again. Each machine is a loopback address. */
import { expect, test } from "bun:test"
import { readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition, fetchJson, makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { connect } from "../../../packages/reefkv/src/index.ts"

const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
const guide = readFileSync(join(import.meta.dir, "../../../docs/guide/operate.md"), "utf8")
// The first line of a command has all flags but the certificates, which loopback addresses do not need.
const commandOf = (name) => new RegExp(`^reefkv (${name} .*?)( \\\\)?$`, "m").exec(guide)[1]
// The ports are fixed, so each run of the tests has its own addresses.
const network = `127.${50 + (process.pid % 50)}.${(process.pid >> 6) % 250}.`
const addressOf = (machine) => `${network}${machine}:2379`
const machineOf = (address) => Number(/(\d+):\d+$/.exec(address)[1])

// A new leader of the schedulers must learn the leaders of regions without their next heartbeats.
const heartbeats = ["--raftstore.store-heartbeat-interval", "200ms", "--raftstore.region-heartbeat-interval", "10m"]

const ctl = async (machine, args) => {
  const run = spawnProcess({ name: "ctl", main, args: ["ctl", "--pd", addressOf(machine), ...args.split(" ")] })
  const { code, lines } = await run.awaitEnd()
  return `${code}: ${lines.join("\n")}`
}
const api = (machine, path) => fetchJson(addressOf(machine), `/pd/api/v1/${path}`)
const awaitThreeVoters = (machine) =>
  awaitCondition(
    "three schedulers and three replicas vote",
    async () => {
      const { is_well, schedulers } = await fetchJson(addressOf(machine), "/status")
      return (is_well && schedulers.filter(({ role }) => role !== "learner").length === 3) || undefined
    },
    60_000
  )

test.skipIf(process.platform !== "linux")(
  "three nodes found their lost schedulers anew, shrink to one, and grow again",
  async () => {
    await using workplace = makeWorkplace()
    const directoryOf = (machine) => join(workplace.directory, `${machine}`)
    const nodes = new Map()
    const start = (machine, ...more) => {
      const args = commandOf("node")
        .replace("--host 10.0.0.1", `--host 10.0.0.${machine}`)
        .replaceAll("10.0.0.", network)
        .replace("/var/lib/reefkv", directoryOf(machine))
      nodes.set(
        machine,
        spawnProcess({ name: `node ${machine}`, main, args: [...args.split(" "), ...heartbeats, ...more] })
      )
    }
    const expectRemoved = async (machine) => {
      const { code, stderr } = await nodes.get(machine).awaitEnd()
      expect([code, stderr]).toEqual([4, expect.stringContaining("this node was removed from its cluster")])
    }
    const visit = async (machine) => {
      await using db = await connect(addressOf(machine))
      await db.add(["visits"], 1n)
      return await db.total(["visits"])
    }
    const leaderAt = async (machine) => machineOf((await api(machine, "leader")).name)
    const all = [1, 2, 3]
    try {
      for (const machine of all) start(machine)
      await awaitThreeVoters(1)
      expect(await visit(1)).toBe(1n)

      const [, clusterId] = await nodes.get(1).waitForLine(/of cluster (\d+)/)
      await Promise.all(all.map((machine) => nodes.get(machine).kill()))
      for (const machine of all) rmSync(join(directoryOf(machine), "scheduler"), { recursive: true })
      for (const machine of all) start(machine, "--recovery.cluster-id", clusterId, "--node.dashboard-names", "kv.test")
      await awaitThreeVoters(1)
      expect(await visit(2)).toBe(2n)
      const page = (host) => fetch(`http://${addressOf(2)}/dashboard/api/none`, { headers: { host }, proxy: false })
      expect([(await page("kv.test")).status, (await page("other.test")).status]).toEqual([404, 403])

      // The command knows only the node that it removes, and that one leads.
      const first = await leaderAt(1)
      const said = await ctl(first, commandOf("ctl remove-node").replace(/^ctl |10\.0\.0\.3/g, "") + network + first)
      expect(said).toMatch(/^0: .*keeps 2 of the 3 replicas.*One scheduler votes.* is removed/s)
      await expectRemoved(first)
      start(first)
      await expectRemoved(first)

      // The node with the only vote leaves by the removal of its store, and the removal of its member is then done already.
      const second = await leaderAt(all.find((machine) => machine !== first))
      const last = all.find((machine) => machine !== first && machine !== second)
      const { id } = (await api(last, "stores")).stores.find(({ store }) => machineOf(store.address) === second).store
      expect(await ctl(last, `remove-store ${id}`)).toMatch(/^1: .*ctl remove-node/)
      const setReplicas = (count) =>
        fetch(`http://${addressOf(last)}/pd/api/v1/config`, {
          method: "POST",
          body: `{"max-replicas":${count}}`,
          proxy: false
        })
      await setReplicas(1)
      expect(await ctl(last, `remove-store ${id}`)).toMatch(/^0: .* is removed/s)
      await nodes.get(second).kill()
      expect(await ctl(last, `member remove ${addressOf(second)}`)).toStartWith("0: ")
      expect(await ctl(last, `remove-node ${addressOf(last)}`)).toMatch(/^1: .*it is the last node/)
      await awaitCondition(
        "the last node is well",
        async () => (await fetchJson(addressOf(last), "/status")).is_well || undefined
      )
      expect(await visit(last)).toBe(3n)

      await setReplicas(3)
      await nodes.get(last).kill()
      for (const machine of [first, second]) rmSync(directoryOf(machine), { recursive: true })
      for (const machine of all) start(machine)
      await awaitThreeVoters(last)
      expect(await visit(first)).toBe(4n)
    } finally {
      await Promise.all([...nodes.values()].map((node) => node.kill()))
    }
  },
  240_000
)
