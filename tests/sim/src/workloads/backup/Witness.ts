/**
 * A client that repeatedly records a "sight": the database's content at a timestamp, and the archive's content just
 * before. It also makes the changes that the backup's log does not capture: raw writes and range deletions. The client
 * runs one operation at a time and writes each of its keys only once, so a request that arrives late cannot change what
 * it has recorded.
 */
import type { KvError, RawClientService, TxnClientService } from "@reefkv/client"
import { makeSimClient, makeSimTxnClient, type Rng } from "@reefkv/sim"
import { services } from "@reefkv/wire"
import { Effect, Schedule, Stream } from "effect"
import type { Run } from "../../Run.ts"
import type { KvClient } from "../KvClient.ts"
import { type Objects, wiresOf } from "./Writers.ts"

const settings = { timeoutMs: 2_500, attemptTimeoutMs: 400 }
const pauseMsMax = 200
const again = Schedule.spaced(100)

export interface Sight {
  /**
   * A copy of the archive from just before the timestamp was taken. A restore would find this content if all machines
   * were lost at that moment.
   */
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

  /**
   * Runs random operations until `end` is called. Must run on the host `clients`. Returns `lookAgain`, an effect that
   * records one more sight.
   */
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
    // These raw keys sort between the transactions' keys, so they are spread over all regions.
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

  /**
   * Deletes one earlier key with a range deletion. Retries until the request succeeds, because the next sight must not
   * overlap with the deletion.
   */
  private deleteRange(): Effect.Effect<void> {
    const key = this.doomed.shift()
    if (key === undefined) return Effect.void
    this.rangeDeletions++
    this.run.records?.onRangeDeletion(key)
    this.run.count("rangeDeletions")
    this.run.world.log(`witness: a range deletion of ${key}`)
    const range = { startKey: Buffer.from(key), endKey: Buffer.from(`${key}\0`) }
    return Effect.callback((resume) => {
      // The client routes by raw keys, so route by `${key}!`, which sorts directly after the encoded form of the
      // transactional key.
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
