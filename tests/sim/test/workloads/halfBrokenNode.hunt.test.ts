/** Three nodes with the times of production. One is half broken, and transactions must go on as if it were dead. */
import { expect, setDefaultTimeout, test } from "bun:test"
import { defaultStoreConfig } from "@reefkv/core"
import { defaultSchedulerConfig } from "@reefkv/scheduler"
import { Effect, Result, Stream } from "effect"
import { runSeed } from "../../src/runSeed.ts"
import { calmOptions } from "../../src/workloads/scenarios/calm.ts"
import { Steps } from "../../src/workloads/scenarios/steps.ts"
import { Transacting } from "../../src/workloads/scenarios/transactions/transacting.ts"

setDefaultTimeout(120_000)

const seed = Number(process.env.REEFKV_SEED ?? 1)
const keys = ["a", "b", "c", "d", "e", "f"]

const options = () => ({
  ...calmOptions(seed, { network: { latencyMaxMs: 1, reorder: false, duplication: 0 } }),
  store: defaultStoreConfig,
  scheduler: { ...defaultSchedulerConfig, schedulers: [] },
  group: { size: 3, sharesMachines: true, member: {} }
})

const play = (plot) => {
  const inWorld = (run) => {
    run.start()
    const s = new Steps(run)
    const { group } = s.cluster
    const nodes = s.stores.map((store) => ({ store, member: store.beside, host: store.host }))
    const txn = new Transacting(s)
    for (const key of keys.slice(1)) txn.split(key)
    const leading = nodes.find(({ member }) => member === group.leader)
    for (const key of keys) s.transferLeader(`${key}~`, leading.store)
    const leads = ({ member, store }) => [
      group.leader === member,
      keys.filter((key) => s.leads(`${key}~`)?.store === store).length
    ]
    plot({ s, group, txn, leading, others: nodes.filter((one) => one !== leading), nodes, leads })
    for (const node of nodes) slowDisk(node, 0)
    s.end()
  }
  const { failure } = runSeed({ name: "half-broken node", what: "", options, play: inWorld }, seed)
  expect(failure).toBeUndefined()
}

const slowDisk = ({ member, store }, ms) => {
  for (const { disk } of [member, store]) disk.stallLogMs = ms
}

/** Each gets the other hosts, with the client's. */
const faults = {
  dead: (s, { member, store }) => {
    member.kill(true)
    member.restartAtMs = s.world.nowMs + 9_000
    s.kill(store)
  },
  "a slow disk": (_, node) => slowDisk(node, 600),
  "no packets coming in": (s, { host }, hosts) => {
    for (const other of hosts) s.cluster.network.cut(other, host)
  },
  "no packets going out": (s, { host }, hosts) => {
    for (const other of hosts) s.cluster.network.cut(host, other)
  },
  // TCP repeats a lost packet after 200 ms, and then doubles that time.
  "30 % of its packets lost": (s, { host }, hosts) => {
    const endMs = s.world.nowMs + 8_000
    const delayMs = (timeoutMs = 200) =>
      timeoutMs < 1_000 && s.rng.chance(0.3) ? timeoutMs + delayMs(2 * timeoutMs) : 0
    s.world.repeat(
      () => (s.world.nowMs < endMs - 100 ? 50 : undefined),
      () => {
        for (const other of hosts) {
          s.cluster.network.slowDown(host, other, delayMs())
          s.cluster.network.slowDown(other, host, delayMs())
        }
      }
    )
  }
}

/** The transactions that end from 5 to 8 seconds after the start of the fault. */
const countAfter = (fault) => {
  let count = 0
  play(({ leading, others, s, txn }) => {
    const client = txn.process({ timeoutMs: 15_000, attemptTimeoutMs: 5_000 })
    const faultMs = s.world.nowMs + 1_500
    const call = (turn) =>
      client.run(
        "a put",
        (kv) => kv.transaction((tx) => Effect.sync(() => tx.put(`${keys[turn % keys.length]}1`, "v"))),
        (result) => {
          s.assert(Result.isSuccess(result), `a transaction has failed: ${result.failure?.message}`)
          if (s.world.nowMs >= faultMs + 8_000) return
          if (s.world.nowMs >= faultMs + 5_000) count++
          s.world.after(50, undefined, () => call(turn + 1))
        }
      )
    call(0)
    s.forMs(1_500)
    faults[fault](s, leading, [client.host, ...others.map(({ host }) => host)])
    s.forMs(8_000)
  })
  return count
}

let countOfDead = 0
test.each(Object.keys(faults).slice(1))("five seconds after the leading node has %s, the rate is back", (fault) => {
  countOfDead ||= countAfter("dead")
  expect(countOfDead).toBeGreaterThan(40)
  expect(countAfter(fault)).toBeGreaterThan(0.7 * countOfDead)
})

test("when the leading node gets a slow disk, a watch pauses less than 2.5 s, and at most a second longer than writes", () =>
  play(({ leading, s, txn }) => {
    const client = txn.process({ timeoutMs: 15_000, attemptTimeoutMs: 5_000 })
    const endMs = s.world.nowMs + 5_000
    const pauses = { writes: 0, watch: 0 }
    const stopwatch = (name) => {
      let lastMs = s.world.nowMs
      return () => {
        pauses[name] = Math.max(pauses[name], s.world.nowMs - lastMs)
        lastMs = s.world.nowMs
      }
    }
    const onChange = stopwatch("watch")
    const watch = (kv) => Stream.runForEach(kv.watch({}), () => Effect.sync(onChange))
    client.run("a watch", watch, (result) => s.assert(false, `the watch has ended: ${result.failure?.message}`))
    const write = (key, onWrite) =>
      client.run(
        "a put",
        (kv) => kv.transaction((tx) => Effect.sync(() => tx.put(`${key}1`, "v"))),
        (result) => {
          s.assert(Result.isSuccess(result), `a transaction has failed: ${result.failure?.message}`)
          onWrite()
          if (s.world.nowMs < endMs) s.world.after(100, undefined, () => write(key, onWrite))
        }
      )
    for (const key of keys.slice(0, 3)) write(key, stopwatch("writes"))
    s.forMs(1_000)
    slowDisk(leading, 600)
    s.forMs(4_000)
    onChange()
    client.kill()
    s.assert(pauses.watch < Math.min(2_500, pauses.writes + 1_000), `the pauses are ${JSON.stringify(pauses)}`)
  }))

test("a slow store hands over its regions without the scheduler, gets none back, and wins no election", () =>
  play(({ leading, leads, others: [next, last], s }) => {
    s.haltScheduling(true)
    // Only just slow enough, so that its ticks keep their pace.
    leading.store.disk.stallLogMs = 170
    s.until("the regions have left", () => leads(leading)[1] === 0, 8_000)
    for (const key of keys) s.transferLeader(`${key}~`, next.store)
    // The others learn of the delay from the store's next probe, which can come after its hand-over.
    s.forMs(1_000)
    const region = s.region("a~")
    const peer = region.peers.find(({ storeId }) => storeId === leading.store.storeId)
    expect(s.admin(next.store, region, { type: "transferLeader", peer })).toMatchObject({ _tag: "Refused" })
    s.forMs(1_000)
    const elected = []
    s.onEvent(({ type }, store) => type === "LeaderElected" && elected.push(store))
    s.kill(next.store)
    s.until("all regions have a leader", () => leads(last)[1] === keys.length)
    expect(elected.includes(leading.store)).toBe(false)
  }))

test("no leader moves if most nodes are slow", () =>
  play(({ group, leading, leads, others, s }) => {
    s.haltScheduling(true)
    const { failovers } = group
    for (const node of others) slowDisk(node, 250)
    s.forMs(6_000)
    slowDisk(leading, 300)
    s.forMs(8_000)
    expect([leads(leading), group.failovers]).toEqual([[true, keys.length], failovers])
  }))

test("a scheduler with a small fault gives up leading once, and neither its priority nor an order brings it back", () =>
  play(({ group, leading: { member }, s }) => {
    const { id } = member.running.view.self
    member.run((own) => own.setLeaderPriority(id, 10))
    const { failovers } = group
    member.disk.stallLogMs = 100
    s.until("another member leads", () => group.leader !== member, 10_000)
    s.forMs(2_000)
    group.leader.run((own) => own.transferLeader(id))
    s.forMs(6_000)
    expect(group.failovers).toBe(failovers + 1)
  }))
