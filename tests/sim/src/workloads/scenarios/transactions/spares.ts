/** Scenarios of single writes that start at a spare timestamp, which came with the client's previous commit. */
import type { Frame, Hand } from "@reefkv/sim"
import { Effect } from "effect"
import { insert, put } from "../../singleWrites/calls.ts"
import { WriteWatch } from "../../singleWrites/WriteWatch.ts"
import type { TxnProcess } from "../../TxnProcess.ts"
import type { Scenario, Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { Transacting, textOfValue } from "./transacting.ts"
import { nodes } from "./withNodes.ts"

/** A client with one spare. Keys from "m" on are led by another store. */
class Writer {
  readonly t: Transacting
  readonly process: TxnProcess
  readonly watch: WriteWatch
  /** What the network does with the replies to the client's prewrites. */
  replies: Hand = "pass"
  repliesSent = 0
  requests = 0

  constructor(s: Steps) {
    this.t = new Transacting(s)
    this.t.splitOverStores("m")
    this.process = this.t.process({ attemptTimeoutMs: 100 })
    this.watch = new WriteWatch(s.run)
    this.t.do("a first read", (client) => client.snapshot().batchGet(["a", "z"]), this.process)
    s.hand((frame) => this.decide(frame))
    this.put("a first", "")
  }

  put(key: string, value: string): void {
    this.t.do(`a put of ${key}`, put(key, value), this.process)
  }

  private decide(frame: Frame): Hand {
    const { host } = this.process
    this.watch.onFrame(frame)
    if (frame.from === host) this.requests++
    if (frame.to !== host || !frame.label.endsWith("KvPrewrite answer")) return "pass"
    this.repliesSent++
    return this.replies
  }
}

/** Fails unless the plot has started a write at a spare. */
const withSpare = (what: string, plot: (s: Steps, writer: Writer, t: Transacting) => void): Scenario => ({
  what,
  options: nodes,
  plot: (s) => {
    const writer = new Writer(s)
    plot(s, writer, writer.t)
    s.assert(writer.watch.counts.spares > 0, "no write has started at a spare")
  }
})

/** The rival overwrites the key before the client repeats its prewrite. A held reply arrives after that, or at the end. */
const withoutReply = (replies: Hand) => (s: Steps, writer: Writer, t: Transacting) => {
  const { network } = s.cluster
  const sent = writer.repliesSent
  writer.replies = replies
  const call = t.begin("a put", put("a", "mine"), writer.process)
  s.until("the store has replied", () => writer.repliesSent > sent)
  t.do("the rival's put", put("a", "the rival's"))
  if (s.rng.chance(0.5)) network.release()
  writer.replies = "pass"
  t.end("a put", call)
  s.assert(t.read("a")[0] === "the rival's", "the put has committed twice")
  writer.put("b", "second")
  network.release()
  s.forMs(10)
  writer.put("c", "third")
  writer.put("b", "fourth")
  s.assert(t.read("b", "c").join() === "fourth,third", "a later put is lost")
}

export const spares: Scenarios = {
  "txn/spare-saves-a-request": withSpare("each write needs one request, and has its own start", (s, writer, t) => {
    const before = writer.requests
    for (const key of ["a", "z", "a"]) writer.put(key, "one")
    s.assert(writer.requests === before + 3, `three puts have sent ${writer.requests - before} requests`)
    const calls = ["a", "b", "z"].map((key) => t.begin("a put", put(key, "two"), writer.process))
    for (const call of calls) t.end("a put", call)
    s.assert(t.read("a", "b", "z").join() === "two,two,two", "one of three concurrent puts is lost")
  }),
  "txn/spare-keeps-the-order": withSpare("a commit is after those that have ended since its spare", (s, writer, t) => {
    // The snapshot reads nothing yet, so no store learns its timestamp.
    const other = t.process()
    const snapshot = t.do("a snapshot", (client) => Effect.succeed(client.snapshot()), other)
    t.do("its timestamp", () => snapshot.timestamp, other)
    t.do("an earlier put", put("z", "earlier"), other)
    writer.put("a", "later")
    const seen = t.do("a read", () => snapshot.batchGet(["a", "z"]), other).map(textOfValue)
    s.assert(seen.join() === ",", `a snapshot from before both commits has read ${seen}`)
  }),
  "txn/spare-before-a-rival": withSpare("a write loses nothing if its key is newer than its spare", (s, writer, t) => {
    const { counts } = writer.watch
    const rivalPut = (key: string) => t.do("the rival's put", put(key, "the rival's"))
    rivalPut("a")
    writer.put("a", "mine")
    s.assert(counts.spares === 1, "the put has not started at a spare")
    writer.put("a second", "")
    rivalPut("b")
    const before = counts.spares
    s.assert(!t.do("an insert", insert("b", "mine"), writer.process), "an insert has replaced a newer key")
    s.assert(counts.spares > before, "the insert has not started at a spare")
    s.assert(t.read("a", "b").join() === "mine,the rival's", "a write is lost")
  }),
  "txn/spare-reply-lost": withSpare("a write commits once if its reply is lost", withoutReply("lose")),
  "txn/spare-reply-late": withSpare("a write commits once if its reply is late", withoutReply("hold"))
}
