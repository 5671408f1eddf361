/**
 * Wraps the client of packages/client for workloads: it runs one operation at a time and adds the operation to the
 * history. The real client code finds regions and leaders, and retries. A write whose answer was lost has an unknown
 * outcome.
 *
 * The client's fibers run on the host `clients`.
 */
import type { CachedRegion, KvError, RegionReply, UnaryMethod } from "@reefkv/client"
import type { Cluster, LateRequests, Operation, Rng } from "@reefkv/sim"
import { makeSimClient, type SimClient } from "@reefkv/sim"
import { type kvrpcpb, type metapb, services } from "@reefkv/wire"
import { Effect, Exit, Fiber, Result, Scope, Stream } from "effect"
import type { RunOptions } from "./options.ts"

/** The parts of a run that a client uses. */
interface Around {
  readonly cluster: Cluster
  readonly options: RunOptions
  readonly nemesis: { readonly late: LateRequests | undefined }
}

/** How an operation ended for its client. */
export type Outcome =
  | { readonly type: "found"; readonly value: string | undefined }
  | { readonly type: "swapped"; readonly succeeded: boolean }
  /** Pairs in order of their keys; each page of up to 512 pairs was read at one moment. */
  | { readonly type: "scanned"; readonly pairs: ReadonlyArray<readonly [key: string, value: string]> }
  | { readonly type: "done" }
  | NoAnswer
type Done = (outcome: Outcome) => void

type NoAnswer =
  /** A write that may have been applied. */
  | { readonly type: "unknown" }
  /** The call has timed out without changing anything. */
  | { readonly type: "given up" }
type End<A> = { readonly type: "answered"; readonly answer: A } | NoAnswer

/** The result of `request`. */
export type RequestEnd<Response> =
  | {
      readonly type: "answered"
      readonly answer: Response
      readonly region: metapb.Region
      /** The store that answered, and when it was asked, in virtual milliseconds. */
      readonly storeId: number
      readonly sentMs: number
    }
  | NoAnswer

/** Picks the peer that a replica read is sent to. */
type Choice = (peers: ReadonlyArray<metapb.Peer>) => metapb.Peer

const { methods } = services.Tikv
const reads: ReadonlySet<string> = new Set(
  [
    methods.RawGet,
    methods.RawBatchGet,
    methods.RawGetKeyTTL,
    methods.RawScan,
    methods.RawBatchScan,
    methods.RawChecksum
  ].map(({ path }) => path)
)

const settings = { timeoutMs: 3_000, attemptTimeoutMs: 400 }
/** The client rounds its timers up to whole milliseconds. */
const timerSlackMs = 2
/** Share of gets that are sent to a random peer as replica reads. */
const replicaReads = 0.25

export const keyName = (index: number): string => `k${String(index).padStart(3, "0")}`
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

export class KvClient {
  busy = false
  private readonly around: Around
  private readonly cluster: Cluster
  readonly name: string
  private readonly cf: string
  private readonly rng: Rng
  /** The fiber that creates the real client. The first operation starts it. */
  private client: Fiber.Fiber<SimClient, KvError> | undefined
  private written = 0
  /** The last value seen for each key. A compare-and-swap uses it as the expected value. */
  private readonly lastSeen = new Map<string, string | undefined>()

  /** `cf` is the column family as in kvrpcpb: "" is the default one. */
  constructor(around: Around, name: string, cf = "") {
    const { cluster } = around
    this.around = around
    this.cluster = cluster
    this.name = name
    this.cf = cf
    this.rng = cluster.world.rng(`client ${name}`)
  }

  /** One operation of random kind on a random key. */
  act(done: Done): void {
    const { rng, cluster } = this
    const key = keyName(rng.below(cluster.options.keys))
    const type = rng.weighted([
      ["get", 4],
      ["put", 4],
      ["delete", 1],
      ["cas", cluster.options.swaps ? 2 : 0],
      ["scan", 0.5]
    ] as const)
    switch (type) {
      case "get":
        if (rng.chance(replicaReads)) this.getFrom((peers) => rng.pick(peers), key, done)
        else this.get(key, done)
        break
      case "put":
        this.put(key, done)
        break
      case "cas":
        this.swapLastSeen(key, done)
        break
      case "scan":
        this.scan(key, "", done)
        break
      case "delete":
        this.delete(key, done)
        break
    }
  }

  get(key: string, done: Done): void {
    const record = this.recorder()
    this.run(
      `get ${key}`,
      key,
      (client) => client.raw.get(key, { columnFamily: this.cf }),
      (end) => {
        if (end.type !== "answered") return done(end)
        const value = end.answer === undefined ? undefined : textOf(end.answer)
        record(key, { type: "get", found: value }, true)
        done({ type: "found", value })
      }
    )
  }
  /** Reads the key as a replica read from the peer on the given store, whether or not that peer is the leader. */
  getAt(storeId: number, key: string, done: Done): void {
    this.getFrom((peers) => peers.find((peer) => peer.storeId === storeId) ?? this.rng.pick(peers), key, done)
  }
  private getFrom(choose: Choice, key: string, done: Done): void {
    const record = this.recorder()
    const body = (context: kvrpcpb.Context) => ({ context, cf: this.cf, key: bytesOf(key) })
    const ended = (end: RequestEnd<kvrpcpb.RawGetResponse>) => {
      if (end.type !== "answered") return done(end)
      const value = end.answer.notFound ? undefined : textOf(end.answer.value)
      record(key, { type: "get", found: value }, true)
      done({ type: "found", value })
    }
    this.request(methods.RawGet, key, body, ended, choose)
  }
  put(key: string, done: Done, value = this.newValue()): void {
    this.cluster.history.mention(this.cf, key)
    this.write(
      key,
      { type: "put", value },
      (client) => client.raw.put(key, value, { columnFamily: this.cf, atomic: this.cluster.options.swaps }),
      done
    )
  }
  delete(key: string, done: Done): void {
    this.write(
      key,
      { type: "delete" },
      (client) => client.raw.delete(key, { columnFamily: this.cf, atomic: this.cluster.options.swaps }),
      done
    )
  }
  /** Runs a compare-and-swap that expects the value which this client last saw for the key. */
  swapLastSeen(key: string, done: Done): void {
    this.swap(key, this.lastSeen.get(key), this.newValue(), done)
  }
  swap(key: string, expected: string | undefined, value: string, done: Done): void {
    this.cluster.history.mention(this.cf, key)
    const record = this.recorder()
    this.run(
      `swap ${key}`,
      key,
      (client) => client.raw.compareAndSwap(key, expected, value, { columnFamily: this.cf }),
      (end) => {
        if (end.type === "given up") return done(end)
        if (end.type === "unknown") {
          record(key, { type: "cas", expected, value, result: undefined }, false)
          return done(end)
        }
        const { previous, swapped } = end.answer
        const result = { succeeded: swapped, previous: previous === undefined ? undefined : textOf(previous) }
        record(key, { type: "cas", expected, value, result }, true)
        done({ type: "swapped", succeeded: swapped })
      }
    )
  }
  /**
   * Deletes the key if it still has the value that this client last saw. Sends the request directly, because the
   * client's `compareAndSwap` cannot delete.
   */
  deleteLastSeen(key: string, done: Done): void {
    const record = this.recorder()
    const expected = this.lastSeen.get(key)
    const body = (context: kvrpcpb.Context) => ({
      context,
      cf: this.cf,
      key: bytesOf(key),
      delete: true,
      previousNotExist: expected === undefined,
      previousValue: bytesOf(expected ?? "")
    })
    this.request(methods.RawCompareAndSwap, key, body, (end) => {
      if (end.type === "given up") return done(end)
      if (end.type === "unknown") {
        record(key, { type: "cas", expected, value: undefined, result: undefined }, false)
        return done(end)
      }
      const { previousNotExist, previousValue, succeed: succeeded } = end.answer
      const result = { succeeded, previous: previousNotExist ? undefined : textOf(previousValue) }
      record(key, { type: "cas", expected, value: undefined, result }, true)
      done({ type: "swapped", succeeded })
    })
  }

  /**
   * Scans `[from, to)` one region after another, so the result is not a consistent snapshot. An empty `to` means no
   * upper bound.
   */
  scan(from: string, to: string, done: Done): void {
    const { history } = this.cluster
    const record = this.recorder()
    this.run(
      `scan ${from}`,
      from,
      (client) => Stream.runCollect(client.raw.scan({ start: from, end: to, columnFamily: this.cf })),
      (end) => {
        if (end.type !== "answered") return done(end)
        const pairs = end.answer.map(([key, value]) => [textOf(key), textOf(value)] as const)
        // Record the scan as a read of every key in the range that was ever written or found.
        const found = new Map(pairs)
        for (const [key] of pairs) history.mention(this.cf, key)
        for (const key of history.mentioned(this.cf)) {
          if (key >= from && (to === "" || key < to)) record(key, { type: "get", found: found.get(key) }, true)
        }
        done({ type: "scanned", pairs })
      },
      // The whole scan has no time limit, because the timeout applies to each page.
      Number.POSITIVE_INFINITY
    )
  }

  /**
   * Sends any raw command through the client's dispatcher, which finds the region of `key` and retries. `body` builds
   * the request for that region. The request goes to the leader. If `choose` is given, it goes to the chosen peer as a
   * replica read.
   */
  request<Request extends { readonly context: kvrpcpb.Context | undefined }, Response extends RegionReply>(
    method: UnaryMethod<Request, Response>,
    key: string,
    body: (context: kvrpcpb.Context, region: metapb.Region) => Partial<Request>,
    ended: (end: RequestEnd<Response>) => void,
    choose?: Choice
  ): void {
    const { world } = this.cluster
    const isRead = reads.has(method.path)
    let storeId = 0
    let sentMs = 0
    const run = ({ runner, stores }: SimClient) => {
      const send = (_call: unknown, { context, peer: leader, region }: CachedRegion, timeoutMs: number) => {
        const chosen = choose?.(region.peers) ?? leader
        // Fall back to the leader if the chosen store has no known host. A store that was killed during its first start
        // can have a replica but no known host.
        const peer = stores.connected(chosen.storeId) === undefined ? leader : chosen
        storeId = peer.storeId
        sentMs = world.nowMs
        const message = body({ ...context, peer, replicaRead: choose !== undefined }, region)
        const store = stores.connected(storeId)
        if (store === undefined) throw new Error(`region ${region.id} has a peer on the unknown store ${storeId}`)
        return store.call(method, method.request.create(message), timeoutMs)
      }
      const command = { name: method.name, key: bytesOf(key), before: false, write: !isRead, resend: isRead }
      return runner.run<Response>({ ...command, transport: { kind: "unary", send } }, settings.timeoutMs)
    }
    this.run(`${method.name} ${key}`, key, run, (end) => {
      if (end.type !== "answered") return ended(end)
      const { region, reply } = end.answer
      ended({ type: "answered", answer: reply, region: region.region, storeId, sentMs })
    })
  }

  private newValue(): string {
    const id = `${this.name}-${++this.written}`
    return id + ".".repeat(this.rng.below(this.cluster.options.valueBytesMax))
  }

  private write(
    key: string,
    operation: Operation,
    by: (client: SimClient) => Effect.Effect<void, KvError>,
    done: Done
  ): void {
    const record = this.recorder()
    this.run(`${operation.type} ${key}`, key, by, (end) => {
      if (end.type !== "given up") record(key, operation, end.type === "answered")
      done(end.type === "answered" ? { type: "done" } : end)
    })
  }

  /**
   * Notes the call time of an operation, and returns a function that adds the operation to the history when it ends.
   */
  private recorder(): (key: string, operation: Operation, known: boolean) => void {
    const { history } = this.cluster
    const called = history.now()
    return (key, operation, known) => {
      if (known) this.remember(key, operation)
      const returned = known ? history.now() : Number.POSITIVE_INFINITY
      history.add(key, { client: this.name, called, returned, operation }, this.cf)
    }
  }
  private remember(key: string, operation: Operation): void {
    if (operation.type === "get") this.lastSeen.set(key, operation.found)
    if (operation.type === "put") this.lastSeen.set(key, operation.value)
    if (operation.type === "delete") this.lastSeen.set(key, undefined)
    if (operation.type === "cas" && operation.result !== undefined) {
      const { succeeded, previous } = operation.result
      this.lastSeen.set(key, succeeded ? operation.value : previous)
    }
  }

  private run<A>(
    what: string,
    key: string,
    by: (client: SimClient) => Effect.Effect<A, KvError>,
    ended: (end: End<A>) => void,
    maxMs = settings.timeoutMs
  ): void {
    const { clients, options, rpc, scheduler, world } = this.cluster
    const hostOf = (storeId: number) => this.cluster.storeOf(storeId)?.host
    this.busy = true
    const runningMs = (): number => world.nowMs - (this.around.nemesis.late?.pausedMsOf(clients) ?? 0)
    const sinceMs = runningMs()
    this.client ??= clients.fork(
      Scope.provide(makeSimClient({ host: clients, scheduler, rpc, hostOf }, settings), Scope.makeUnsafe())
    )
    const operation = Effect.flatMap(Fiber.join(this.client), (client) => {
      if (this.rng.chance(options.wander)) this.mislead(client, key)
      return by(client)
    })
    clients.fork(Effect.result(operation)).addObserver((exit) => {
      if (Exit.isFailure(exit)) throw world.fail(`${this.name}: ${what}: ${exit.cause}`)
      this.busy = false
      const tookMs = runningMs() - sinceMs
      if (tookMs > maxMs + timerSlackMs)
        world.fail(`${this.name}: ${what} took ${tookMs} ms, its timeout is ${maxMs} ms`)
      if (Result.isSuccess(exit.value)) return ended({ type: "answered", answer: exit.value.success })
      const { message, reason } = exit.value.failure
      world.log(`${this.name}: ${message}`)
      if (reason === "undetermined") ended({ type: "unknown" })
      else if (reason === "deadline" || reason === "unavailable") ended({ type: "given up" })
      else world.fail(`${this.name}: ${what} failed: ${message}`)
    })
  }

  /** Caches a random peer as the leader, as if the client had outdated or newer information than the scheduler. */
  private mislead({ cache }: SimClient, key: string): void {
    const region = cache.locate(bytesOf(key))
    if (region !== undefined) cache.setLeader(region, this.rng.pick(region.region.peers))
  }
}
