/**
 * The clients of the cluster: the person at the console, whose process can die in the middle of a transaction, and other people who
 * write all the time. They use the client of packages/client.
 */
import type { KvError, Transaction, TxnClientService } from "@reefkv/client"
import type { Cluster, SimStore } from "@reefkv/sim"
import { TxnProcess } from "@reefkv/sim-workloads"
import { commandOf } from "@reefkv/storage"
import { decode, encode, epochOf, kvrpcpb, services } from "@reefkv/wire"
import { Effect, Result } from "effect"
import type { Observer } from "./Observer.ts"

const settings = { timeoutMs: 8_000, attemptTimeoutMs: 1_000 }
const directReadMs = 4_000
/** A read without a timestamp returns the newest value. */
const newest = 2n ** 64n - 1n
/** Keys that the others write. */
const trafficKeys = 200
/** Old versions are deleted, or the regions would grow and split for ever. */
const garbageEveryMs = 4_000
const historyMs = 5_000

export const decodeUtf8 = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

export class People {
  /** Commands of the console without an answer. */
  open = 0
  private readonly cluster: Cluster
  private readonly observer: Observer
  private readonly you: TxnProcess
  private readonly others: TxnProcess
  private perSecond = 0
  private dies = false

  constructor(cluster: Cluster, observer: Observer) {
    this.cluster = cluster
    this.observer = observer
    this.you = new TxnProcess(cluster, "you", settings)
    this.others = new TxnProcess(cluster, "others", settings)
    this.observeNetwork()
  }

  get host() {
    return this.you.host
  }

  /** Runs it as the person at the console, and says what came out of it. */
  ask<A>(use: (client: TxnClientService) => Effect.Effect<A, KvError>, answer: (value: A) => string): void {
    const startedMs = this.cluster.world.nowMs
    this.open++
    this.you.run("a command", use, (result) => {
      this.open--
      const tookMs = this.cluster.world.nowMs - startedMs
      if (Result.isSuccess(result)) this.observer.say("answer", `${answer(result.success)} (${tookMs.toFixed(1)} ms)`)
      else this.observer.say("error", `${result.failure.message} (after ${tookMs.toFixed(0)} ms)`)
    })
  }

  /** The client's process dies when it is about to commit: all keys are locked, none is committed. */
  askAndDie(body: (txn: Transaction) => Effect.Effect<void, KvError>): void {
    this.dies = true
    this.ask(
      (client) => client.transaction(body),
      () => "committed: the client did not die, because the transaction needed no second phase"
    )
  }

  /** Asks one store for a key, which need not lead its region. A client would ask another store after a refusal. */
  readAt(store: SimStore, key: Uint8Array): void {
    const { cluster, observer } = this
    const { world } = cluster
    const command = commandOf(services.Tikv.methods.KvGet)
    const region = store.running?.router.regionByKey(key)?.region
    if (command === undefined || region === undefined)
      throw new Error(`store ${store.storeId} has no replica with this key`)
    const peer = region.peers.find(({ storeId }) => storeId === store.storeId)
    const context = kvrpcpb.Context.create({ regionId: region.id, regionEpoch: epochOf(region), peer })
    const request = encode(kvrpcpb.GetRequest, kvrpcpb.GetRequest.create({ context, key, version: newest }))
    this.open++
    const startedMs = world.nowMs
    const end = (kind: "answer" | "error", text: string): void => {
      this.open--
      observer.say(kind, `store ${store.storeId}: ${text} (${(world.nowMs - startedMs).toFixed(1)} ms)`)
    }
    world.after(0, cluster.clients, () => {
      cluster.rpc.call(cluster.clients, store.host, command.method.path, request, directReadMs, (ended) => {
        if (ended._tag !== "Answered") return end("error", ended._tag === "Refused" ? "is down" : "does not answer")
        const { error, notFound, regionError, value } = decode(kvrpcpb.GetResponse, ended.bytes)
        if (regionError !== undefined) return end("error", `refuses: ${regionError.message}`)
        if (error !== undefined) return end("error", "the key is locked by a transaction")
        end("answer", notFound ? "no such key" : decodeUtf8(value))
      })
    })
  }

  /** Other people change this many keys per second. */
  setTraffic(perSecond: number): void {
    const { cluster } = this
    const wasQuiet = this.perSecond === 0
    this.perSecond = perSecond
    if (!wasQuiet || perSecond === 0) return
    const rng = cluster.world.rng(`traffic ${cluster.world.nowMs}`)
    const nextMs = (): number | undefined => (this.perSecond === 0 ? undefined : 1_000 / this.perSecond)
    cluster.world.repeat(nextMs, () => {
      const key = `user/${String(rng.below(trafficKeys)).padStart(4, "0")}`
      const value = `seen ${rng.below(1_000)} times`
      const write = (client: TxnClientService) => client.transaction((txn) => Effect.sync(() => txn.put(key, value)))
      this.others.run("traffic", write, () => {})
    })
    cluster.world.repeat(
      () => (this.perSecond === 0 ? undefined : garbageEveryMs),
      () =>
        this.others.run(
          "garbage collection",
          (client) => client.collectGarbage({ historyMs }),
          () => {}
        )
    )
  }

  private observeNetwork(): void {
    const { network, scheduler } = this.cluster
    const commit = services.Tikv.methods.KvCommit.path
    network.hand = ({ from, kind, label, to }) => {
      if (this.dies && from === this.you.host && label === commit) {
        this.dies = false
        this.open = 0
        this.you.kill()
        this.observer.say("note", "The client's process has died before its commit. Its locks stay.")
        return "lose"
      }
      if (kind !== "datagram") {
        this.observer.fly(from, to, from === scheduler.host || to === scheduler.host ? "report" : "request")
      }
      return "pass"
    }
  }
}
