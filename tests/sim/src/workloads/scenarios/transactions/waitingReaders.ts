/**
 * Scenarios of watches and scans while a store is partly broken. They must continue on another store, and GC must keep
 * their versions in the meantime.
 */
import { defaultStoreConfig } from "@reefkv/core"
import type { Host, SimStore } from "@reefkv/sim"
import { Effect, Stream } from "effect"
import type { Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { Transacting, textOfValue, writeAll } from "./transacting.ts"

/** Uses production timeouts, because the guarantees are stated in real seconds. */
const production = { store: defaultStoreConfig, scheduler: { storeDisconnectedMs: 20_000 } }
const lifeMs = 2_500
const collecting = { ...production, scheduler: { ...production.scheduler, gcLifeTimeMs: lifeMs, gcHoldMaxMs: 60_000 } }
/** The time that the keepalive pings of a real connection need to detect a silent store. */
const keepaliveMs = 13_000
const lateMsMax = 1_000
/**
 * The allowed delay of a change when other regions are idle. A watch needs all its regions, and hibernating regions
 * elect their leaders up to a second later than the region that is written.
 */
const lateBesideIdleMsMax = 2_000

/** Runs watches of all keys in one client, and writes from another client. */
class Watching {
  readonly host: Host
  private readonly s: Steps
  private readonly t: Transacting
  private readonly seen: ReadonlyArray<Array<string>>
  private readonly written: Array<string> = []
  private failure: string | undefined

  constructor(s: Steps, t: Transacting, { watches = 1, feedLostMs = keepaliveMs } = {}) {
    this.s = s
    this.t = t
    const process = t.process()
    process.feedLostMs = feedLostMs
    this.host = process.host
    const since = t.do("a timestamp", (client) => client.snapshot().timestamp)
    this.seen = Array.from({ length: watches }, () => [])
    for (const seen of this.seen) {
      const note = ({ value }: { readonly value: Uint8Array | undefined }) =>
        Effect.sync(() => seen.push(textOfValue(value)))
      process.run(
        "a watch",
        (client) => Stream.runForEach(client.watch({ prefix: "k", since }), note),
        (result) => {
          this.failure = result._tag === "Failure" ? result.failure.message : "it has ended"
        }
      )
    }
    this.write("k", "the first write")
  }

  /** Commits a value, and checks that each watch has received exactly the written values within `boundMs`. */
  write(key: string, value: string, boundMs = lateMsMax): void {
    const { s, seen, t, written } = this
    t.do(value, (client) => client.transaction((txn) => Effect.sync(() => txn.put(key, value))))
    written.push(value)
    const hasAll = () => this.failure !== undefined || seen.every(({ length }) => length >= written.length)
    s.until(`the watch has ${value}`, hasAll, boundMs)
    s.assert(this.failure === undefined, `the watch has failed: ${this.failure}`)
    for (const values of seen) s.assert(values.join() === written.join(), `a watch has ${values.join()}`)
  }
}

/** The labels of the frames that `host` sends within `ms`. */
const sentBy = (s: Steps, host: Host, ms: number): ReadonlyArray<string> => {
  const labels: Array<string> = []
  s.hand(({ from, label }) => {
    if (from === host) labels.push(label)
    return "pass"
  })
  s.forMs(ms)
  s.hand(undefined)
  return labels
}

const faults: Readonly<Record<string, (s: Steps, store: SimStore) => void>> = {
  freeze: (_, { host }) => host.pause(),
  "hung disk": (_, { disk }) => {
    disk.stallLogMs = 6_000
  },
  "cut from the stores": (s, store) => s.isolate(store),
  "cut of what it sends": (s, { host }) => s.hand(({ from }) => (from === host ? "lose" : "pass")),
  "cut of what it receives": (s, { host }) => s.hand(({ to }) => (to === host ? "lose" : "pass"))
}
const repair = (s: Steps, store: SimStore): void => {
  store.host.resume()
  store.disk.stallLogMs = 0
  s.hand(undefined)
  s.heal()
  s.forMs(7_000)
}

export const waitingReaders: Scenarios = {
  "watch/leaves-a-sick-leader": {
    what: "a watch has each change a second after its commit, whatever keeps the old leader from saying that it has lost its regions",
    options: production,
    plot: (s) => {
      const t = new Transacting(s)
      for (const key of ["k1", "k2", "k3"]) t.split(key)
      const watching = new Watching(s, t)
      for (const [name, begin] of Object.entries(faults)) {
        const areIdle = s.rng.chance(0.3)
        if (areIdle) s.forMs(5_000)
        else for (const key of ["k0", "k1", "k2", "k3"]) watching.write(key, `${key} before a ${name}`)
        const { store } = s.leader("k0")
        begin(s, store)
        watching.write("k0", `a write after a ${name}`, areIdle ? lateBesideIdleMsMax : lateMsMax)
        watching.write("k3", `another write after a ${name}`)
        repair(s, store)
      }
      watching.host.kill()
    }
  },
  "watch/leader-without-the-scheduler": {
    what: "a watch goes on at a leader that gets no timestamps from the scheduler",
    options: production,
    plot: (s, { store }) => {
      const watching = new Watching(s, new Transacting(s))
      s.cluster.network.partition([[store.host], [s.cluster.scheduler.host]])
      for (let i = 0; i < 4; i++) watching.write("k", `write ${i}`)
      watching.host.kill()
    }
  },
  "watch/beside-a-stuck-region": {
    what: "neither a frozen follower nor a region without a quorum holds back the resolved timestamps of a store's other regions",
    options: production,
    plot: (s, { followers: [frozen], store }) => {
      const t = new Transacting(s)
      t.split("b")
      s.transferLeader("!", store)
      s.transferLeader("k", store)
      const watching = new Watching(s, t)
      const other = t.process()
      t.begin("a watch of all keys", (client) => Stream.runDrain(client.watch()), other)
      frozen.host.pause()
      const { id } = s.region("!")
      const lost = s.wires.lose(({ regionId }) => regionId === id)
      for (let i = 0; i < 12; i++) {
        const beganMs = s.world.nowMs
        watching.write("k", `write ${i}`)
        s.assert(s.world.nowMs - beganMs < 300, `write ${i} has reached the watch after ${s.world.nowMs - beganMs} ms`)
        s.forMs(150)
      }
      lost.end()
      for (const { host } of [watching, other]) host.kill()
    }
  },
  "watch/quiet-without-churn": {
    what: "watches of an idle region, or of one with a long transaction, stay registered, and twenty are checked as cheaply as one",
    options: production,
    plot: (s, { store }) => {
      const t = new Transacting(s)
      const [one, many] = [1, 20].map((watches) => {
        const { host } = new Watching(s, t, { watches })
        s.forMs(500)
        const sent = sentBy(s, host, 4_000).filter((label) => !label.includes("feedEvents"))
        host.kill()
        return sent.length
      })
      s.assert(many! <= one! + 4, `one idle watch has sent ${one} requests, and twenty have sent ${many}`)
      const writer = t.process()
      s.hand(({ from, label }) => (from === writer.host && label.endsWith("KvCommit") ? "lose" : "pass"))
      const { host } = new Watching(s, t)
      t.begin(
        "a long transaction",
        (client) => client.transaction(writeAll(["k".padEnd(2_100, "."), "l".padEnd(2_100, ".")])),
        writer
      )
      s.forMs(100)
      t.do("a later write", (client) => client.transaction(writeAll(["k2"])))
      s.cluster.network.cut(writer.host, store.host)
      const moves = sentBy(s, host, 2_500).filter((label) => /feedOpen|KvGet|KvRead/.test(label))
      s.assert(moves.length === 0, `a watch behind a lock has sent ${moves.join()}`)
      host.kill()
    }
  },
  "gc/watch-without-its-store": {
    what: "a watch that cannot reach its leader for longer than the life time gets every change afterwards",
    options: collecting,
    plot: (s, { store }) => {
      const t = new Transacting(s)
      const watching = new Watching(s, t, { feedLostMs: 1_200 })
      s.cluster.network.partition([[watching.host], [store.host]])
      s.forMs(4 * lifeMs)
      s.heal()
      s.forMs(1_500)
      watching.write("k", "a write afterwards")
      watching.host.kill()
    }
  },
  "gc/slow-scan": {
    what: "a scan keeps its versions while its reader waits and its leader freezes, and not after its end",
    options: collecting,
    plot: (s) => {
      const t = new Transacting(s)
      t.split("m")
      t.split("y")
      t.do("the old values", (client) => client.transaction(writeAll(["a", "n", "z"])))
      const pauseOnce = (_: unknown, i: number) => Effect.as(Effect.sleep(i === 0 ? 4 * lifeMs : 0), _)
      const scan = t.begin("a slow scan", (client) =>
        Stream.runCollect(Stream.take(Stream.mapEffect(client.snapshot().scan(), pauseOnce), 2))
      )
      s.forMs(200)
      const newerTs = t.do("a timestamp", (client) => client.snapshot().timestamp)
      t.do("a delete", (client) => client.transaction((txn) => Effect.sync(() => txn.delete("n"))))
      const { store } = s.leader("a")
      store.host.pause()
      s.assert(t.end("a slow scan", scan).length === 2, "the scan has lost a key")
      store.host.resume()
      s.forMs(3 * lifeMs)
      const safePoint = s.scheduler("the safe point", (scheduler) => scheduler.gcSafePoint)
      s.assert(safePoint > newerTs, "a scan that has ended holds the safe point")
    }
  }
}
