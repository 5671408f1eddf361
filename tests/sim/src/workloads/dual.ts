/**
 * Runs raw commands and transactions on the same keys of a cluster with the API version DUAL, while regions split at
 * keys of both kinds, move and merge. Each key is used by a single client, which tracks the possible raw value and the
 * possible transactional value. The run fails if a write or delete of one kind is visible to the other kind.
 */
import type { KvError, RawClientService, TxnClientService } from "@reefkv/client"
import { makeSimClient, makeSimTxnClient, Rng } from "@reefkv/sim"
import { encodeMemcomparable } from "@reefkv/wire"
import { Effect, Exit, Fiber, Result, Scope, Stream } from "effect"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import type { Acting } from "./load.ts"
import { drawOptions, type RunOptions } from "./options.ts"
import { trouble } from "./trouble.ts"

const timeouts = { timeoutMs: 2_000, attemptTimeoutMs: 400 }
const lastReadsMaxMs = 30_000
const historyMs = 1_500
/** The length of a long value. A transaction stores such a value in the column family `default`. */
const longBytes = 2_050

const draw = (seed: number): RunOptions => {
  const rng = new Rng(`dual options ${seed}`)
  return {
    ...drawOptions(seed),
    clients: rng.pick([2, 3]),
    troubleMs: rng.pick([4_000, 6_000]),
    thinkMs: rng.pick([10, 40]),
    adminEveryMs: rng.pick([200, 500]),
    faultEveryMs: rng.pick([300, 800]),
    apiVersion: "DUAL"
  }
}

export const dual: Workload = {
  name: "dual",
  what: "raw commands and transactions on the same keys, of which neither may see or change the other's",
  options: draw,
  play: (run) => {
    run.start()
    const owners: Array<Owner> = []
    trouble(run, {
      acting: (i) => {
        const owner = new Owner(run, `d${i}`)
        owners.push(owner)
        return owner
      }
    })
    run.nemesis.calm()
    const whyBusy = () => (owners.some(({ isBusy }) => isBusy) ? "one waits" : undefined)
    run.until("the clients have their last answers", whyBusy, lastReadsMaxMs)
    for (const owner of owners) {
      for (const kind of kinds) {
        run.wait(
          `the last ${kind} scan`,
          (done: (read: true) => void) => owner.scanUntilDone(kind, done),
          lastReadsMaxMs
        )
      }
    }
  }
}

const kinds = ["raw", "txn"] as const
type Kind = (typeof kinds)[number]
type Value = string | undefined

interface Clients {
  readonly raw: RawClientService
  readonly txn: TxnClientService
}

/**
 * The possible values of a key: that of the last acknowledged write, and those of all writes with an unknown outcome,
 * which may be applied at any time.
 */
interface Possible {
  last: Value
  readonly unknown: Set<Value>
}

const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

class Owner implements Acting {
  isBusy = false
  private readonly run: Run
  private readonly name: string
  private readonly rng: Rng
  /**
   * The client's keys in ascending order. The long keys are chosen so that no memcomparable-encoded key sorts between
   * them.
   */
  private readonly keys: ReadonlyArray<string>
  private readonly possible = new Map<string, Possible>()
  private written = 0
  private clients: Fiber.Fiber<Clients, KvError> | undefined

  constructor(run: Run, name: string) {
    this.run = run
    this.name = name
    this.rng = run.world.rng(`dual ${name}`)
    this.keys = ["a", "b", "session/1", "session/2", "session/3", "session/4", "z"].map((key) => `${name}/${key}`)
  }

  act(done: () => void): void {
    const { keys, rng } = this
    const kind = rng.pick(kinds)
    const key = rng.pick(keys)
    this.run.cluster.history.operations++
    rng.weighted<() => void>([
      [() => this.put(kind, [key, rng.pick(keys)], done), 6],
      [() => this.get(kind, key, done), 3],
      [() => this.scan(kind, done), 4],
      [() => this.deleteFrom(kind, key, done), 1],
      [() => this.split(kind, key, done), 0.5],
      [() => this.perform("garbage collection", ({ txn }) => txn.collectGarbage({ historyMs }), done), 0.3]
    ])()
  }

  scanUntilDone(kind: Kind, done: (read: true) => void): void {
    this.scan(kind, (isDone) => (isDone ? done(true) : this.scanUntilDone(kind, done)))
  }

  private of(kind: Kind, key: string): Possible {
    return this.possible.getOrInsertComputed(`${kind} ${key}`, () => ({ last: undefined, unknown: new Set() }))
  }

  private judge(kind: Kind, key: string, found: Value): void {
    const { last, unknown } = this.of(kind, key)
    if (found === last || unknown.has(found)) return
    this.run.world.fail(`${this.name}: the ${kind} key ${key} has ${found?.trim()} instead of ${last?.trim()}`)
  }

  private afterWrite(kind: Kind, keys: ReadonlyArray<string>, value: Value, done: () => void) {
    return (isDone: boolean): void => {
      for (const key of keys) {
        if (isDone) this.of(kind, key).last = value
        else this.of(kind, key).unknown.add(value)
      }
      done()
    }
  }

  private put(kind: Kind, keys: ReadonlyArray<string>, done: () => void): void {
    const value = `${kind}-${this.name}-${++this.written}`.padEnd(this.rng.chance(0.2) ? longBytes : 0)
    const write = ({ raw, txn }: Clients) =>
      kind === "raw"
        ? raw.batchPut(keys.map((key) => [key, value] as const))
        : txn.transaction((own) =>
            Effect.sync(() => {
              for (const key of keys) own.put(key, value)
            })
          )
    this.perform(`${kind} put of ${keys.join()}`, write, this.afterWrite(kind, keys, value, done))
  }

  private deleteFrom(kind: Kind, start: string, done: () => void): void {
    const keys = this.keys.slice(this.keys.indexOf(start))
    const remove = ({ raw, txn }: Clients) =>
      kind === "raw"
        ? raw.deleteRange({ start, end: `${this.name}0` })
        : txn.transaction((own) =>
            Effect.sync(() => {
              for (const key of keys) own.delete(key)
            })
          )
    this.perform(`${kind} delete from ${start}`, remove, this.afterWrite(kind, keys, undefined, done))
  }

  private get(kind: Kind, key: string, done: () => void): void {
    const read = ({ raw, txn }: Clients) =>
      Effect.map((kind === "raw" ? raw : txn.snapshot()).get(key), (value) =>
        this.judge(kind, key, value && textOf(value))
      )
    this.perform(`${kind} get of ${key}`, read, done)
  }

  private scan(kind: Kind, done: (isDone: boolean) => void): void {
    const options = { prefix: `${this.name}/`, reverse: this.rng.chance(0.5) }
    const judge = (entries: ReadonlyArray<readonly [Uint8Array, Uint8Array]>): void => {
      const found = new Map(entries.map(([key, value]) => [textOf(key), textOf(value)]))
      if (found.size < entries.length) this.run.world.fail(`${this.name}: a ${kind} scan has a key twice`)
      for (const key of new Set([...this.keys, ...found.keys()])) this.judge(kind, key, found.get(key))
    }
    const read = ({ raw, txn }: Clients) =>
      Effect.map(Stream.runCollect((kind === "raw" ? raw : txn.snapshot()).scan(options)), judge)
    this.perform(`${kind} scan`, read, done)
  }

  /**
   * Splits a region at the key. For a transactional key, the boundary is either its encoded form, or a raw key that
   * sorts between its lock and its versions.
   */
  private split(kind: Kind, key: string, done: () => void): void {
    const at = kind === "raw" ? key : encodeMemcomparable(new TextEncoder().encode(key), this.rng.below(2))
    this.perform(`split at the ${kind} key ${key}`, ({ raw }) => Effect.ignore(raw.splitRegions([at])), done)
  }

  private perform(
    what: string,
    use: (clients: Clients) => Effect.Effect<unknown, KvError>,
    done: (isDone: boolean) => void
  ): void {
    const { cluster } = this.run
    const { clients: host, rpc, scheduler, world } = cluster
    const wires = { host, scheduler, rpc, hostOf: (storeId: number) => cluster.storeOf(storeId)?.host }
    const raw = Effect.map(makeSimClient(wires, timeouts), (client) => client.raw)
    this.clients ??= host.fork(
      Scope.provide(Effect.all({ raw, txn: makeSimTxnClient(wires, timeouts, "DUAL") }), Scope.makeUnsafe())
    )
    this.isBusy = true
    host.fork(Effect.result(Effect.flatMap(Fiber.join(this.clients), use))).addObserver((exit) => {
      if (Exit.isFailure(exit)) throw world.fail(`${this.name}: ${what}: ${exit.cause}`)
      this.isBusy = false
      if (Result.isSuccess(exit.value)) return done(true)
      const { code, message, reason } = exit.value.failure
      world.log(`${this.name}: ${what}: ${message}`)
      if ((reason === "refused" && code !== "history-collected") || reason === "invalid-argument")
        world.fail(`${this.name}: ${what} failed: ${message}`)
      done(false)
    })
  }
}
