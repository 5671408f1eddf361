/** A group of schedulers under kills, pauses, partitions, wipes, moves and transfers, with clients that ask any member. */

import { expect, test } from "bun:test"
import type { SchedulerServiceShape } from "@reefkv/scheduler"
import { etcdserverpb } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import { newSeed, seedRange } from "../../../../scripts/testSeed.ts"
import { Group, inTerm } from "./Group.ts"
import { bootstrap, bytes, get, put, range, textOf, timestamp } from "./requests.ts"

const seeds = Number(process.env.REEFKV_GROUP_SEEDS ?? (newSeed === undefined ? 1 : 2))
const faults = ["kill", "pause", "cut", "transfer", "stop", "wipe", "killAll", "pause", "move"] as const

type Request = (scheduler: SchedulerServiceShape) => Effect.Effect<bigint | number, unknown>

const run = (seed: number) => {
  const names = seed % 4 === 2 ? ["a", "b", "c", "d", "e"] : ["a", "b", "c"]
  // A window that outlasts an election, and wall clocks that differ: only the lease keeps the timestamps in order.
  const group = new Group(seed, { tsoWindowMsMax: seed % 3 === 0 ? 1_000 : 3_000, replica: { logGcCountLimit: 60 } })
  const { rng, world } = group
  for (const name of names) {
    group.at(name).host.wallSkewMs = rng.between(-4_000, 4_000)
    world.after(rng.between(0, 2_000), undefined, () => group.start(name, names))
  }
  group.awaitMembers(names)
  group.askLeader(bootstrap)
  const { clusterId } = group.askLeader(Effect.succeed)
  group.askLeader((scheduler) => scheduler.updateConfig({ maxReplicas: 5 }))
  group.askLeader((scheduler) => scheduler.keyspaces.create("shop", new Map()))
  const { id: lease } = group.askLeader(({ etcd }) =>
    etcd.leaseGrant(etcdserverpb.LeaseGrantRequest.create({ ttl: 600n }))
  )
  group.askLeader(put("leased", "yes", lease))

  /** By kind, the highest value that a client has received. */
  const highest = new Map<string, bigint>()
  const unique = new Set<string>()
  const written = new Map<number, string>()
  let isRunning = true
  let puts = 0
  const rising = (kind: string, isStrict: boolean, request: () => Request) =>
    world.repeat(
      () => (isRunning ? rng.between(20, 120) : undefined),
      () => {
        const floor = highest.get(kind) ?? 0n
        const to = group.at(names[rng.below(names.length)]!)
        group.send(to, inTerm(request()), (exit) => {
          if (!Exit.isSuccess(exit)) return
          const value = BigInt(exit.value)
          if (value < floor || (isStrict && (value === floor || unique.has(`${kind} ${value}`)))) {
            world.fail(`seed ${seed}: ${kind} ${value} from ${to.name}, after ${floor}`)
          }
          if (isStrict) unique.add(`${kind} ${value}`)
          if (value > (highest.get(kind) ?? 0n)) highest.set(kind, value)
        })
      }
    )
  rising("timestamp", true, () => timestamp)
  rising("id", true, () => (scheduler) => scheduler.allocId(400))
  rising("safe point", false, () => (scheduler) => scheduler.updateGcSafePoint(BigInt(Math.floor(world.nowMs))))
  rising("safe point", false, () => (scheduler) => scheduler.gcSafePoint)
  rising("revision", false, () => (scheduler) => Effect.map(range("key")(scheduler), ({ header }) => header!.revision))
  rising("revision", true, () => {
    const value = String(++puts)
    return (scheduler) =>
      Effect.tap(put("key", value)(scheduler), (revision) => Effect.sync(() => written.set(revision, value)))
  })

  // One watch that moves to each new leader, from the revision after its last event.
  const watched = new Map<number, string>()
  const firstRevision = group.askLeader(put("key", "first"))
  let nextRevision = firstRevision
  let watching: unknown
  world.repeat(
    () => 100,
    () => {
      const to = group.leader()
      const term = to?.member?.now()
      if (to === undefined || to.host.paused || term === undefined || term === watching) return
      watching = term
      const stream = term.served.etcd.watch(({ events }) => {
        for (const { kv } of term === watching ? events : []) {
          if (kv!.modRevision < nextRevision) world.fail(`seed ${seed}: the watch repeats ${kv!.modRevision}`)
          watched.set(kv!.modRevision, textOf(kv!.value))
          nextRevision = kv!.modRevision + 1
        }
        return true
      })
      term.onEnd(() => term.served.etcd.unwatch(stream))
      stream.create(etcdserverpb.WatchCreateRequest.create({ key: bytes("key"), startRevision: nextRevision }))
    }
  )

  for (let step = 0; step < faults.length; step++) {
    group.wait(rng.between(300, 2_500))
    const fault = faults[(seed + step) % faults.length]!
    const leader = group.awaitLeader()
    const machine = rng.chance(0.8) ? leader : group.at(names[rng.below(names.length)]!)
    const { host, name } = machine
    const lasts = () => group.wait(rng.between(900, 2_600))
    if (fault === "pause") {
      host.pause()
      lasts()
      host.resume()
    } else if (fault === "cut") {
      machine.isCut = true
      lasts()
      machine.isCut = false
    } else if (fault === "transfer") {
      for (let i = 0; i < 3; i++) {
        group.send(
          group.awaitLeader(),
          (member) => member.transferLeader(),
          () => {}
        )
        group.wait(rng.between(1, 60))
      }
    } else if (fault === "move") {
      // Any of the machines get new addresses or each other's. The others keep their old lists.
      const moved = names.filter((one) => one === name || rng.chance(0.6)).map((one) => group.at(one))
      for (const one of moved) group[rng.chance(0.5) ? "kill" : "stop"](one.name)
      const before = moved.map(({ address }) => address)
      const isSwap = moved.length > 1 && rng.chance(0.5)
      for (const [i, one] of moved.entries()) {
        one.address = isSwap ? before[(i + 1) % moved.length]! : `${one.name}${step}:2379`
      }
      for (const one of moved) {
        group.start(one.name, names)
        if (rng.chance(0.5)) lasts()
      }
      group.awaitMembers(names)
    } else {
      const down = fault === "killAll" ? names : [name]
      for (const one of down) group[fault === "killAll" ? "kill" : fault](one)
      if (rng.chance(0.7)) lasts()
      for (const one of down) group.start(one, names)
      if (fault === "wipe") group.awaitMembers(names)
    }
  }

  group.awaitMembers(names)
  isRunning = false
  group.wait(4_000)
  expect([...group.machines.values()].flatMap(({ error }) => error ?? [])).toEqual([])
  expect(names.map((name) => group.at(name).member?.clusterId())).toEqual(names.map(() => clusterId))
  for (const name of names) {
    const { view } = group.at(name).member!
    for (const members of [view.members(), view.roster.members]) {
      expect(members.map(({ address }) => address).sort()).toEqual(names.map((one) => group.at(one).address).sort())
    }
  }
  expect(group.askLeader(timestamp)).toBeGreaterThan(highest.get("timestamp")!)
  expect(group.askLeader((scheduler) => scheduler.config).maxReplicas).toBe(5)
  expect(group.askLeader((scheduler) => scheduler.keyspaces.byName("shop")).name).toBe("shop")
  expect(written.size).toBeGreaterThan(10)
  expect(
    [...written].filter(([revision, value]) => revision > firstRevision && watched.get(revision) !== value)
  ).toEqual([])
  expect(group.askLeader(get("leased"))).toBe("yes")
  group.askLeader(({ etcd }) => etcd.leaseRevoke(lease))
  expect(group.askLeader(get("leased"))).toBeUndefined()
  expect(group.snapshots).toBeGreaterThan(0)
}

for (const seed of seedRange(seeds)) {
  test(`timestamps, ids, safe points and revisions rise, and a watch has no gap: seed ${seed}`, () => run(seed))
}

test("a paused leader gives no timestamp below one of its successor, although its window lasts", () => {
  const names = ["a", "b", "c"]
  for (const seed of seedRange(2)) {
    const group = new Group(seed, { tsoWindowMsMax: 3_000 })
    for (const name of names) group.start(name, names)
    const old = group.awaitLeader()
    for (const name of names) if (name !== old.name) group.at(name).host.wallSkewMs = 10_000
    group.wait(4_000)
    group.ask(old, inTerm(timestamp))
    old.host.pause()
    old.isCut = true
    group.until("a successor", () => (group.leader() ?? old) !== old)
    const newer = group.askLeader(timestamp)
    const answers: Array<bigint | "refused"> = []
    group.send(old, inTerm(timestamp), (exit) => answers.push(Exit.isSuccess(exit) ? exit.value - newer : "refused"))
    group.wait(40)
    old.host.resume()
    group.until("an answer", () => answers.length > 0)
    expect(answers).toEqual(["refused"])
  }
})
