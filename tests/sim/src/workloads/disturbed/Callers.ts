/**
 * The clients of a disturbed cluster. They use the real client with its default timeouts. Each key has one caller, so
 * no call waits for another call's lock. Results are added to the history. Calls and observed leaders are reported to
 * the Bystanders checker.
 */
import type { Clients, KvError } from "@reefkv/client"
import { Host, makeSimClients, type Operation, type SimStore } from "@reefkv/sim"
import { metapb } from "@reefkv/wire"
import { Effect, Result, Stream } from "effect"
import type { Bystanders } from "../../checkers/Bystanders.ts"
import type { Run } from "../../Run.ts"
import { decodeUtf8 } from "../backup/Witness.ts"
import { start, wiresOf } from "../backup/Writers.ts"
import { regionPrefixes } from "../health/Load.ts"
import type { Steps } from "../scenarios/steps.ts"

const pauseMsMax = 2_000
const sightingEveryMs = 100
const callsMsMax = 60_000
/**
 * The large rows, sized so that one page with all of them would take more than half of the memory budget for replies.
 */
const large = { rows: 40, rowBytes: 100_000, replyBudgetBytes: 6 * 1024 * 1024, start: "a/large/", end: "a/large0" }
const schedulers = "schedulers"

export interface Key {
  readonly name: string
  readonly kind: "raw" | "txn"
}
export const keys: ReadonlyArray<Key> = regionPrefixes.flatMap((prefix) =>
  (["raw", "txn"] as const).map((kind) => ({ name: `${prefix}/${kind}`, kind }))
)

export const machineOf = ({ host }: { readonly host: Host }): string => `machine ${host.machine}`

export class Callers {
  private isOver = false
  private working = 0
  private written = 0
  private readonly run: Run
  private readonly steps: Steps
  private readonly host: Host
  private readonly clients: Clients

  constructor(run: Run, steps: Steps) {
    this.run = run
    this.steps = steps
    this.host = new Host(run.world, "application")
    const connect = makeSimClients(wiresOf(run, this.host), {})
    this.clients = run.wait("the application has started", (done) => start(this.host, connect, done))
  }

  writeAll(): void {
    this.must(
      "every key is written",
      Effect.forEach(keys, (key) => this.put(key))
    )
  }
  readAll(): ReadonlyArray<string | undefined> {
    return this.must(
      "every key is read",
      Effect.forEach(keys, (key) => this.get(key))
    )
  }
  writeLargeRows(): void {
    const put = (row: number) =>
      this.clients.txn.transaction((txn) =>
        Effect.sync(() => txn.put(`${large.start}${row}`, new Uint8Array(large.rowBytes)))
      )
    this.must("the large rows are written", Effect.forEach(Array(large.rows).keys(), put))
  }

  /**
   * Starts the callers, which run until `stop`. With `lists`, an additional caller repeatedly reads the first of the
   * large rows.
   */
  start(bystanders: Bystanders, lists: boolean): void {
    const { cluster, world } = this.run
    const rng = world.rng("callers")
    this.sight(bystanders)
    world.repeat(
      () => (this.isOver && this.working === 0 ? undefined : sightingEveryMs),
      () => this.sight(bystanders)
    )
    cluster.checkers.push({ onStoreEvent: ({ type }) => type === "LeaderElected" && this.sight(bystanders) })
    const keepCalling = (client: string, call: () => Effect.Effect<unknown, KvError>): void => {
      const groups = [`region ${this.steps.region(client).id}`, ...(cluster.group ? [schedulers] : [])]
      const work = Effect.gen({ self: this }, function* () {
        while (!this.isOver) {
          const called = world.nowMs
          const result = yield* Effect.result(call())
          const error = Result.isFailure(result) ? `${result.failure.reason}: ${result.failure.message}` : undefined
          if (error !== undefined) world.log(`${client}: ${error}`)
          bystanders.add({ client, groups, called, returned: world.nowMs, error })
          yield* Effect.sleep(rng.double() * pauseMsMax)
        }
        this.working--
      })
      this.working++
      this.fork(client, work, () => {})
    }
    for (const key of keys) keepCalling(key.name, () => (rng.chance(0.5) ? this.put(key) : this.get(key)))
    if (lists) keepCalling(large.start, () => Stream.runHead(largeRows(this.clients)))
  }
  stop(): void {
    this.isOver = true
    this.run.until("the last calls end", () => (this.working > 0 ? `${this.working} are open` : undefined), callsMsMax)
    this.run.forMs(sightingEveryMs)
  }

  /**
   * Starts a new client that lists the large rows and reads its replies at the given rate. Returns a function that
   * kills that client.
   */
  listSlowly(bytesPerSecond: number): () => void {
    const { run } = this
    const host = new Host(run.world, "laptop")
    const ports = run.cluster.stores.flatMap(({ replies }) => replies ?? [])
    for (const { memory, readRates } of ports) {
      memory.limitBytes = large.replyBudgetBytes
      readRates.set(host, bytesPerSecond)
    }
    const connect = makeSimClients(wiresOf(run, host), { timeoutMs: callsMsMax, attemptTimeoutMs: callsMsMax })
    start(host, connect, (clients) => host.fork(Effect.ignore(Stream.runDrain(largeRows(clients)))))
    return () => {
      host.kill()
      for (const { readRates } of ports) readRates.delete(host)
    }
  }

  private get({ kind, name }: Key): Effect.Effect<string | undefined, KvError> {
    const { raw, txn } = this.clients
    return Effect.suspend(() => {
      const record = this.recorder(name)
      return Effect.map(kind === "raw" ? raw.get(name) : txn.snapshot().get(name), (value) => {
        const found = value && decodeUtf8(value)
        record({ type: "get", found }, true)
        return found
      })
    })
  }

  private put({ kind, name }: Key): Effect.Effect<unknown, KvError> {
    const { raw, txn } = this.clients
    return Effect.suspend(() => {
      const value = `value ${++this.written}`
      const record = this.recorder(name)
      const put =
        kind === "raw" ? raw.put(name, value) : txn.transaction((own) => Effect.sync(() => own.put(name, value)))
      return Effect.asVoid<unknown, KvError, never>(put).pipe(
        Effect.tap(() => Effect.sync(() => record({ type: "put", value }, true))),
        Effect.tapError(({ reason }) =>
          Effect.sync(() => reason === "undetermined" && record({ type: "put", value }, false))
        )
      )
    })
  }

  private recorder(key: string): (operation: Operation, isAnswered: boolean) => void {
    const { history } = this.run.cluster
    const called = history.now()
    return (operation, isAnswered) =>
      history.add(key, { client: key, called, returned: isAnswered ? history.now() : Infinity, operation })
  }

  private sight(bystanders: Bystanders): void {
    const { cluster, world } = this.run
    const times = { asked: world.nowMs, answered: world.nowMs }
    const machineWith = (storeId: number): string => machineOf(cluster.storeOf(storeId) as SimStore)
    for (const { id } of cluster.knownRegions()) {
      const led = cluster.leaderOf(id)
      if (led === undefined) continue
      const { region, term } = led.status
      const peers = region.peers.map((peer) => ({ ...peer, machine: machineWith(peer.storeId) }))
      bystanders.see(`region ${id}`, { ...times, leader: machineOf(led.store), term, peers })
    }
    const { group } = cluster
    if (group === undefined) return
    const peers = group.members.map((one, id) => ({ id, machine: machineOf(one), role: metapb.PeerRole.Voter }))
    bystanders.see(schedulers, { ...times, leader: machineOf(group.leader), term: group.failovers, peers })
  }

  private must<A>(what: string, work: Effect.Effect<A, KvError>): A {
    return this.run.wait<A>(what, (done) => this.fork(what, work, done), callsMsMax)
  }
  private fork<A>(what: string, work: Effect.Effect<A, KvError>, done: (value: A) => void): void {
    const { host } = this
    host.world.after(0, host, () =>
      host
        .fork(work)
        .addObserver((exit) => (exit._tag === "Success" ? done(exit.value) : host.world.fail(`${what}: ${exit.cause}`)))
    )
  }
}

const largeRows = ({ txn }: Clients) => txn.snapshot().scan({ start: large.start, end: large.end })
