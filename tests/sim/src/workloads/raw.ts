/**
 * All raw commands on one small set of keys, under faults. A command on several keys is added to the history as one operation
 * on each of them, so the check of single keys covers all commands.
 *
 * The same keys are used in a second column family too, with commands on single keys.
 *
 * Half of the runs use compare-and-swap, and send all other writes with `forCas`. RawDeleteRangeRequest has no such field, so
 * only the other half deletes ranges.
 */

import type { Operation } from "@reefkv/sim"
import { Rng } from "@reefkv/sim"
import { compareBytes, type kvrpcpb, type metapb, regionContains, services } from "@reefkv/wire"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import { type KvClient, keyName } from "./KvClient.ts"
import { drawOptions, type RunOptions } from "./options.ts"
import { trouble } from "./trouble.ts"

const draw = (seed: number): RunOptions => {
  const drawn = drawOptions(seed)
  const rng = new Rng(`raw options ${seed}`)
  return {
    ...drawn,
    clients: rng.pick([2, 3]),
    keys: rng.pick([6, 12]),
    troubleMs: rng.pick([3_000, 5_000]),
    thinkMs: rng.pick([5, 20, 60]),
    adminEveryMs: rng.pick([200, 500]),
    faultEveryMs: rng.pick([200, 500]),
    apiVersion: rng.pick(["V1", "V1TTL"])
  }
}

export const raw: Workload = {
  name: "raw",
  what: "all raw commands: batches, ranges, all kinds of scans, gets, puts and compare-and-swap",
  options: draw,
  play: (run) => {
    run.start()
    trouble(run, { acting: (i) => new RawClient(run, `r${i}`) })
  }
}

const { methods } = services.Tikv
const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
/** An end key that sorts after all keys of this workload. */
const keysEnd = bytesOf("l")
const successor = (key: string): Uint8Array => bytesOf(`${key}\0`)

class RawClient {
  private readonly run: Run
  private readonly name: string
  private readonly client: KvClient
  /** Uses the same keys in another column family. The two families must not affect each other. */
  private readonly elsewhere: KvClient
  private readonly rng: Rng
  private readonly keys: ReadonlyArray<string>
  private readonly swaps: boolean
  private written = 0

  constructor(run: Run, name: string) {
    this.run = run
    this.name = name
    this.client = run.client(name)
    this.elsewhere = run.client(`${name}e`, "write")
    this.rng = run.world.rng(`raw ${name}`)
    this.swaps = run.options.swaps
    this.keys = Array.from({ length: run.options.keys }, (_, i) => keyName(i))
  }

  act(done: () => void): void {
    const { rng } = this
    const key = rng.pick(this.keys)
    rng.pick<(key: string, done: () => void) => void>([
      (_, then) => rng.pick([this.client, this.elsewhere]).act(() => then()),
      (one, then) => this.batchGet(one, then),
      (one, then) => this.batchPut(one, then),
      (one, then) => this.batchDelete(one, then),
      (one, then) => (this.swaps ? this.swap(one, then) : this.deleteRange(one, then)),
      (one, then) => this.scan(one, then),
      (one, then) => this.scan(one, then),
      (one, then) => this.batchScan(one, then),
      (one, then) => this.checksum(one, then)
    ])(key, done)
  }

  private swap(key: string, done: () => void): void {
    if (this.rng.chance(0.5)) this.client.deleteLastSeen(key, () => done())
    else this.client.swapLastSeen(key, () => done())
  }

  /** Returns the key and some other keys of its region, in random order. */
  private some(key: string, region: metapb.Region): Array<string> {
    const others = this.keys.filter((other) => other !== key && this.rng.chance(0.4) && holds(region, other))
    return this.rng.shuffle([key, ...others])
  }
  private recorder(): (key: string, operation: Operation, known: boolean) => void {
    const { history } = this.run.cluster
    const called = history.now()
    return (key, operation, known) => {
      const returned = known ? history.now() : Number.POSITIVE_INFINITY
      history.add(key, { client: this.name, called, returned, operation })
    }
  }

  private batchGet(key: string, done: () => void): void {
    const record = this.recorder()
    let asked: Array<string> = []
    const body = (context: kvrpcpb.Context, region: metapb.Region) => {
      asked = this.some(key, region)
      return { context, keys: asked.map(bytesOf) }
    }
    this.client.request(methods.RawBatchGet, key, body, (end) => {
      if (end.type === "answered") {
        const found = this.valuesOf(end.answer.pairs, asked)
        for (const one of asked) record(one, { type: "get", found: found.get(one) }, true)
        const order = asked.filter((one) => found.has(one))
        this.expect(order.join() === [...found.keys()].join(), `batchGet of ${asked} returned ${[...found.keys()]}`)
      }
      done()
    })
  }

  private batchPut(key: string, done: () => void): void {
    const record = this.recorder()
    let asked: Array<readonly [string, string]> = []
    const body = (context: kvrpcpb.Context, region: metapb.Region) => {
      asked = this.some(key, region).map((one) => [one, `${this.name}-b${++this.written}`] as const)
      const pairs = asked.map(([one, value]) => ({
        error: undefined,
        key: bytesOf(one),
        value: bytesOf(value),
        commitTs: 0n
      }))
      return { context, pairs, forCas: this.swaps }
    }
    this.client.request(methods.RawBatchPut, key, body, (end) => {
      if (end.type !== "given up") {
        for (const [one, value] of asked) record(one, { type: "put", value }, end.type === "answered")
      }
      done()
    })
  }

  private batchDelete(key: string, done: () => void): void {
    const record = this.recorder()
    let asked: Array<string> = []
    const body = (context: kvrpcpb.Context, region: metapb.Region) => {
      asked = this.some(key, region)
      return { context, keys: asked.map(bytesOf), forCas: this.swaps }
    }
    this.client.request(methods.RawBatchDelete, key, body, (end) => {
      if (end.type !== "given up") {
        for (const one of asked) record(one, { type: "delete" }, end.type === "answered")
      }
      done()
    })
  }

  private deleteRange(key: string, done: () => void): void {
    const record = this.recorder()
    let asked: Array<string> = []
    const body = (context: kvrpcpb.Context, region: metapb.Region) => {
      const last = this.rng.pick(this.keys.filter((one) => one >= key && holds(region, one)))
      asked = this.keys.filter((one) => one >= key && one <= last)
      return { context, startKey: bytesOf(key), endKey: successor(last) }
    }
    this.client.request(methods.RawDeleteRange, key, body, (end) => {
      if (end.type !== "given up") {
        for (const one of asked) record(one, { type: "delete" }, end.type === "answered")
      }
      done()
    })
  }

  /** Scans forward or backward, with or without values, and with a random limit. */
  private scan(key: string, done: () => void): void {
    const { rng } = this
    const record = this.recorder()
    const reverse = rng.chance(0.5)
    const keyOnly = rng.chance(0.3)
    const limit = rng.pick([1, 2, 5, 100])
    const body = (context: kvrpcpb.Context, region: metapb.Region) => {
      const end = region.endKey.length === 0 ? keysEnd : region.endKey
      const [startKey, endKey] = reverse ? [end, bytesOf(key)] : [bytesOf(key), end]
      return { context, startKey, endKey, limit, reverse, keyOnly }
    }
    this.client.request(methods.RawScan, key, body, (end) => {
      if (end.type === "answered") {
        const range = this.keys.filter((one) => one >= key && holds(end.region, one))
        if (reverse) range.reverse()
        const found = this.valuesOf(end.answer.kvs, range)
        const order = range.filter((one) => found.has(one))
        this.expect(found.size <= limit, `a scan with limit ${limit} returned ${found.size} pairs`)
        this.expect(
          order.join() === [...found.keys()].join(),
          `a scan returned ${[...found.keys()]}, which is the wrong order`
        )
        // A scan that has reached its limit shows nothing about the keys after its last pair.
        const covered = found.size < limit ? range : range.slice(0, range.indexOf(order[order.length - 1]!) + 1)
        for (const one of covered) {
          if (!keyOnly) record(one, { type: "get", found: found.get(one) }, true)
          else record(one, { type: "exists", found: found.has(one) }, true)
          this.expect(!keyOnly || (found.get(one) ?? "") === "", "a scan with keyOnly returned a value")
        }
      }
      done()
    })
  }

  /** Sends a batch scan with one single-key range for each chosen key. */
  private batchScan(key: string, done: () => void): void {
    const record = this.recorder()
    let asked: Array<string> = []
    const body = (context: kvrpcpb.Context, region: metapb.Region) => {
      asked = this.some(key, region)
      const ranges = asked.map((one) => ({ startKey: bytesOf(one), endKey: successor(one) }))
      return { context, ranges, eachLimit: 2 }
    }
    this.client.request(methods.RawBatchScan, key, body, (end) => {
      if (end.type === "answered") {
        const found = this.valuesOf(end.answer.kvs, asked)
        for (const one of asked) record(one, { type: "get", found: found.get(one) }, true)
      }
      done()
    })
  }

  /** Requests the checksum of one key, and records the result as an `exists` operation. */
  private checksum(key: string, done: () => void): void {
    const record = this.recorder()
    const ranges = [{ startKey: bytesOf(key), endKey: successor(key) }]
    this.client.request(
      methods.RawChecksum,
      key,
      (context) => ({ context, ranges }),
      (end) => {
        if (end.type === "answered") {
          const { totalKvs } = end.answer
          this.expect(Number(totalKvs) <= 1, `the checksum of one key has ${totalKvs} pairs`)
          record(key, { type: "exists", found: Number(totalKvs) === 1 }, true)
        }
        done()
      }
    )
  }

  /** The values by key, in the order of the response. */
  private valuesOf(pairs: ReadonlyArray<kvrpcpb.KvPair>, asked: ReadonlyArray<string>): Map<string, string> {
    const found = new Map<string, string>()
    for (const { key, value, error } of pairs) {
      const name = textOf(key)
      this.expect(error === undefined, `the pair of ${name} has an error`)
      this.expect(asked.includes(name) && !found.has(name), `${name} was not requested, or was returned twice`)
      found.set(name, textOf(value))
    }
    return found
  }
  private expect(holdsTrue: boolean, otherwise: string): void {
    if (!holdsTrue) this.run.world.fail(`${this.name}: ${otherwise}`)
  }
}

const holds = (region: metapb.Region, key: string): boolean =>
  regionContains(region, bytesOf(key)) && compareBytes(bytesOf(key), keysEnd) < 0
