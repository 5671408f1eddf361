/**
 * Corrupt data on a disk is found and never returned. The disk calls of simulated stores give the same results on SQLite,
 * also after crashes.
 */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { loadBinding } from "@reefkv/engine-rocksdb"
import type { DiskCall, SimStore } from "@reefkv/sim"
import { epochOf } from "@reefkv/wire"
import { Effect } from "effect"
import { ciOrHunt, huntTest } from "../../../../scripts/sample.ts"
import { replayDisks } from "../../src/disk/replay.ts"
import type { Run } from "../../src/Run.ts"
import { runSeed } from "../../src/runSeed.ts"
import type { Workload } from "../../src/Workload.ts"
import { mix } from "../../src/workloads/mix.ts"
import { drawRotOptions, replaceStore, rot } from "../../src/workloads/rot.ts"

for (const seed of ciOrHunt([7], [7, 11])) {
  test(`corrupt data is found, never returned, and its replicas are replaced (seed ${seed})`, () => {
    const lines: Array<string> = []
    const { failure, counts } = runSeed(rot, seed, { echo: (line) => lines.push(line) })
    expect(failure).toBeUndefined()
    expect(counts["undecided"]).toBe(0)
    expect(Number(/rot made (\d+)/.exec(lines.join("\n"))?.[1])).toBeGreaterThan(5)
    expect(lines.some((line) => line.includes("PeerDamaged"))).toBe(true)
  }, 120_000)
}

/** Three stores with two keys and without faults. Damaged replicas are not replaced during a test. */
const calm = (play: (run: Run) => void): Workload => ({
  name: "test",
  what: "a cluster without faults",
  options: (seed) => {
    const drawn = drawRotOptions(seed)
    return {
      ...drawn,
      stores: 3,
      faults: [],
      // A member on the machine of a store would die with it.
      group: undefined,
      groupTrouble: undefined,
      store: { ...drawn.store, scrubIntervalMs: 0, consistencyCheckIntervalMs: 0, stalePeerCheckMs: 600 }
    }
  },
  play: (run) => {
    run.cluster.regions.mayBeDamaged = () => true
    run.start()
    const client = run.client("c")
    for (const key of ["k000", "k001"]) {
      run.wait("a put", (done) => run.world.after(0, run.cluster.clients, () => client.put(key, done)))
    }
    play(run)
  }
})
const damageOf = (store: SimStore): string => store.running?.router.regions()[0]?.role ?? "no peer"
const restart = (run: Run, store: SimStore): void => {
  store.kill(true)
  store.start()
  run.until("it runs again", () => (store.running?.handle.phase === "running" ? undefined : "it does not run"))
}
const follower = (run: Run): SimStore => run.cluster.stores.find((store) => damageOf(store) === "follower")!
const expectFine = (play: (run: Run) => void): void => {
  expect(runSeed(calm(play), 1).failure).toBeUndefined()
}

test("a peer that the consistency check found damaged is still damaged after a restart, and then replaced", () =>
  expectFine((run: Run) => {
    // This checker would fail before the store finds the difference.
    Object.assign(run.cluster.replicas, { probe: () => {} })
    const store = follower(run)
    const { engine, router } = store.running!
    const [status] = router.regions()
    // The replica differs, but its checksums are right.
    const batch = new WriteBatch().put("default", new TextEncoder().encode("k000"), Uint8Array.of(1))
    let written = false
    const write = Effect.tap(engine.write(batch, { sync: true }), () =>
      Effect.sync(() => {
        written = true
      })
    )
    run.world.after(0, store.host, () => void store.host.fork(write))
    run.until("it is written", () => (written ? undefined : "not yet"))
    const leader = run.cluster.leaderOf(status!.region.id)!
    run.wait("the check", (done) => {
      const header = {
        regionId: status!.region.id,
        epoch: epochOf(status!.region),
        peer: undefined,
        term: 0,
        deadlineMs: 0
      }
      run.world.after(0, leader.store.host, () =>
        leader.store.running!.router.admin({ header, command: { type: "consistencyCheck" } }, done)
      )
    })
    run.until("it is found", () => (damageOf(store) === "damaged" ? undefined : damageOf(store)))
    restart(run, store)
    run.assert(damageOf(store) === "damaged", `after a restart the peer is ${damageOf(store)}`)
  }))

test("a peer with an unreadable hard state or apply state is halted at the next start", () => {
  for (const record of ["state", "apply"] as const) {
    expectFine((run: Run) => {
      const store = follower(run)
      const regionId = store.running!.router.regions()[0]!.region.id
      store.kill(false)
      const key = new TextEncoder().encode(`region/${String(regionId).padStart(16, "0")}/apply`)
      run.assert(
        record === "state" ? store.disk.rotState(regionId) : store.disk.rotValue("raft", key),
        "nothing changed"
      )
      store.start()
      run.until("it runs again", () => (store.running?.handle.phase === "running" ? undefined : "it does not run"))
      run.assert(damageOf(store) === "damaged", `the peer is ${damageOf(store)}`)
    })
  }
})

test("a store with an unreadable ident does not start", () =>
  expectFine((run: Run) => {
    const store = follower(run)
    store.kill(false)
    run.assert(store.disk.rotValue("raft", new TextEncoder().encode("store/ident")), "nothing changed")
    store.start()
    run.until("it has ended", () => (store.isLost ? undefined : "it has not"))
    run.assert(store.host.phase === "down", "it runs")
    replaceStore(run, store, (replaced) => run.assert(replaced, "the scheduler did not answer"))
  }))

for (const seed of [4]) {
  huntTest(
    `the disk calls of a run give the same data on SQLite and RocksDB, also after every crash (seed ${seed})`,
    async () => {
      const rocksdb = await Effect.runPromise(loadBinding())
      let disks: ReadonlyMap<string, ReadonlyArray<DiskCall>> = new Map()
      const { failure } = runSeed(mix, seed, { disks: (calls) => (disks = calls) })
      expect(failure).toBeUndefined()
      const { calls, crashes, copies, flips } = replayDisks(disks, seed, 10)
      expect(replayDisks(disks, seed, 10, rocksdb).copies).toBeGreaterThan(copies + 10)
      expect(calls).toBeGreaterThan(300)
      expect(crashes).toBeGreaterThan(1)
      expect(copies).toBeGreaterThan(20)
      expect(flips).toBeGreaterThan(20)
    },
    120_000
  )
}

test("bytes that a run corrupts are corrupted in SQLite's files too, with the same errors", () => {
  let disks: ReadonlyMap<string, ReadonlyArray<DiskCall>> = new Map()
  const { failure } = runSeed(rot, 3, { disks: (calls) => (disks = calls) })
  expect(failure).toBeUndefined()
  const rotten = [...disks].filter(([, calls]) => calls.some(({ type }) => type === "rot"))
  expect(rotten.length).toBeGreaterThan(1)
  // No random copies: only the one with the bytes that the run has changed.
  const { flips } = replayDisks(new Map(rotten), 3, 0)
  expect(flips).toBeGreaterThan(rotten.length)
}, 120_000)

test("the error of a failed replay contains the position of the call", () => {
  const put = (n: number, value: number): DiskCall => ({
    type: "write",
    ops: [{ type: "put", cf: "default", key: Uint8Array.of(n), value: Uint8Array.of(value) }],
    sync: false
  })
  const calls: Array<DiskCall> = [{ type: "open" }, put(1, 1), put(2, 2), put(3, 3)]
  expect(replayDisks(new Map([["a", calls]]), 1, 0).calls).toBe(4)
  // A gap in the log, which every engine must reject.
  const crashed: ReadonlyArray<DiskCall> = [
    ...calls,
    { type: "crash", keepWrites: 2, keepCompactions: true },
    { type: "open" },
    { type: "append", groups: [{ groupId: 1, entries: [{ index: 9, term: 1, kind: 0, data: Uint8Array.of(1) }] }] }
  ]
  expect(() => replayDisks(new Map([["a", crashed]]), 1, 0)).toThrow("call 6 of 7, append")
})
