/** Nodes in this process, on real ports and disks: how they join, replace each other and come back, and which starts they refuse. */
import { describe, expect, test } from "bun:test"
import { cpSync, rmSync } from "node:fs"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { StoreEvents } from "@reefkv/core"
import { filesIn, makeCertificateSet } from "@reefkv/rpc"
import { Effect, Exit, Fiber, Logger, Scope } from "effect"
import { huntTest } from "../../../../scripts/sample.ts"
import { startNode } from "../../src/node/startNode.ts"
import { awaitCondition } from "../../src/testing/awaitCondition.ts"
import { directoryBytes } from "../../src/testing/directoryBytes.ts"
import { fetchJson } from "../../src/testing/httpStatus.ts"
import { makeWorkplace } from "../../src/testing/TestCluster.ts"

// Each machine is a loopback address, and each run of the tests has its own.
const network = `127.${200 + (process.pid % 50)}.${(process.pid >> 6) % 250}.`
const hostOf = (machine) => `${network}${machine}`
const addressOf = (machine) => `${hostOf(machine)}:2379`
const settings = {
  "storage.api-version": "v2",
  "node.replace-after": "1s",
  "raftstore.region-heartbeat-interval": "10m",
  "raftstore.store-heartbeat-interval": "200ms"
}

const makeMachines = (observe = Effect.provide(Logger.layer([]))) => {
  const workplace = makeWorkplace()
  const scopes = new Map()
  const directoryOf = (machine) => join(workplace.directory, `${machine}`)
  const close = (scope) => Effect.runPromise(Scope.close(scope, Exit.void))
  const start = async (machine, peers, extra = {}) => {
    const scope = Scope.makeUnsafe()
    const before = scopes.get(machine)
    scopes.set(machine, scope)
    const options = { directory: directoryOf(machine), host: hostOf(machine), peers: peers.map(hostOf), settings }
    const starting = startNode({ ...options, ...extra }).pipe(Scope.provide(scope), observe)
    const exit = await Effect.runPromise(Effect.exit(Effect.flatMap(Effect.forkIn(starting, scope), Fiber.join)))
    if (Exit.isSuccess(exit)) return exit.value
    await close(scope)
    if (before !== undefined) scopes.set(machine, before)
    return Effect.runPromise(exit)
  }
  const stop = (machine) => close(scopes.get(machine))
  /** The start fails with this text, and changes no byte. */
  const refuses = async (text, machine, peers, extra = {}) => {
    const directory = extra.directory ?? directoryOf(machine)
    const before = directoryBytes(directory)
    expect(await start(machine, peers, extra).then(() => "started", String)).toContain(text)
    expect(directoryBytes(directory)).toEqual(before)
  }
  const dispose = async () => {
    await Promise.all([...scopes.values()].map(close))
    await workplace[Symbol.asyncDispose]()
  }
  return { directoryOf, refuses, start, stop, [Symbol.asyncDispose]: dispose }
}

const api = (machine, path) => fetchJson(addressOf(machine), `/pd/api/v1/${path}`)
const textAt = async (machine, path) => (await fetch(`http://${addressOf(machine)}${path}`, { proxy: false })).text()
const awaitVoters = (at, machines) =>
  awaitCondition(`the schedulers are ${machines}`, async () => {
    const metrics = await textAt(machines[0], "/metrics")
    const names = (await api(at, "members")).members.map(({ name }) => name)
    return (metrics.includes('members{state="voter"} 3') && `${names}` === `${machines.map(addressOf)}`) || undefined
  })
const awaitReplicasOn = (at, nodes) =>
  awaitCondition("each of the nodes has a voter of each region", async () => {
    const wanted = `${nodes.map(({ store }) => store.storeId).sort()}`
    const { regions } = await api(at, "regions")
    const isWhole = ({ peers, pending_peers = [] }) =>
      pending_peers.length === 0 && `${peers.map(({ role, store_id }) => !role && store_id).sort()}` === wanted
    return (regions.length > 0 && regions.every(isWhole)) || undefined
  })

describe.skipIf(process.platform !== "linux")("nodes", () => {
  huntTest.concurrent(
    "a wiped node comes back by itself, and a later node takes the seat of one that is gone",
    async () => {
      await using machines = makeMachines()
      const { directoryOf, start, stop } = machines
      const peers = [1, 2, 3]
      const nodes = await Promise.all(peers.map((machine) => start(machine, peers)))
      await awaitReplicasOn(1, nodes)
      await using kv = await connect(addressOf(1), { apiVersion: "V2" })
      await kv.transaction((tx) => tx.put("key", "value"))

      await stop(1)
      rmSync(directoryOf(1), { recursive: true })
      const wiped = await start(1, peers)
      expect(wiped.clusterId).toBe(nodes[0].clusterId)
      await awaitReplicasOn(1, [wiped, nodes[1], nodes[2]])
      await awaitVoters(1, peers)

      await start(4, [1])
      await awaitVoters(4, peers)
      await stop(1)
      await awaitVoters(4, [2, 3, 4])
      // Its only peer is gone.
      await stop(4)
      await start(4, [1])
      const back = await start(1, peers)
      expect(back.store.storeId).toBe(wiped.store.storeId)
      await awaitVoters(1, [2, 3, 4])
      await awaitCondition("the old member is a standby", async () => {
        const metrics = await textAt(1, "/metrics")
        return (
          (!metrics.includes('members{state="voter"}') &&
            (await fetch(`http://${addressOf(1)}/ready`, { proxy: false })).ok) ||
          undefined
        )
      })
      // The next leader learns the leaders of all regions at once, not with their next heartbeats.
      await fetch(`http://${addressOf(2)}/pd/api/v1/leader/resign`, { method: "POST", proxy: false })
      await awaitCondition(
        "each region has a leader",
        async () => (await api(2, "regions")).regions.every(({ leader }) => leader?.id > 0) || undefined
      )
      await using later = await connect(addressOf(1), { apiVersion: "V2" })
      for (const client of [kv, later]) {
        expect(`${Buffer.from(await client.transaction((tx) => tx.get("key")))}`).toBe("value")
      }
    },
    120_000
  )

  test.concurrent("nodes go on at new addresses and at each other's, and a running client follows", async () => {
    await using machines = makeMachines()
    const { directoryOf, start, stop } = machines
    const [before, after] = [
      [51, 52, 53],
      [52, 51, 54]
    ]
    const nodes = await Promise.all(before.map((machine) => start(machine, before)))
    await awaitReplicasOn(51, nodes)
    await using kv = await connect(addressOf(51), { apiVersion: "V2" })
    await kv.transaction((tx) => tx.put("key", "value"))
    await Promise.all(before.map(stop))
    const moved = await Promise.all(
      after.map((machine, i) => start(machine, after, { directory: directoryOf(before[i]) }))
    )
    expect(moved.map(({ store }) => store.storeId)).toEqual(nodes.map(({ store }) => store.storeId))
    await awaitVoters(54, [51, 52, 54])
    expect(`${Buffer.from(await kv.transaction((tx) => tx.get("key")))}`).toBe("value")
  }, 120_000)

  test.concurrent("with TLS only a server's certificate joins", async () => {
    await using machines = makeMachines()
    const { directoryOf, refuses, start } = machines
    const folder = directoryOf("certificates")
    await makeCertificateSet(folder, { hosts: [31, 32, 33].map(hostOf), clients: ["client"], days: 365 })
    const tls = filesIn(folder, "server")
    const [{ clusterId }] = await Promise.all([31, 32].map((machine) => start(machine, [31, 32], { tls })))
    await refuses("does not accept this certificate as a server's", 33, [31], { tls: filesIn(folder, "client") })
    expect((await start(33, [31], { tls })).clusterId).toBe(clusterId)
  }, 120_000)

  // All nodes of this file share one event loop. Beside the other clusters, a peer's greeting can time out, and a later
  // check then refuses the start with another message.
  test("a start with a wrong list, host, port or directory is refused, and changes nothing", async () => {
    await using machines = makeMachines()
    const { directoryOf, refuses, start, stop } = machines
    const foreign = { host: "192.0.2.1", peers: undefined, settings: { ...settings, "security.insecure": "true" } }
    await refuses("192.0.2.1 is not an address of this machine", 10, [], foreign)

    const first = [11, 14].map((machine) => start(machine, [11, 12, 14]))
    for (const machine of [11, 14]) {
      await awaitCondition("the first nodes answer", async () =>
        /must answer.*"code": ?"no-leader"/s.test(await textAt(machine, "/ready")) ? true : undefined
      )
    }
    await refuses("the initial members differ", 12, [11, 12, 13])
    const [{ clusterId }, , , other] = await Promise.all([
      ...first,
      start(12, [11, 12, 14]),
      start(21, [21, 22]),
      start(22, [21, 22])
    ])

    await refuses("the port is in use", 13, [11], { host: hostOf(11) })
    await refuses("the port is in use", 13, [11], { host: `${hostOf(11)}:2380`, storePort: 20_160 })
    await refuses(`belongs to cluster`, 13, [11, 21])
    await stop(21)
    await refuses(`belongs to cluster ${other.clusterId}, but ${addressOf(11)} to cluster ${clusterId}`, 21, [11, 12])
    await refuses(`belongs to cluster ${other.clusterId}`, 13, [11, 12], { directory: directoryOf(21) })
    cpSync(directoryOf(12), directoryOf(15), { recursive: true })
    await refuses(`the member is running at ${addressOf(12)}`, 15, [11, 14, 15])
    cpSync(join(directoryOf(21), "store"), join(directoryOf(13), "store"), { recursive: true })
    await refuses(`the data directory belongs to cluster ${other.clusterId}`, 13, [11])
    expect((await api(11, "members")).members).toHaveLength(3)
    expect((await api(11, "stores")).count).toBe(3)
  }, 120_000)

  huntTest(
    "a node that leads the schedulers stops its store only when another one leads",
    async () => {
      const steps = []
      const logger = Logger.make(
        ({ message }) => `${message}`.includes("leads the group") && steps.push("a new leader")
      )
      const emit = ({ type }) => type === "StoreStopping" && steps.push("the store stops")
      await using machines = makeMachines((node) =>
        node.pipe(
          Effect.provide(Logger.layer([logger])),
          Effect.provideService(StoreEvents, { listening: () => true, emit })
        )
      )
      const peers = [41, 42, 43]
      await awaitReplicasOn(41, await Promise.all(peers.map((machine) => machines.start(machine, peers))))
      await awaitVoters(41, peers)
      const { name } = await api(41, "leader")
      steps.length = 0
      await machines.stop(peers.find((machine) => addressOf(machine) === name))
      expect(steps).toEqual(["a new leader", "the store stops"])
    },
    120_000
  )
})
