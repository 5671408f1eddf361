/**
 * Runs raw commands on values with a TTL of a few seconds. The wall clocks of the stores differ, run too fast or too
 * slow, and jump while the values exist. Each key is used by a single client, so that its allowed results are known:
 * see ExpiringKey.
 *
 * In half of the runs the clocks differ by less than a second. In these runs the stores delete expired values a second
 * after their expiry, while clients write the keys again. In the other runs the stores must wait for a minute, so
 * deletion begins only when all clocks are set ahead at the end. After that, every value with a TTL must disappear from
 * the engines.
 */

import type { Cluster } from "@reefkv/sim"
import { Rng, ttlCheckPollIntervalMs } from "@reefkv/sim"
import { decodeRawValue, type kvrpcpb, type metapb, regionContains, services } from "@reefkv/wire"
import { ExpiringKey, type Reading } from "../checkers/ExpiringKey.ts"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import type { FaultName } from "./faults.ts"
import type { KvClient } from "./KvClient.ts"
import { drawOptions, type RunOptions } from "./options.ts"
import { trouble } from "./trouble.ts"

/** The largest clock skew of a store in runs where the clocks are close together. */
const closeSkewMs = 400
const closeMarginSeconds = 1
/** At the end, all clocks are set ahead by this time. It exceeds the longest TTL plus the expiry margin. */
const laterMs = 120_000
const lastAnswersMaxMs = 20_000
const deletionMaxMs = 20_000

const draw = (seed: number): RunOptions => {
  const drawn = drawOptions(seed)
  const rng = new Rng(`ttl options ${seed}`)
  const clockFaults: ReadonlyArray<readonly [FaultName, number]> = [
    ["clockJump", 3],
    ["clockSlew", 2]
  ]
  const areClose = rng.chance(0.5)
  return {
    ...drawn,
    clients: rng.pick([2, 3]),
    keys: 3,
    troubleMs: rng.pick([6_000, 10_000]),
    thinkMs: rng.pick([20, 60]),
    faults: [
      ...drawn.faults.filter(([name]) => name !== "clockJump" && name !== "clockSlew"),
      ...clockFaults.filter(() => rng.chance(0.7) && !areClose)
    ],
    faultEveryMs: rng.pick([300, 800]),
    adminEveryMs: rng.pick([200, 500]),
    apiVersion: "V1TTL",
    ...(areClose ? { clockDrift: 0, expiryMarginSeconds: closeMarginSeconds } : {})
  }
}

export const ttl: Workload = {
  name: "ttl",
  what: "values that expire, on stores whose clocks differ, drift and jump",
  options: draw,
  play: (run) => {
    const { cluster, rng } = run
    const areClose = run.options.expiryMarginSeconds === closeMarginSeconds
    const skewMs = areClose ? closeSkewMs : rng.pick([0, 400, 1_500])
    const keysPerClient = rng.pick([3, 12])
    for (const { host } of cluster.stores) host.wallSkewMs = rng.between(-skewMs, skewMs)
    const writes: Writes = new Map()
    cluster.checkers.push({
      onRequest: (request, store) => {
        for (const value of valuesIn(request)) {
          const write = writes.get(value)
          write?.key.arrived(value, write.ttl, store.host.wallSeconds())
        }
      }
    })
    run.start()
    const clients: Array<TtlClient> = []
    trouble(run, {
      acting: (i) => {
        const client = new TtlClient(run, `t${i}`, writes, keysPerClient)
        clients.push(client)
        return client
      }
    })
    run.nemesis.calm()
    run.until(
      "the clients have their last answers",
      () => (clients.some(({ busy }) => busy) ? "one waits" : undefined),
      lastAnswersMaxMs
    )
    // Restart the schedulers. A running scheduler's timestamps may be ahead of its wall clock, and part of the jump
    // would only close that offset.
    for (const one of cluster.scheduler.processes) one.kill(false)
    for (const { host } of [...cluster.stores, ...cluster.scheduler.processes]) {
      host.slewWall(0)
      host.wallSkewMs = laterMs
    }
    cluster.scheduler.start()
    run.until("expired values use no space", () => whyNotDeleted(cluster), deletionMaxMs)
  }
}

const whyNotDeleted = (cluster: Cluster): string | undefined => {
  let why: string | undefined
  for (const { host, running } of cluster.runningStores) {
    const everything = { start: new Uint8Array(), end: new Uint8Array(), limit: Number.MAX_SAFE_INTEGER }
    running?.engine.latest.scan("default", everything, (key, stored) => {
      const { expirySeconds } = decodeRawValue("V1TTL", stored)
      if (expirySeconds !== 0) why = `${host.name} has ${textOf(key)}, which expired at ${expirySeconds} s`
      return why === undefined
    })
  }
  return why
}

/** All writes by their value. Each value is used for one write. */
type Writes = Map<string, { readonly key: ExpiringKey; readonly ttl: number }>

const { methods } = services.Tikv
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
/** The values that a raw command writes. */
const valuesIn = (request: object): ReadonlyArray<string> => {
  if ("value" in request && request.value instanceof Uint8Array) return [textOf(request.value)]
  if (!("pairs" in request && Array.isArray(request.pairs))) return []
  return request.pairs.flatMap(valuesIn)
}

class TtlClient {
  private readonly run: Run
  private readonly name: string
  private readonly client: KvClient
  private readonly rng: Rng
  private readonly keys: ReadonlyArray<readonly [string, ExpiringKey]>
  private readonly writes: Writes
  private written = 0

  constructor(run: Run, name: string, writes: Writes, keysPerClient: number) {
    this.run = run
    this.name = name
    this.writes = writes
    this.client = run.client(name)
    this.rng = run.world.rng(`ttl ${name}`)
    this.keys = Array.from({ length: keysPerClient }, (_, i) => [`${name}.${i}`, new ExpiringKey()])
  }

  get busy(): boolean {
    return this.client.busy
  }

  act(done: () => void): void {
    const [key, model] = this.rng.pick(this.keys)
    // Count the operation by hand, because this workload checks its operations itself and does not record them in the
    // history.
    this.run.cluster.history.operations++
    const kind = this.rng.weighted<(key: string, model: ExpiringKey, done: () => void) => void>([
      [(one, its, then) => this.put(one, its, then), 2],
      [(one, _its, then) => this.batchPut(one, then), 1],
      [(one, its, then) => this.get(one, its, then), 4],
      [(one, its, then) => this.timeLeft(one, its, then), 3],
      [(_one, _its, then) => this.scan(then), 2],
      [(one, its, then) => this.swap(one, its, then), 2],
      [(one, its, then) => this.delete(one, its, then), 0.5],
      [(one, _its, then) => this.replaceExpired(one, then), this.run.options.expiryMarginSeconds === undefined ? 0 : 1]
    ])
    kind(key, model, done)
  }

  private newTtl(): number {
    return this.rng.pick([0, 1, 1, 2, 3])
  }
  private newValue(key: ExpiringKey, ttl = this.newTtl()): { readonly value: string; readonly ttl: number } {
    const value = `${this.name}-${++this.written}`
    this.writes.set(value, { key, ttl })
    return { value, ttl }
  }
  /** The range of the answering store's wall clock between the request and now. */
  private reading({ storeId, sentMs }: { readonly storeId: number; readonly sentMs: number }): Reading {
    const { cluster, world } = this.run
    return cluster.storeOf(storeId)!.host.wallSecondsBetween(sentMs, world.nowMs)
  }
  private judge(key: string, what: string, wrong: string | undefined): void {
    if (wrong !== undefined) this.run.world.fail(`${what} of ${key}: ${wrong}`)
  }
  /** Sends some reads to a random peer, which decides expiry by the clock of its own store. */
  private readFrom(): ((peers: ReadonlyArray<metapb.Peer>) => metapb.Peer) | undefined {
    return this.rng.chance(0.3) ? (peers) => this.rng.pick(peers) : undefined
  }

  private put(key: string, model: ExpiringKey, done: () => void): void {
    const { value, ttl } = this.newValue(model)
    const forCas = this.rng.chance(0.5)
    this.client.request(
      methods.RawPut,
      key,
      (context) => ({ context, key: bytesOf(key), value: bytesOf(value), ttl, forCas }),
      (end) => {
        if (end.type === "answered") model.wrote(value)
        else if (end.type === "unknown") model.mayHaveWritten(value)
        done()
      }
    )
  }

  /** Writes keys that expire, and writes them again, one after the other, at about the time when the store deletes them. */
  private replaceExpired(first: string, done: () => void): void {
    const { cluster, world } = this.run
    const untilNextSecondMs = 1_000 - (cluster.scheduler.host.wallMs() % 1_000)
    const waitMs =
      untilNextSecondMs + closeMarginSeconds * 1_000 + this.rng.between(0, closeSkewMs + ttlCheckPollIntervalMs)
    const putFrom = (at: number): void => {
      const next = this.keys[at]
      if (next === undefined) done()
      else this.put(...next, () => putFrom(at + 1))
    }
    this.batchPut(first, () => void world.after(waitMs, cluster.clients, () => putFrom(0)), 1)
  }

  /**
   * Writes all keys of this client that are in the region of `first`. All keys get the TTL `common`; if it is
   * undefined, each key gets its own TTL.
   */
  private batchPut(first: string, done: () => void, common = this.rng.chance(0.3) ? this.newTtl() : undefined): void {
    const forCas = this.rng.chance(0.5)
    const wanted = this.keys.map(([key, model]) => ({ key, model, ...this.newValue(model, common) }))
    let asked: typeof wanted = []
    const body = (context: kvrpcpb.Context, region: metapb.Region) => {
      asked = wanted.filter(({ key }) => regionContains(region, bytesOf(key)))
      const pairs = asked.map(({ key, value }) => ({
        error: undefined,
        key: bytesOf(key),
        value: bytesOf(value),
        commitTs: 0n
      }))
      return { context, pairs, ttls: common === undefined ? asked.map(({ ttl }) => ttl) : [common], forCas }
    }
    this.client.request(methods.RawBatchPut, first, body, (end) => {
      for (const { model, value } of asked) {
        if (end.type === "answered") model.wrote(value)
        else if (end.type === "unknown") model.mayHaveWritten(value)
      }
      done()
    })
  }

  private delete(key: string, model: ExpiringKey, done: () => void): void {
    this.client.request(
      methods.RawDelete,
      key,
      (context) => ({ context, key: bytesOf(key), forCas: true }),
      (end) => {
        if (end.type === "answered") model.deleted()
        else if (end.type === "unknown") model.mayHaveDeleted()
        done()
      }
    )
  }

  private get(key: string, model: ExpiringKey, done: () => void): void {
    const body = (context: kvrpcpb.Context) => ({ context, key: bytesOf(key) })
    this.client.request(
      methods.RawGet,
      key,
      body,
      (end) => {
        if (end.type === "answered") {
          const { notFound, value } = end.answer
          const reading = this.reading(end)
          this.judge(key, "a get", notFound ? model.notFound(reading) : model.found(textOf(value), reading))
        }
        done()
      },
      this.readFrom()
    )
  }

  private timeLeft(key: string, model: ExpiringKey, done: () => void): void {
    const body = (context: kvrpcpb.Context) => ({ context, key: bytesOf(key) })
    this.client.request(
      methods.RawGetKeyTTL,
      key,
      body,
      (end) => {
        if (end.type === "answered") {
          const { notFound, ttl } = end.answer
          const reading = this.reading(end)
          this.judge(key, "the time left", notFound ? model.notFound(reading) : model.left(Number(ttl), reading))
        }
        done()
      },
      this.readFrom()
    )
  }

  /** Scans all keys of this client that are in the same region as its first key. */
  private scan(done: () => void): void {
    const from = this.keys[0]![0]
    const body = (context: kvrpcpb.Context) => ({
      context,
      startKey: bytesOf(from),
      endKey: bytesOf(`${this.name}/`),
      limit: 100
    })
    this.client.request(
      methods.RawScan,
      from,
      body,
      (end) => {
        if (end.type === "answered") {
          const reading = this.reading(end)
          const found = new Map(end.answer.kvs.map(({ key, value }) => [textOf(key), textOf(value)]))
          for (const [key, model] of this.keys) {
            if (!regionContains(end.region, bytesOf(key))) continue
            const value = found.get(key)
            this.judge(key, "a scan", value === undefined ? model.notFound(reading) : model.found(value, reading))
          }
        }
        done()
      },
      this.readFrom()
    )
  }

  private swap(key: string, model: ExpiringKey, done: () => void): void {
    const { value, ttl } = this.newValue(model)
    const expected = this.rng.chance(0.2) ? undefined : model.newest
    this.client.request(
      methods.RawCompareAndSwap,
      key,
      (context) => ({
        context,
        key: bytesOf(key),
        value: bytesOf(value),
        ttl,
        previousNotExist: expected === undefined,
        previousValue: bytesOf(expected ?? "")
      }),
      (end) => {
        if (end.type === "answered") {
          const { previousNotExist, previousValue, succeed } = end.answer
          const previous = previousNotExist ? undefined : textOf(previousValue)
          const reading = this.reading(end)
          const wrong = previous === undefined ? model.notFound(reading) : model.found(previous, reading)
          this.judge(key, "a swap", wrong)
          this.judge(key, "a swap", succeed === (previous === expected) ? undefined : `succeed is ${succeed}`)
          if (succeed) model.wrote(value)
        } else if (end.type === "unknown") model.mayHaveWritten(value)
        done()
      }
    )
  }
}
