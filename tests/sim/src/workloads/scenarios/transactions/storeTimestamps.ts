/**
 * Scenarios of commits for which a store, rather than the client, obtains the timestamp. Each scenario disturbs step 3
 * of this history:
 *
 * 1. T1 reads its keys.
 * 2. A snapshot takes its timestamp, and then T2 commits another key.
 * 3. T1 commits, which must succeed in its first attempt.
 * 4. The snapshot cannot see T2, so it must not see T1. A new snapshot must see both.
 */
import type { Transaction } from "@reefkv/client"
import type { Frame, Hand } from "@reefkv/sim"
import { decode, kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { TxnProcess } from "../../TxnProcess.ts"
import type { Scenario, Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { type RunningCall, Transacting, textOfValue, writeAll } from "./transacting.ts"
import { deposeScheduler, leadBesideScheduler, nodes, nodesInGroup } from "./withNodes.ts"

interface Shape {
  /** The two keys that T1 writes. The regions are split at "m". */
  readonly keys: readonly [string, string]
  readonly isolation?: "serializable"
  readonly locks?: boolean
}
const inOneRegion: ReadonlyArray<Shape> = [
  { keys: ["a1", "a2"] },
  { keys: ["b1", "b2"], locks: true },
  { keys: ["c1", "c2"], isolation: "serializable" }
]
const inTwoRegions: ReadonlyArray<Shape> = [{ keys: ["d", "w"] }, { keys: ["e", "x"], locks: true }]

/** Drives the transaction T1 through the steps in the header comment. The constructor runs step 1. */
class Commit {
  readonly keys: Shape["keys"]
  readonly prewrites: Array<kvrpcpb.PrewriteRequest> = []
  answers = 0
  timestampRequests = 0
  /** What the network does with the next prewrites and their answers. */
  hands: { readonly request?: Hand; readonly answer?: Hand } = {}
  private readonly s: Steps
  private readonly t: Transacting
  private readonly process: TxnProcess
  private readonly call: RunningCall<void>
  private readEarlier: (() => string) | undefined
  private mayCommit = false

  constructor(s: Steps, t: Transacting, { isolation, keys, locks }: Shape, attemptTimeoutMs = 100) {
    this.s = s
    this.t = t
    this.keys = keys
    this.process = t.process({ attemptTimeoutMs })
    let hasRead = false
    const body = (txn: Transaction) =>
      Effect.gen({ self: this }, function* () {
        // Also read a key that is not written, which a serializable transaction has to check at its commit.
        yield* txn.batchGet([...keys, `${keys[0]} only read`])
        if (locks === true) yield* txn.lock(keys)
        hasRead = true
        while (!this.mayCommit) yield* Effect.sleep(1)
        yield* writeAll(keys)(txn)
      })
    const options = { attempts: 1, isolation: isolation ?? "snapshot" } as const
    this.call = t.begin("T1", (client) => client.transaction(body, options), this.process)
    s.until("T1 has read", () => hasRead)
  }

  /**
   * Step 2: takes the snapshot's timestamp and commits T2. The snapshot reads nothing yet, so no store learns its
   * timestamp.
   */
  overtake(): void {
    const { keys, t } = this
    const other = t.process()
    const snapshot = t.do("a snapshot", (client) => Effect.succeed(client.snapshot()), other)
    t.do("its timestamp", () => snapshot.timestamp, other)
    t.do("T2", (client) => client.transaction(writeAll([`z ${keys[0]}`])), other)
    this.readEarlier = () =>
      t
        .do("a read", () => snapshot.batchGet(keys), other)
        .map(textOfValue)
        .join()
  }

  /** Begins step 3, and returns when the first prewrites are sent. */
  send(hands: Commit["hands"] = {}): void {
    const { prewrites, s } = this
    this.hands = hands
    s.hand((frame) => this.decide(frame))
    this.mayCommit = true
    s.until("all keys are sent", () => prewrites.flatMap(({ mutations }) => mutations).length >= this.keys.length)
    s.assert(prewrites[0]?.takesTimestamp === true, "T1 has not left its timestamp to the stores")
  }
  get hasFallenBack(): boolean {
    return this.prewrites.some(({ takesTimestamp }) => !takesTimestamp)
  }
  untilAnswered(count = this.prewrites.length): void {
    this.s.until(`${count} prewrites are answered`, () => this.answers >= count)
  }
  release(which?: (frame: Frame) => boolean): void {
    this.hands = {}
    this.s.cluster.network.release(which)
  }
  end(): void {
    this.t.end(`the commit of ${this.keys}`, this.call)
  }

  /** Step 4: waits for T1's commit, and checks what the earlier snapshot and a new snapshot see. */
  check(): void {
    const { keys, s, t } = this
    this.end()
    s.assert(this.readEarlier?.() === ",", `a snapshot sees the commit of ${keys} without an earlier commit`)
    s.assert(t.read(...keys, `z ${keys[0]}`).join() === "new,new,new", `the commit of ${keys} is lost`)
  }

  private decide({ from, label, request, to }: Frame): Hand {
    const { host } = this.process
    if (from === host && label.endsWith("Tso")) this.timestampRequests++
    if (from === host && label.endsWith("KvPrewrite") && request !== undefined) {
      this.prewrites.push(decode(kvrpcpb.PrewriteRequest, request))
      return this.hands.request ?? "pass"
    }
    if (to !== host || !label.endsWith("KvPrewrite answer")) return "pass"
    this.answers++
    return this.hands.answer ?? "pass"
  }
}

const forEachShape = (
  what: string,
  disturb: (s: Steps, commit: Commit, t: Transacting) => void,
  shapes: ReadonlyArray<Shape> = [...inOneRegion, ...inTwoRegions]
): Scenario => ({
  what,
  options: nodes,
  plot: (s) => {
    const t = new Transacting(s)
    t.splitOverStores("m")
    // Let the scheduler's reserved timestamp window grow, so that it outlasts each disturbance.
    s.forMs(600)
    for (const shape of shapes) {
      const commit = new Commit(s, t, shape)
      commit.overtake()
      disturb(s, commit, t)
      commit.check()
    }
  }
})

/**
 * Runs `steps` while the scheduler is paused. Meanwhile stores decline to obtain timestamps, and clients get no
 * timestamps either.
 */
const withoutScheduler = (s: Steps, steps: () => void): void => {
  s.cluster.scheduler.host.pause()
  steps()
  s.cluster.scheduler.host.resume()
}

export const storeTimestamps: Scenarios = {
  "txn/store-timestamp": forEachShape("a commit is after every commit that has ended before it began", (s, commit) => {
    commit.send()
    commit.end()
    s.assert(commit.timestampRequests === 0, "the commit has asked the scheduler")
  }),
  "txn/store-timestamp-declined": forEachShape("a client asks the scheduler if its stores decline", (s, commit) =>
    withoutScheduler(s, () => {
      commit.send()
      s.until("the client goes on", () => commit.timestampRequests > 0 || commit.hasFallenBack)
    })
  ),
  "txn/store-timestamp-declined-by-one": forEachShape(
    "a transaction commits in two phases if one region declines after another one has locked",
    (s, commit) => {
      commit.send({ request: "hold" })
      const { host } = s.leader(s.rng.pick(commit.keys)).store
      commit.release(({ to }) => to === host)
      commit.untilAnswered(1)
      withoutScheduler(s, () => {
        commit.release()
        s.until("the client sends a second round", () => commit.hasFallenBack)
      })
    },
    inTwoRegions
  ),
  "txn/store-timestamp-twice": forEachShape(
    "a repeated prewrite does not move a commit that a snapshot has seen",
    (s, commit, t) => {
      commit.send({ answer: "lose" })
      commit.untilAnswered()
      const reader = t.begin("a read", (client) => client.snapshot().batchGet(commit.keys))
      const sent = commit.prewrites.length
      commit.release()
      commit.end()
      s.assert(commit.prewrites.length > sent, "no prewrite was repeated")
      s.assert(t.end("a read", reader).map(textOfValue).join() === "new,new", "the commit has moved past a snapshot")
    }
  ),
  "txn/store-timestamp-answer-lost": forEachShape(
    "a client learns of its commit without the scheduler, although the store declines the repeated prewrite",
    (s, commit) => {
      commit.send({ answer: "lose" })
      commit.untilAnswered()
      withoutScheduler(s, () => {
        commit.release()
        commit.end()
      })
      s.assert(commit.timestampRequests === 0, "a committed transaction has waited for the scheduler")
      s.assert(commit.hasFallenBack, "no store has declined")
    }
  ),
  "txn/store-timestamp-late": forEachShape(
    "a prewrite does no harm if it arrives before, during or after the round that follows its declined repetition",
    (s, commit) => {
      commit.send({ request: "hold" })
      commit.hands = {}
      withoutScheduler(s, () => s.until("the client sends a second round", () => commit.hasFallenBack))
      s.forMs(s.rng.pick([0, 5, 15, 60]))
      commit.release()
      s.forMs(20)
    }
  ),
  "txn/store-timestamp-at-a-split": forEachShape(
    "a commit keeps its order if its region splits before the prewrite arrives, or before it is repeated",
    (s, commit, t) => {
      commit.send(s.rng.pick<Commit["hands"]>([{ request: "hold" }, { answer: "lose" }]))
      t.split(commit.keys[1])
      commit.release()
      commit.end()
      s.assert(
        commit.prewrites.some(({ mutations }) => mutations.length === 1),
        "the client has not noticed the split"
      )
    },
    inOneRegion
  ),
  "txn/store-timestamp-at-a-separate-store": {
    what: "a client asks the scheduler if the region's leader has moved to a store without a scheduler",
    options: { ...nodes, storeKinds: ["node", "separate", "separate"] },
    plot: (s) => {
      s.transferLeader("a", s.stores[0]!)
      const commit = new Commit(s, new Transacting(s), s.rng.pick(inOneRegion))
      s.transferLeader("a", s.followers("a")[0])
      commit.overtake()
      commit.send()
      commit.check()
    }
  },
  "txn/store-timestamp-of-a-deposed-leader": {
    what: "a store takes no timestamp for a commit from a scheduler whose lease has ended",
    options: nodesInGroup,
    plot: (s) => {
      const t = new Transacting(s)
      t.split("m")
      leadBesideScheduler(s, "a")
      const commit = new Commit(s, t, s.rng.pick(inOneRegion))
      const resume = deposeScheduler(s)
      commit.overtake()
      resume()
      commit.send()
      commit.check()
      s.assert(commit.hasFallenBack, "the store has not declined")
    }
  },
  "txn/store-timestamp-after-a-pause": {
    what: "a commit keeps its order if the scheduler is deposed between the check of its lease and the timestamp",
    options: nodesInGroup,
    plot: (s) => {
      const t = new Transacting(s)
      const store = leadBesideScheduler(s, "a")
      const commit = new Commit(s, t, s.rng.pick(inOneRegion), 10_000)
      commit.overtake()
      commit.send({ request: "hold" })
      const checked = store.localTso()
      const resume = deposeScheduler(s)
      const readLater = t.openSnapshot(commit.keys[0])
      store.checkedTso = checked
      resume()
      commit.release()
      commit.check()
      // Both outcomes are valid. The store declines if the election was so slow that the old leader's timestamp window
      // has ended.
      s.run.count(commit.hasFallenBack ? "declined" : "timestampsAfterPause")
      s.assert(t.end("a snapshot", readLater(...commit.keys)) === ",", "a snapshot sees a later write")
    }
  }
}
