/** Scenarios in which one update has the turn at a key, and others wait for it in the store. */
import type { Frame, Hand, Host } from "@reefkv/sim"
import { TURN_MS_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { update } from "../../singleWrites/calls.ts"
import { WriteWatch } from "../../singleWrites/WriteWatch.ts"
import type { TxnProcess } from "../../TxnProcess.ts"
import type { Scenario, Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { type RunningCall, Transacting } from "./transacting.ts"
import { nodes } from "./withNodes.ts"

const key = "k"
const waiterCount = 3
/** Longer than a request and its reply take. */
const roundTripMs = 10
/** Enough for the commits of all waiters, and shorter than a turn lasts. */
const withinTurnMs = TURN_MS_MAX / 2
/** Longer than a turn lasts, and shorter than a read waits for it. */
const beyondTurnMs = 2.5 * TURN_MS_MAX

/** An update in a process of its own. Its function waits for `mayWrite`. */
class Update {
  readonly process: TxnProcess
  runs = 0
  mayWrite = true
  call: RunningCall<void> | undefined
  private readonly t: Transacting

  constructor(t: Transacting) {
    this.t = t
    this.process = t.process()
    // A client asks for a turn only if it knows the key's store.
    t.do("a first read", (client) => client.snapshot().get(key), this.process)
  }

  begin(): void {
    const work = Effect.gen({ self: this }, function* () {
      this.runs++
      while (!this.mayWrite) yield* Effect.sleep(1)
    })
    this.call = this.t.begin("an update", update(key, work), this.process)
  }
  end(): void {
    this.mayWrite = true
    this.t.end("an update", this.call as RunningCall<void>)
  }
}

/** The constructor gives the holder its turn, and lets the others wait behind it. */
class Queue {
  readonly t: Transacting
  readonly watch: WriteWatch
  readonly holder: Update
  readonly waiters: ReadonlyArray<Update>
  /** The clients whose read has been answered. */
  readonly answered = new Set<Host>()
  /** What the network does with the holder's prewrites. */
  prewrites: Hand = "pass"
  private readonly s: Steps

  constructor(s: Steps) {
    this.s = s
    this.t = new Transacting(s)
    this.watch = new WriteWatch(s.run)
    this.holder = new Update(this.t)
    this.waiters = Array.from({ length: waiterCount }, () => new Update(this.t))
    s.hand((frame) => this.decide(frame))
    this.holder.mayWrite = false
    this.holder.begin()
    s.run.until("the holder has read", () => (this.holder.runs > 0 ? undefined : "not yet"), beyondTurnMs, 1)
    s.assert(this.watch.counts.turns === 1, "the first update has got no turn")
    for (const waiter of this.waiters) waiter.begin()
    s.forMs(roundTripMs)
    s.assert(this.waiting === waiterCount, `only ${this.waiting} updates wait for the turn`)
  }

  get waiting(): number {
    return this.s.stores.reduce((sum, { running }) => sum + (running?.storage?.stats().lockWaits ?? 0), 0)
  }

  /** Waits for the updates behind the holder, which must not need the holder's help, or much time. */
  endWaiters(boundMs = beyondTurnMs): void {
    this.s.until("the waiters end", () => this.waiters.every(({ call }) => call?.result !== undefined), boundMs)
    for (const waiter of this.waiters) waiter.end()
  }
  assertOneRunEach(): void {
    const runs = this.waiters.map((waiter) => waiter.runs)
    this.s.assert(Math.max(...runs) === 1, `the functions of the waiters have run ${runs.join(", ")} times`)
  }
  assertCount(updates: number): void {
    const [count] = this.t.read(key)
    this.s.assert(count === String(updates), `${updates} updates have counted to ${count}`)
  }

  private decide(frame: Frame): Hand {
    this.watch.onFrame(frame)
    if (frame.label.endsWith("KvRead answer")) this.answered.add(frame.to)
    return frame.from === this.holder.process.host && frame.label.endsWith("KvPrewrite") ? this.prewrites : "pass"
  }
}

const inQueue = (what: string, plot: (s: Steps, queue: Queue) => void): Scenario => ({
  what,
  options: nodes,
  plot: (s) => plot(s, new Queue(s))
})

/** `count` waiters must be answered as soon as `change` is over, which is long before the holder's turn would expire. */
const wokenBy = (count: number, change: (s: Steps, t: Transacting) => void) => (s: Steps, queue: Queue) => {
  const { answered, holder, t, waiters } = queue
  change(s, t)
  s.forMs(roundTripMs)
  const woken = waiters.filter(({ process }) => answered.has(process.host)).length
  s.assert(woken >= count, `${waiterCount - woken} updates still wait for the turn from before the change`)
  for (const one of [...waiters, holder]) one.end()
  queue.assertCount(waiterCount + 1)
}

export const turns: Scenarios = {
  "txn/turn-is-passed-on": inQueue("each waiter reads the previous commit, so its function runs once", (s, queue) => {
    queue.holder.end()
    queue.endWaiters(withinTurnMs)
    queue.assertOneRunEach()
    s.assert(queue.watch.counts.waits === waiterCount, "a waiter has got no turn")
    queue.assertCount(waiterCount + 1)
  }),
  "txn/turn-at-a-change-of-leader": inQueue(
    "a store that no longer leads the region answers the waiters",
    wokenBy(waiterCount, (s) => s.transferLeader(key, s.followers(key)[0]))
  ),
  "txn/turn-at-a-split": inQueue(
    "the waiters of a region that splits queue anew, without the holder",
    wokenBy(1, (s, t) => t.split(s.rng.pick(["a", "z"])))
  ),
  "txn/turn-of-a-killed-client": inQueue("the turn of a killed client expires, and is passed on", (_, queue) => {
    queue.holder.process.kill()
    queue.endWaiters()
    queue.assertOneRunEach()
    queue.assertCount(waiterCount)
  }),
  "txn/turn-expires-before-the-commit": inQueue(
    "a commit that arrives after its turn has expired loses no update",
    (s, queue) => {
      queue.prewrites = "hold"
      queue.holder.mayWrite = true
      queue.endWaiters()
      s.assert(s.cluster.network.holding > 0, "the holder has sent no commit")
      queue.prewrites = "pass"
      s.cluster.network.release()
      queue.holder.end()
      s.assert(queue.holder.runs === 2, `the holder's function has run ${queue.holder.runs} times`)
      queue.assertCount(waiterCount + 1)
    }
  ),
  "txn/turn-expires-during-the-next": inQueue(
    "a late commit that overtakes the next holder loses no update, and ends no other turn",
    (s, queue) => {
      const { holder, waiters } = queue
      for (const waiter of waiters) waiter.mayWrite = false
      s.until("the turn is passed on", () => queue.waiting < waiterCount, beyondTurnMs)
      holder.end()
      s.assert(holder.runs === 1, "the holder has lost, although no one has written")
      s.assert(queue.waiting === waiterCount - 1, "the late commit has ended the turn of another update")
      for (const waiter of waiters) waiter.mayWrite = true
      queue.endWaiters()
      queue.assertCount(waiterCount + 1)
    }
  ),
  "txn/turns-at-a-separate-store": {
    what: "updates of a busy key take turns at a store that has to ask the scheduler for their timestamps",
    options: { storeKinds: ["separate", "separate", "separate"] },
    plot: (s) => {
      const t = new Transacting(s)
      const [processes, rounds] = [4, 12]
      let runs = 0
      const work = Effect.sync(() => void runs++)
      const calls = Array.from({ length: processes }, () =>
        t.begin("updates", (client) => Effect.repeat(update(key, work)(client), { times: rounds - 1 }))
      )
      for (const call of calls) t.end("updates", call)
      const updates = processes * rounds
      s.assert(t.read(key)[0] === String(updates), "an update was lost")
      // Each client learns from a conflict that the key is busy, and can overtake a turn until then.
      s.assert(runs <= updates + 3 * processes, `${updates} updates have needed ${runs} runs`)
    }
  }
}
