/**
 * Scenarios with clients that read their replies slowly or not at all. In every run, ReplyPort checks that the memory
 * budget holds and that no client is cut off while it still reads.
 */
import { Host, type ReplyPort, type SimStore } from "@reefkv/sim"
import { decode, encode, kvrpcpb, STALLED_MS, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { Scenarios } from "../calm.ts"
import { bytesOf, peerOn, type Steps } from "../steps.ts"

const { RawScan } = services.Tikv.methods
const valueBytes = 100_000
/** The number of values. Together they exceed the memory budget for replies. */
const values = 12
const options = { network: { duplication: 0 }, store: { snapshotChunkBytes: 256 * 1024 } }

interface Scan {
  reply: kvrpcpb.RawScanResponse | undefined
}

/** A client on a host of its own, which sends scans to one store. */
class Reader {
  readonly host: Host
  private readonly s: Steps
  private readonly store: SimStore

  constructor(s: Steps, store: SimStore, name: string, bytesPerSecond?: number) {
    this.s = s
    this.store = store
    this.host = new Host(s.world, name)
    this.host.start(Effect.void, { onStarted: () => {}, onFailure: (cause) => s.world.fail(`${name}: ${cause}`) })
    if (bytesPerSecond !== undefined) portOf(store).readRates.set(this.host, bytesPerSecond)
  }

  scan(limit: number): Scan {
    const { host, s, store } = this
    const region = s.region("v00")
    const context = kvrpcpb.Context.create({
      regionId: region.id,
      regionEpoch: region.regionEpoch,
      peer: peerOn(region, store)
    })
    const request = encode(
      RawScan.request,
      RawScan.request.create({ context, startKey: bytesOf("v"), endKey: bytesOf("w"), limit })
    )
    const scan: Scan = { reply: undefined }
    s.world.after(0, host, () =>
      s.cluster.rpc.call(host, store.host, RawScan.path, request, 120_000, (end) => {
        if (end._tag === "Answered") scan.reply = decode(RawScan.response, end.bytes)
      })
    )
    return scan
  }

  mustScan(limit: number, boundMs: number): void {
    const scan = this.scan(limit)
    this.s.until(`${this.host.name} has scanned ${limit} values`, () => scan.reply !== undefined, boundMs)
    this.s.assert(scan.reply?.kvs.length === limit, `the scan has ${scan.reply?.kvs.length} of ${limit} values`)
  }
}

const portOf = (store: SimStore): ReplyPort => store.replies!

const prepare = (s: Steps, store: SimStore): void => {
  portOf(store).memory.limitBytes = 1024 * 1024
  s.fill("v", values, valueBytes)
}

const untilReleased = (s: Steps, store: SimStore): void => {
  const { memory, readRates } = portOf(store)
  readRates.clear()
  s.until("all memory for replies is released", () => memory.stats().usedBytes + memory.stats().waiting === 0)
}

export const stalledReaders: Scenarios = {
  stalled_readers: {
    what: "clients stop reading large replies: they lose their own calls, and writes, small reads and large reads of others go on",
    options,
    plot: (s, { store }) => {
      prepare(s, store)
      const stalled = Array.from({ length: 3 }, (_, i) => new Reader(s, store, `stalled${i}`, 0))
      stalled[0]!.scan(values)
      s.forMs(20)
      for (const reader of stalled) for (let i = 0; i < 4; i++) reader.scan(s.rng.pick([1, 3, 5]))
      s.forMs(200)
      const startMs = s.world.nowMs
      s.put("k", "written beside stalled readers")
      s.mustGet("k", "written beside stalled readers")
      s.assert(s.world.nowMs - startMs < 500, "small requests have waited for stalled readers")
      const healthy = new Reader(s, store, "healthy")
      // The time limit allows each stalled client to be served once before the healthy client.
      const boundMs = (stalled.length + 1) * (STALLED_MS + 750)
      healthy.mustScan(values, boundMs)
      healthy.mustScan(5, boundMs)
      s.assert(portOf(store).cutOff.has(stalled[0]!.host), "the client with the largest reply has kept it")
      untilReleased(s, store)
    }
  },
  slow_reader: {
    what: "a client reads many large replies slowly: it gets all of them, and leaves memory for others",
    options,
    plot: (s, { store }) => {
      prepare(s, store)
      const slow = new Reader(s, store, "slow", 50_000)
      const scans = Array.from({ length: 6 }, () => slow.scan(2))
      const healthy = new Reader(s, store, "healthy")
      while (scans.some(({ reply }) => reply === undefined)) {
        s.forMs(1_000)
        healthy.mustScan(s.rng.pick([4, values]), 200)
        s.assert(portOf(store).cutOff.size === 0, "a client was cut off")
      }
      s.assert(
        scans.every(({ reply }) => reply?.kvs.length === 2),
        "a scan of the slow client has failed"
      )
      untilReleased(s, store)
    }
  },
  read_waits_for_memory: {
    what: "the leader changes while a read waits for memory: the old leader does not answer it",
    options,
    plot: (s, { store, followers: [next] }) => {
      prepare(s, store)
      new Reader(s, store, "slow", 1_000).scan(values)
      s.forMs(50)
      const waiting = new Reader(s, store, "waiting").scan(values)
      s.until("the read waits", () => portOf(store).memory.stats().waiting === 1)
      s.transferLeader("v00", next)
      s.put("v00", "new")
      untilReleased(s, store)
      s.until("the read is answered", () => waiting.reply !== undefined)
      s.assert(waiting.reply?.regionError?.notLeader !== undefined, "the old leader has served the read")
    }
  }
}
