/** Crashes and pauses of processes, a scheduler that restarts or does not answer, clocks that jump, and failed stores. */

import type { SimStore, WritePoint } from "@reefkv/sim"
import { findPeer, isVoter } from "@reefkv/wire"
import { Effect } from "effect"
import type { Run } from "../../../Run.ts"
import type { Workload } from "../../../Workload.ts"
import { Admin } from "../../admin.ts"
import { calmOptions, noDeadline, type Scenarios } from "../calm.ts"
import { bytesOf, change, hasEpochOf, heartbeatOf, peerOn, remove, show } from "../steps.ts"

const slowDisk = { syncMaxMs: 2, writeMaxMs: 2 } as const
const points: ReadonlyArray<WritePoint | undefined> = [undefined, "append", "write", "sync", "compact"]

/** The store loses power in each of its next `times` writes, before or after the write changes the disk. */
const crashAtWrites = (run: Run, store: SimStore, times: number, at = points): void => {
  const { rng, world } = run
  if (times === 0) return
  store.disk.crashAt(rng.pick(at), rng.pick(["before", "after"]), () => {
    store.kill(true)
    world.after(rng.between(1, 100), undefined, () => {
      crashAtWrites(run, store, times - 1, at)
      store.start()
    })
  })
}

export const crashAtBootstrap: Workload = {
  name: "weak/crash-at-bootstrap",
  what: "a cluster is bootstrapped exactly once, although stores lose power and answers are lost",
  options: (seed) => calmOptions(seed, { disk: slowDisk }),
  play: (run: Run) => {
    const { cluster, rng } = run
    let first = 0
    cluster.checkers.push({
      onSchedulerEvent: (event) => {
        if (event.type === "ClusterBootstrapped") first++
      }
    })
    for (const store of cluster.stores) crashAtWrites(run, store, rng.between(0, 4), [undefined, "sync"])
    const questions = ["AllocID", "IsBootstrapped", "Bootstrap", "PutStore"]
    let losses = rng.between(0, 6)
    // The number of answers to Bootstrap that are dropped. After such a loss, only the scheduler knows which store has
    // bootstrapped the cluster.
    let verdicts = rng.between(0, 2)
    cluster.network.hand = ({ label }) => {
      const [name = "", answer] = label.split(" ")
      const loses =
        losses > 0 && questions.includes(name) && (answer === "answer" || rng.chance(0.3)) && rng.chance(0.5)
      if (label === "Bootstrap answer" && verdicts-- > 0) return "lose"
      if (loses) losses--
      return loses ? "lose" : "pass"
    }
    run.start()
    cluster.network.hand = undefined
    run.assert(first === 1, `the cluster was bootstrapped ${first} times`)
    run.assert(cluster.knownRegions().length === 1, `there are ${cluster.knownRegions().length} regions`)
    for (const store of cluster.stores) store.disk.disarm()
  }
}

export const crashes: Scenarios = {
  "crash-at-each-write": {
    what: "stores recover from a power loss in any write of a split, removal, snapshot, transfer or compaction",
    options: {
      stores: 4,
      disk: slowDisk,
      store: { snapshotChunkBytes: 64, logGcIntervalMs: 20, logGcCountLimit: 20, logGcThreshold: 5 }
    },
    plot: (s) => {
      const load = s.load(2, { thinkMs: 20 })
      const cuts = ["k001", "k002", "k003", "k004", "k005"]
      for (let round = 0; round < 4; round++) {
        const what = s.rng.pick(["split", "remove", "snapshot", "transfer", "compact"])
        s.world.log(`round ${what}`)
        const key = s.rng.pick(["k000", "k003", "k005"])
        const { store, region, status } = s.leader(key)
        for (const one of s.rng.shuffle(s.stores).slice(0, s.rng.between(1, 2)))
          crashAtWrites(s.run, one, s.rng.between(1, 2))
        switch (what) {
          case "split":
            s.ask(store, region, { type: "split", splitKeys: [bytesOf(cuts.shift()!)] })
            break
          case "remove": {
            const [one, another] = s.followers(key)
            if (another !== undefined) s.ask(store, region, change(remove(peerOn(region, one)!)))
            break
          }
          case "snapshot": {
            const spare = s.spares(key)[0]
            if (spare !== undefined) s.addPeer(key, spare)
            break
          }
          case "transfer":
            s.ask(store, region, { type: "transferLeader", peer: s.rng.pick(region.peers) })
            break
          case "compact":
            s.ask(store, region, { type: "compactLog", index: status.appliedIndex - 1 })
            break
        }
        s.forMs(s.rng.between(50, 300))
        for (const one of s.stores) one.disk.disarm()
        s.until("all stores run", () => s.cluster.runningStores.length === s.stores.length)
      }
      load.stop()
    }
  },
  "scheduler-hangs": {
    what: "clients are served while the scheduler receives nothing for seconds",
    options: { store: noDeadline },
    plot: (s) => {
      s.splitInto("k003")
      const client = s.newClient()
      for (const key of ["k000", "k005"]) s.run.wait(`a put of ${key}`, (done) => client.put(key, done))
      const fromStores = s.stores.map(({ host }) => host)
      const { network, scheduler } = s.cluster
      s.hand(({ from, to }) => (to === scheduler.host && fromStores.includes(from) ? "hold" : "pass"))
      const led = s.leader("k000")
      const split = s.ask(led.store, led.region, { type: "split", splitKeys: [bytesOf("k001")] })
      let done = 0
      let slowestMs = 0
      const untilMs = s.world.nowMs + 2_000
      while (s.world.nowMs < untilMs) {
        const began = s.world.nowMs
        const { type } = s.run.wait(`a put`, (then: (outcome: { readonly type: string }) => void) =>
          client.put(s.rng.pick(["k000", "k005"]), then)
        )
        s.assert(type === "done", `a put ended as ${type}`)
        slowestMs = Math.max(slowestMs, s.world.nowMs - began)
        done++
      }
      s.assert(done > 40 && slowestMs < 150, `${done} puts in two seconds, one of them took ${slowestMs} ms`)
      s.assert(s.answerOf(split)._tag !== "AdminDone", `a split without ids ended as ${show(split.result)}`)
      s.hand(undefined)
      network.release()
      s.forMs(s.rng.between(0, 200))
      // The held heartbeats arrive now, and must not overwrite newer heartbeats.
      const now = s.region("k000")
      s.untilReported(now.id, hasEpochOf(now))
      s.splitInto("k001")
    }
  },
  "scheduler-restart": {
    what: "a restarted scheduler knows all regions, and starts no operator before most of them have reported",
    options: { stores: 4, scheduler: { prepareTimeoutMs: 60_000 } },
    plot: (s) => {
      const { scheduler } = s.cluster
      const pieces = s.splitInto("k001", "k002", "k003", "k004").map(({ region }) => region)
      for (const region of pieces) s.untilReported(region.id, hasEpochOf(region))
      const events = s.schedulerEvents()
      // Wait until the scheduler has saved the regions.
      s.forMs(400)
      s.haltScheduling(false)
      const reporting = s.rng.shuffle(pieces).slice(0, s.rng.between(0, 3))
      s.hand((frame) => {
        const regionId = heartbeatOf(frame)
        return regionId === undefined || reporting.some(({ id }) => id === regionId) ? "pass" : "lose"
      })
      scheduler.kill(s.rng.chance(0.5))
      s.forMs(s.rng.between(10, 300))
      const before = events.length
      scheduler.start()
      s.until("it is up", () => scheduler.service !== undefined)
      for (const region of pieces) {
        const found = s.routeTo(region.id)
        s.assert(found !== undefined && hasEpochOf(region)({ region: found }), `region ${region.id}: ${show(found)}`)
      }
      s.assert(s.routeTo("k0035")?.id === pieces[3]!.id, "a key's region is not found")
      // Remove a peer. The scheduler must not replace it before most regions have sent a heartbeat.
      s.removePeer("k0035", s.followers("k0035")[0])
      s.forMs(1_500)
      const status = s.scheduler("its status", (service) => service.status)
      s.assert(
        !status.schedulingStarted && status.regionsKnown === 5,
        `scheduling started with heartbeats of ${status.regionsReported} of ${status.regionsKnown} regions`
      )
      s.assert(!events.slice(before).some(({ type }) => type === "OperatorStarted"), "it started an operator")
      s.hand(undefined)
      s.until("the removed peer is replaced", () => s.region("k0035").peers.filter(isVoter).length === 3, 20_000)
    }
  },
  "operator-without-heartbeats": {
    what: "an operator ends at its timeout when the leader sends no heartbeats, and the next one can start",
    options: {
      stores: 4,
      scheduler: { regionOperatorTimeoutMs: 1_000, leaderOperatorTimeoutMs: 1_000, operatorResendMs: 300 }
    },
    plot: (s) => {
      const events = s.schedulerEvents()
      const { region } = s.leader("k000")
      const spare = s.spares("k000")[0]
      const quiet = s.rng.pick(["steps lost", "heartbeats lost", "leader dead"])
      s.world.log(`variant ${quiet}`)
      s.hand((frame) => {
        if (quiet === "steps lost" && frame.label === "step") return "lose"
        return quiet !== "steps lost" && heartbeatOf(frame) !== undefined ? "lose" : "pass"
      })
      s.operator({ kind: "add-peer", regionId: region.id, storeId: spare.storeId })
      if (quiet === "leader dead") s.leader("k000").store.host.pause()
      const ended = () => events.find((event) => event.type === "OperatorEnded" && event.regionId === region.id)
      s.until("the operator has ended", () => ended() !== undefined, 2_500)
      const end = ended()!
      s.assert(
        end.type === "OperatorEnded" && (end.outcome === "timeout" || end.outcome === "cancelled"),
        `it ended as ${show(end)}`
      )
      for (const { host } of s.stores) host.resume()
      s.hand(undefined)
      const next = (): boolean => s.tryOperator({ kind: "add-peer", regionId: region.id, storeId: spare.storeId })
      s.until(
        "the next operator is accepted",
        () => peerOn(s.leader(region.id).region, spare) !== undefined || next(),
        5_000
      )
      s.until("the peer exists", () => peerOn(s.leader(region.id).region, spare) !== undefined)
    }
  },
  "down-peer-replaced": {
    what: "the replicas of a failed store are replaced after max-store-down-time, and destroyed when it returns",
    options: { stores: 4, scheduler: { storeDisconnectedMs: 500, storeUnhealthyMs: 1_000, maxStoreDownMs: 2_000 } },
    plot: (s) => {
      s.put("k000", "v")
      s.splitInto("k003")
      const dead = s.rng.pick([s.leader("k000").store, ...s.followers("k000")])
      const spare = s.spares("k000")[0]
      const held = s.cluster.knownRegions().filter((region) => peerOn(region, dead) !== undefined)
      s.haltScheduling(false)
      dead.kill(true)
      s.forMs(1_200)
      s.assert(s.status(spare, held[0]!.id) === undefined, "a replica was replaced before max-store-down-time was over")
      for (const { id } of held) {
        s.until(
          `region ${id} has three voters on running stores`,
          () => {
            const peers = s.leads(id)?.region.peers.filter(isVoter) ?? []
            return peers.length === 3 && !peers.some(({ storeId }) => storeId === dead.storeId)
          },
          15_000
        )
      }
      s.holds(spare, "k000", "v")
      s.start(dead)
      for (const { id } of held) {
        const member = (): boolean => findPeer(s.leader(id).region, dead.storeId) !== undefined
        s.until(`its old peer of region ${id} is destroyed`, () => s.status(dead, id) === undefined || member(), 10_000)
      }
    }
  },
  "time-and-ids": {
    what: "timestamps and ids never repeat although the scheduler crashes and its clock jumps",
    options: { disk: slowDisk, scheduler: { tsoSaveIntervalMs: 20, idReserveStep: 5 } },
    plot: (s) => {
      const { scheduler } = s.cluster
      const admin = new Admin(s.cluster)
      const ids = new Set<number>()
      let asking = true
      s.world.repeat(
        () => (asking ? s.rng.between(1, 8) : undefined),
        () => {
          // Send several requests in one millisecond, so that the logical counter of that millisecond overflows.
          for (let i = 0; i < 3; i++) admin.askTimestamp()
          const count = s.rng.between(1, 7)
          scheduler.ask((service) =>
            Effect.map(service.allocId(count), (last) => {
              for (let id = last - count + 1; id <= last; id++) {
                if (ids.has(id)) s.world.fail(`id ${id} was allocated twice`)
                ids.add(id)
              }
            })
          )
        }
      )
      for (let round = 0; round < 15; round++) {
        s.forMs(s.rng.between(10, 150))
        scheduler.host.wallSkewMs = s.rng.between(-3_600_000, 60_000)
        s.forMs(s.rng.between(0, 50))
        if (s.rng.chance(0.3))
          scheduler.disk.crashAt(undefined, s.rng.pick(["before", "after"]), () => scheduler.kill(true))
        else scheduler.kill(s.rng.chance(0.7))
        s.forMs(s.rng.between(0, 50))
        scheduler.disk.disarm()
        // Sometimes set the clock back while the scheduler is down. Its next timestamp then lies exactly at the saved
        // limit.
        if (s.rng.chance(0.5)) scheduler.host.wallSkewMs = -3_700_000 * (round + 1)
        scheduler.start()
        s.until("it is up", () => scheduler.service !== undefined)
      }
      s.forMs(100)
      asking = false
      s.assert(
        ids.size > 50 && s.cluster.timestamps.count > 20,
        `${ids.size} ids, ${s.cluster.timestamps.count} timestamps`
      )
    }
  },
  "crash-at-the-time-limit": {
    what: "timestamps never repeat although the scheduler crashes in the millisecond of its saved limit",
    options: { disk: slowDisk, scheduler: { tsoSaveIntervalMs: 20 } },
    plot: (s) => {
      const { scheduler, timestamps } = s.cluster
      const admin = new Admin(s.cluster)
      for (let pauseMs = 18; pauseMs <= 22; pauseMs += 0.5) {
        // The first request makes the scheduler save a timestamp limit. The second request is timed to arrive near that
        // limit.
        s.forMs(500)
        admin.askTimestamp()
        s.forMs(pauseMs)
        scheduler.disk.crashAt(undefined, "before", () => scheduler.kill(true))
        admin.askTimestamp()
        s.forMs(5)
        scheduler.kill(true)
        scheduler.disk.disarm()
        // Set the clock back only slightly. The scheduler then waits until the clock reaches the saved limit, and does
        // not first save a new offset from its clock.
        scheduler.host.wallSkewMs -= 100
        scheduler.start()
        s.until("it is up", () => scheduler.service !== undefined)
        const { count } = timestamps
        admin.askTimestamp()
        s.until("a timestamp is given", () => timestamps.count > count)
      }
    }
  },
  "stores-restart-without-scheduler": {
    what: "stores that restart while the scheduler is away wait for it, and serve when it is back",
    plot: (s) => {
      const { scheduler } = s.cluster
      s.put("k", "1")
      scheduler.kill(s.rng.chance(0.5))
      for (const store of s.stores) store.kill(s.rng.chance(0.5))
      for (const store of s.stores) store.start()
      s.forMs(8_000)
      s.assert(
        s.stores.every(({ running }) => running?.handle.phase !== "running"),
        "a store runs that the scheduler has not checked"
      )
      scheduler.start()
      s.until("all stores run", () => s.stores.every(({ running }) => running?.storage !== undefined), 10_000)
      for (const store of s.stores) s.holds(store, "k", "1")
      s.put("k", "2")
    }
  },
  "ticks-after-a-pause": {
    what: "stores continue after pauses of seconds, when all ticks and messages arrive at once",
    options: { store: { mailboxMax: 64 } },
    plot: (s) => {
      const load = s.load(3, { thinkMs: 10 })
      for (let round = 0; round < 3; round++) {
        const paused = s.rng.shuffle(s.stores).slice(0, s.rng.between(1, 3))
        for (const { host } of paused) host.pause()
        s.forMs(s.rng.between(100, 3_000))
        for (const { host } of s.rng.shuffle(paused)) {
          host.resume()
          s.forMs(s.rng.between(0, 5))
        }
        s.forMs(s.rng.between(100, 400))
      }
      load.stop()
      s.put("k000", "after")
      s.untilReplicated(s.region("k000").id)
    }
  }
}
