/** The faults that only the workloads `leases/…` have do what they claim. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { Host, Network, SimDisk, Trace, World } from "@reefkv/sim"
import { Effect } from "effect"

const makeWorld = () => new World({ seed: 1, trace: new Trace(0), preemption: 0, budget: 10_000 })
const start = (host: Host, program) =>
  host.start(program, { onStarted: () => {}, onFailure: (cause) => host.world.fail(String(cause)) })

test("a suspension stops the monotonic clock and the timers of a machine, but not its wall clock", () => {
  const world = makeWorld()
  const host = new Host(world, "host")
  const guest = new Host(world, "guest", host)
  const wokeAtMs = []
  for (const one of [host, guest])
    start(
      one,
      Effect.map(Effect.sleep(100), () => wokeAtMs.push(world.nowMs))
    )
  const wallMs = host.wallMs()
  world.run(30)
  const wake = guest.suspend()
  world.run(1_030)
  wake()
  expect([host.monotonicMs(), guest.monotonicMs(), host.wallMs() - wallMs]).toEqual([30, 30, 1_030])
  world.run(2_000)
  expect(wokeAtMs).toEqual([1_100, 1_100])
})

test.each([
  [true, [1, 2]],
  [false, []]
])("with resendsAfterCuts %p, a healed cut delivers %p", (resendsAfterCuts, expected) => {
  const world = makeWorld()
  const faults = { latencyMinMs: 1, latencyMaxMs: 2, loss: 0, duplication: 0, long: 0, longMs: 0, reorder: false }
  const network = Object.assign(new Network(world, faults), { resendsAfterCuts })
  const [from, to] = [new Host(world, "a"), new Host(world, "b")]
  start(to, Effect.void)
  const arrived = []
  network.cut(from, to)
  for (const n of [1, 2])
    network.send({ from, to, label: "", mark: 0, kind: "datagram", deliver: () => arrived.push(n) })
  world.run(100)
  expect(arrived).toEqual([])
  network.heal()
  world.run(200)
  expect(arrived).toEqual(expected)
})

test.each([
  [false, [true, false]],
  [true, [true, true]]
])("after a kill, a restart with sync %p and a power loss, the unsynced row exists: %p", (syncs, expected) => {
  const world = makeWorld()
  const host = new Host(world, "host")
  const disk = Object.assign(new SimDisk(world, "disk", { syncMaxMs: 0, writeMaxMs: 0 }), {
    staysUnsynced: true,
    losesAll: true
  })
  const key = Uint8Array.of(1)
  const exists = []
  const runAndKill = (use) => {
    start(
      host,
      Effect.flatMap(disk.open(host), ({ engine }) => use(engine))
    )
    world.run(world.nowMs + 10)
    host.kill()
  }
  const look = (engine) => Effect.sync(() => exists.push(engine.latest.get("default", key) !== undefined))
  runAndKill((engine) => engine.write(new WriteBatch().put("default", key, key), { sync: false }))
  disk.processDied()
  runAndKill((engine) => Effect.andThen(look(engine), syncs ? engine.sync : Effect.void))
  disk.crash()
  runAndKill(look)
  expect(exists).toEqual(expected)
})
