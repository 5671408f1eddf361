/**
 * A client that records what the database had at its timestamps, and what the archive had just before. It also makes the changes
 * that the log cannot have: raw keys and range deletions. It does one thing at a time, and writes each of its keys only once, so a
 * request that arrives late cannot change what it has recorded.
 */
import type { KvError, RawClientService, TxnClientService } from "@reefkv/client/parts"
import { makeSimClient, makeSimTxnClient, type Rng } from "@reefkv/sim-world/internal"
import { services } from "@reefkv/wire"
import { Effect, Schedule, Stream } from "effect"
import type { Run } from "../../Run.ts"
import type { KvClient } from "../KvClient.ts"
import { type Objects, wiresOf } from "./Writers.ts"

const settings = { timeoutMs: 2_500, attemptTimeoutMs: 400, resendWrites: false }
const pauseMsMax = 200
const again = Schedule.spaced(100)

export interface Sight {
  /** A copy of the archive from before the timestamp was taken. A restore finds it so if all machines are lost at that moment. */
  readonly objects: Objects
  readonly timestamp: bigint
  readonly entries: ReadonlyMap<string, string>
  /** The raw keys whose put or delete was acknowledged before the timestamp was taken. */
  readonly raw: ReadonlyMap<string, "put" | "deleted">
}

export const decodeUtf8 = (bytes: Uint8Array): string => Buffer.from(bytes).toString()

export class Witness {
  readonly sights: Array<Sight> = []
  /** The raw keys for which a delete was sent, with any outcome. */
  readonly rawDeletes = new Set<string>()
  rangeDeletions = 0
  private isEnding = false
  private readonly run: Run
  private readonly objects: Objects
  private readonly rng: Rng
  private readonly deleter: KvClient
  private readonly raw = new Map<string, "put" | "deleted">()
  private readonly doomed: Array<string> = []
  private keys = 0

  constructor(run: Run, objects: Objects) {
    this.run = run
    this.objects = objects
    this.rng = run.world.rng("witness")
    this.deleter = run.client("deleter")
  }

  /** Acts until `end` is called. Run it on the host of the clients. Its result records one more sight. */
  readonly work = Effect.fnUntraced({ self: this }, function* () {
    const { rng, run } = this
    const wires = wiresOf(run, run.cluster.clients)
    const { raw } = yield* makeSimClient(wires, settings)
    const txn = yield* makeSimTxnClient(wires, settings, "DUAL")
    const deletions = rng.pick([0, 0.3, 1])
    while (!this.isEnding) {
      const step = rng.weighted<() => Effect.Effect<void, KvError>>([
        [() => this.look(txn), 6],
        [() => this.putRaw(raw), 2],
        [() => this.deleteRaw(raw), 1],
        [() => this.putDoomed(txn), 2 * deletions],
        [() => this.deleteRange(), deletions]
      ])
      yield* Effect.catch(step(), ({ message }) => Effect.sync(() => run.world.log(`witness: ${message}`)))
      yield* Effect.sleep(rng.double() * pauseMsMax)
    }
    return { lookAgain: Effect.retry(this.look(txn), again) }
  })

  end(): void {
    this.isEnding = true
  }

  private readonly look = Effect.fnUntraced(
    { self: this },
    function* (txn: TxnClientService) {
      const before = { objects: new Map(this.objects), raw: new Map(this.raw) }
      const snapshot = txn.snapshot()
      const timestamp = yield* snapshot.timestamp
      const found = yield* Stream.runCollect(snapshot.scan())
      this.run.world.log(`witness: ${found.length} keys at ${timestamp}`)
      this.sights.push({
        ...before,
        timestamp,
        entries: new Map(found.map(([key, value]) => [decodeUtf8(key), decodeUtf8(value)]))
      })
    },
    Effect.asVoid
  )

  private putRaw(raw: RawClientService): Effect.Effect<void, KvError> {
    // These keys lie between those of the transactions, and so in all regions.
    const key = `key/0${this.rng.below(3)}${this.rng.below(10)}/raw${++this.keys}`
    return Effect.map(raw.put(key, key), () => void this.raw.set(key, "put"))
  }

  private deleteRaw(raw: RawClientService): Effect.Effect<void, KvError> {
    const key = [...this.raw.keys()].find((one) => !this.rawDeletes.has(one))
    if (key === undefined) return Effect.void
    this.rawDeletes.add(key)
    return Effect.map(raw.delete(key), () => void this.raw.set(key, "deleted"))
  }

  private putDoomed(txn: TxnClientService): Effect.Effect<void, KvError> {
    const key = `del/${String(++this.keys).padStart(3, "0")}`
    const put = txn.transaction((own) => Effect.sync(() => own.put(key, key)))
    return Effect.map(put, () => void this.doomed.push(key))
  }

  /** It repeats the request until it has an answer, because the next sight must not overlap with the deletion. */
  private deleteRange(): Effect.Effect<void> {
    const key = this.doomed.shift()
    if (key === undefined) return Effect.void
    this.rangeDeletions++
    this.run.count("rangeDeletions")
    this.run.world.log(`witness: a range deletion of ${key}`)
    const range = { startKey: Buffer.from(key), endKey: Buffer.from(`${key}\0`) }
    return Effect.callback((resume) => {
      // The client routes by raw keys, and this one directly follows the stored form of the key.
      const send = (): void =>
        this.deleter.request(
          services.Tikv.methods.KvDeleteRange,
          `${key}!`,
          (context) => ({ context, ...range }),
          (end) => (end.type === "answered" && end.answer.error === "" ? resume(Effect.void) : send())
        )
      send()
    })
  }
}
