/**
 * Runs scans and counts that stores answer from cached blocks of rows, around events that could make those blocks
 * stale. Each store compares its answers from blocks with plain scans (SimStore.ts).
 */
import type { RegionReply, UnaryMethod } from "@reefkv/client"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { Scenarios } from "../calm.ts"
import { compactLog, Merging } from "../merge/merging.ts"
import { bytesOf, type Steps } from "../steps.ts"
import { Transacting } from "./transacting.ts"

/**
 * Casts a method to the type that KvClient accepts, whose replies have a string as `error`. The cast is safe because
 * this scenario reads no reply.
 */
const unread = <Request, Response>(method: UnaryMethod<Request, Response>) =>
  method as UnaryMethod<Request, Response> & UnaryMethod<Request, RegionReply>
const { KvDeleteRange, KvPrewrite } = services.Tikv.methods
const KvCommit: UnaryMethod<kvrpcpb.CommitRequest, RegionReply> = unread(services.Tikv.methods.KvCommit)
const KvScan: UnaryMethod<kvrpcpb.ScanRequest, RegionReply> = unread(services.Tikv.methods.KvScan)
const keys = Array.from({ length: 48 }, (_, i) => `k${10 + i}`)
/** Most keys from this key on are deleted, so that their blocks store lists of the live keys. */
const sparseFrom = "k40"

const play = (s: Steps): void => {
  const { rng } = s
  const t = new Transacting(s)
  const process = t.process()
  const client = s.newClient()
  const now = () => t.do("a timestamp", (one) => one.snapshot().timestamp, process)
  const some = (count: number) => rng.shuffle([...keys]).slice(0, count)
  const beginWrite = (written: ReadonlyArray<string>) => {
    const deleted = written.filter((key) => rng.double() < (key < sparseFrom ? 0.3 : 0.8))
    return t.begin(
      "a write",
      (one) =>
        one.transaction((txn) =>
          Effect.sync(() => {
            for (const key of written) {
              if (deleted.includes(key)) txn.delete(key)
              else txn.put(key, "v")
            }
          })
        ),
      process
    )
  }
  const write = (written: ReadonlyArray<string>) => t.end("a write", beginWrite(written))
  const scan = (version: bigint, { countLimit = 100, limit = 100, reverse = false, passesLocks = false } = {}) => {
    const [startKey, endKey] = (reverse ? ["l", "k"] : ["k", "l"]).map(bytesOf)
    const isolationLevel = passesLocks ? kvrpcpb.IsolationLevel.RC : kvrpcpb.IsolationLevel.SI
    const fields = { startKey: startKey!, endKey: endKey!, version, reverse, limit, countLimit }
    s.run.wait("a scan", (done) =>
      client.request(
        KvScan,
        reverse ? "l" : "k",
        (context) => kvrpcpb.ScanRequest.create({ context: { ...context, isolationLevel }, ...fields }),
        done
      )
    )
  }
  const read = (version = now()) => {
    for (const reverse of rng.shuffle([false, true])) {
      const limit = rng.pick([3, 20, 100])
      scan(version, { reverse })
      scan(version, { reverse, limit, countLimit: rng.pick([0, limit]) })
    }
  }

  const events = {
    olderReads: () => {
      const before = now()
      write(some(6))
      read()
      read(before)
    },
    writesDuringScans: () => {
      for (let round = 0; round < 4; round++) {
        write(keys)
        const version = now()
        const begun = beginWrite(some(6))
        s.forMs(rng.double() * 10)
        scan(version)
        t.end("a write", begun)
        scan(now())
      }
    },
    lateCommits: () => {
      const late = some(4)
      const startVersion = now()
      const { Del, Put } = kvrpcpb.Op
      const mutations = late.map((key) => kvrpcpb.Mutation.create({ op: rng.pick([Put, Del]), key: bytesOf(key) }))
      const locks = { mutations, startVersion, primaryLock: bytesOf(late[0]!), lockTtl: 60_000 }
      s.run.wait("a prewrite", (done) =>
        client.request(KvPrewrite, "k", (context) => kvrpcpb.PrewriteRequest.create({ context, ...locks }), done)
      )
      const commit = { startVersion, commitVersion: now(), keys: late.map(bytesOf) }
      write(some(10).filter((key) => !late.includes(key)))
      scan(now(), { passesLocks: true })
      read()
      s.run.wait("a commit", (done) =>
        client.request(KvCommit, "k", (context) => kvrpcpb.CommitRequest.create({ context, ...commit }), done)
      )
    },
    collections: () => {
      write(some(6))
      t.do("collect garbage", (one) => one.collectGarbage({ historyMs: 0 }), process)
      s.until("the old versions are deleted", () => s.stores.every((one) => s.entries(one) <= keys.length))
    },
    rangeDeletions: () => {
      const range = { startKey: bytesOf("k20"), endKey: bytesOf("k25"), notifyOnly: false }
      s.run.wait("a range deletion", (done) =>
        client.request(KvDeleteRange, "k", (context) => ({ context, ...range }), done)
      )
    },
    splitsAndMerges: () => {
      t.split("k30")
      read()
      write(some(8))
      const [from, into] = rng.shuffle(["k", "l"])
      new Merging(s, from!, into!).complete()
    },
    snapshots: () => {
      const { region, store } = s.leader("k")
      s.transferLeader("k", s.followers("k")[0])
      s.isolate(store)
      write(some(8))
      compactLog(s, region.id)
      const applied = s.countOf("SnapshotApplied")
      s.heal()
      s.until("a snapshot is applied", () => s.countOf("SnapshotApplied") > applied)
      s.untilReplicated(region.id)
      s.transferLeader("k", store)
    }
  }

  write(keys)
  read()
  for (const [name, happen] of rng.shuffle(Object.entries(events))) {
    happen()
    s.run.count(name)
    read()
  }
  s.assert(
    s.stores.some(({ scansCompared }) => scansCompared > 0),
    "no scan was answered from blocks"
  )
}

export const blocks: Scenarios = {
  "txn/answers-from-blocks": {
    what: "lists and counts from blocks equal plain scans, through garbage collection, late commits, splits, merges and snapshots",
    options: { store: { scanSliceEntries: 2 } },
    plot: play
  }
}
