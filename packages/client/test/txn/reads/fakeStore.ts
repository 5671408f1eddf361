/** The parts that reads need, on virtual time, over a store and a scheduler whose answers a test can choose or delay. */
import { kvrpcpb, makeKeyCodec } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { toBytes, toText } from "../../../src/contract/Bytes.ts"
import { KvError } from "../../../src/contract/KvError.ts"
import { Runner } from "../../../src/routing/Runner.ts"
import { TransactionReader } from "../../../src/txn/attempt/TransactionReader.ts"
import { WriteBuffer } from "../../../src/txn/buffer/WriteBuffer.ts"
import { batchGet, get, getAsync, peekKeys, scan } from "../../../src/txn/reads/effectReads.ts"
import { ReadTimestamp } from "../../../src/txn/reads/ReadTimestamp.ts"
import { SnapshotReader } from "../../../src/txn/reads/SnapshotReader.ts"
import { StoreReader } from "../../../src/txn/reads/StoreReader.ts"
import { TxnRequests } from "../../../src/txn/requests/TxnRequests.ts"
import { countWith, readWith } from "../../reads.ts"
import { SteppedTime } from "../SteppedTime.ts"

export const timeoutMs = 1_000
/** The first timestamps that the scheduler and the store hand out. */
export const [schedulerTs, storeTs] = [100n, 500n]
export const down = new KvError({ reason: "unavailable", message: "down" })
const requestsMax = 200

export const rangeOf = (start: string, end: string) => ({ start: toBytes(start), end: toBytes(end) })
export const textOf = (bytes: Uint8Array | undefined) => bytes && toText(bytes)
export const lockOn = (key: string, lockVersion = 3n) =>
  kvrpcpb.KeyError.create({ locked: kvrpcpb.LockInfo.create({ key: toBytes(key), lockVersion }) })
export const refusal = kvrpcpb.KeyError.create({ abort: "not today" })
export const pairOf = (key: string, error?: kvrpcpb.KeyError) =>
  kvrpcpb.KvPair.create({ key: toBytes(key), value: toBytes(key.toUpperCase()), error })
export const manyKeys = (count: number) => Array.from({ length: count }, (_, i) => `k${10_000 + i}`)

/** A view of a transaction's buffer. A key without a value is deleted. */
export const viewOf = (writes: Record<string, string | undefined>, locked = "") => {
  const buffer = new WriteBuffer()
  for (const [key, value] of Object.entries(writes))
    buffer.set(value === undefined ? "delete" : "put", toBytes(key), toBytes(value ?? ""))
  for (const key of locked) buffer.setLocked(toBytes(key), toBytes("locked"))
  return buffer.view()
}

/** The store's answers. The value of each key is the key in upper case. */
const answersOf = (keys: ReadonlyArray<string>) => {
  const storedAt = (key: Uint8Array) => (keys.includes(toText(key)) ? pairOf(toText(key)).value : undefined)
  const inRange = ({ endKey, reverse, startKey }) => {
    const [start, end] = (reverse ? [endKey, startKey] : [startKey, endKey]).map(toText)
    const inside = keys.filter((key) => key >= start && (end === "" || key < end))
    return reverse ? inside.reverse() : inside
  }
  const pairsOf = (request) =>
    inRange(request)
      .slice(0, request.limit)
      .map((key) => (request.keyOnly ? { ...pairOf(key), value: toBytes("") } : pairOf(key)))
  return {
    get: ({ key }) => ({ value: storedAt(key) ?? toBytes(""), notFound: storedAt(key) === undefined }),
    batchGet: (request) => ({ pairs: request.keys.filter(storedAt).map((key) => pairOf(toText(key))) }),
    scan: (request) => {
      if (request.countLimit === 0) return { pairs: pairsOf(request), showsReadable: request.showsReadable }
      const counted = inRange(request).slice(0, request.countLimit)
      const isCut = counted.length === request.countLimit
      return { counted: { count: counted.length, isCut, lastKey: toBytes(counted.at(-1) ?? "") } }
    },
    read: (request) => {
      const values = request.keys.map(storedAt)
      return {
        version: request.version === 0n ? storeTs : request.version,
        values: values.map((value) => value ?? toBytes("")),
        absent: values.flatMap((value, at) => (value === undefined ? [at] : [])),
        pairs: pairsOf(request)
      }
    }
  }
}

const { BatchGetResponse, GetResponse, ReadResponse, ScanResponse } = kvrpcpb
const responses = { get: GetResponse, batchGet: BatchGetResponse, scan: ScanResponse, read: ReadResponse }

export const start = ({
  keys = [..."abc"],
  /** The keys at which regions begin. */
  splits = [] as Array<string>,
  /** The store's `StoreFeature` bits. */
  features = 0,
  isInProcess = false,
  isTikv = false
} = {}) => {
  const time = new SteppedTime()
  const t = {
    /** The requests to the store, each with its `name`, `command` and `timeoutMs`. */
    requests: [],
    /** Replies or failures that replace the store's next answers. */
    replies: [],
    /** The deadlines of the requests for a timestamp; undefined for a request that is not retried. */
    asked: [],
    /** Timestamps or failures that replace the scheduler's next answers. */
    timestamps: [],
    /** While a server is slow, its answers wait in `late` until the test calls them. */
    slow: { store: false, scheduler: false },
    late: { store: [], scheduler: [] },
    cancelled: 0,
    /** The calls of `clearLocks`, and its next results. */
    cleared: [],
    clearings: [],
    /** The open holds, as functions that return what they protect. */
    holds: new Set(),
    closed: undefined as KvError | undefined
  }
  const answerAs = (server, answer) => (t.slow[server] ? t.late[server].push(answer) : answer())

  const answers = answersOf(keys)
  const replyTo = (name, request, details = {}) => {
    if (t.requests.push({ name, ...request, ...details }) > requestsMax) throw new Error("too many requests")
    const reply = t.replies.shift() ?? answers[name](request)
    return reply instanceof KvError ? reply : responses[name].create(reply)
  }
  const context = kvrpcpb.Context.create()
  const regions = ["", ...splits].map((first, i) => ({ ...rangeOf(first, splits[i] ?? ""), context }))
  const cache = {
    locate: (key) => regions.findLast((region) => toText(region.start) <= toText(key)),
    locateBefore: (key) => regions.findLast((region) => key.length === 0 || toText(region.start) < toText(key))
  }
  const offers = (_key, feature) => (features & feature) !== 0
  const dispatcher = {
    offers,
    savesRoundTrip: offers,
    cancel: () => t.cancelled++,
    start: (command, timeoutMs, { onFail, onReply }) => {
      const region = command.before ? cache.locateBefore(command.key) : cache.locate(command.key)
      if (command.transport.kind === "unary") {
        const call = (_method, request) => Effect.sync(() => t.requests.push(request) && t.replies.shift())
        return onReply(Effect.runSync(command.transport.send(call, region, timeoutMs)), region)
      }
      const { case: name, value: request } = command.transport.request(region)
      const value = replyTo(name, request, { command, timeoutMs })
      answerAs("store", () => (value instanceof KvError ? onFail(value) : onReply({ value }, region)))
    }
  }

  const ask = (deadlineMs, onTimestamp, onFail) => {
    if (t.asked.length > requestsMax) throw new Error("too many timestamps")
    const answer = t.timestamps.shift() ?? schedulerTs + BigInt(t.asked.length)
    t.asked.push(deadlineMs)
    answerAs("scheduler", () => (answer instanceof KvError ? onFail(answer) : onTimestamp(answer)))
  }
  const kind = { name: isTikv ? "TiKV" : "ReefKV" }
  const pd = {
    servers: { known: () => kind, learn: () => Effect.succeed(kind) },
    timestampAtOnce: (onTimestamp, onFail) => ask(undefined, onTimestamp, onFail),
    timestamp: (deadlineMs) =>
      Effect.callback((resume) => {
        ask(
          deadlineMs,
          (ts) => resume(Effect.succeed(ts)),
          (error) => resume(Effect.fail(error))
        )
      })
  }

  const routing = {
    slot: {},
    pd,
    cache,
    codec: makeKeyCodec("V1", "txn"),
    settings: { timeoutMs },
    locator: { boundsIn: () => Effect.succeed([]) },
    stores: isInProcess ? { isEmbedded: true, readNow: (request) => replyTo("read", request) } : {},
    runner: new Runner(dispatcher, time.clock, () => t.closed),
    fork: time.fork
  }
  const parts = Object.assign(new TxnRequests(routing, { nextDoubleUnsafe: () => 0.5 }, time.fork), {
    kept: { needsCheck: () => false, check: () => Effect.void },
    holds: {
      hold: (held) => {
        t.holds.add(held)
        return { release: () => t.holds.delete(held) }
      }
    }
  })
  const clearLocks = (locks, ts) =>
    Effect.sync(() => {
      if (t.cleared.push([locks.map(({ key }) => toText(key)).join(), ts]) > requestsMax)
        throw new Error("too many attempts")
      return { ignored: [], committed: [], held: undefined, ...t.clearings.shift() }
    })
  const deadlineMs = () => time.nowMs + timeoutMs
  const ts = new ReadTimestamp(parts, deadlineMs)
  /** With `writes`, the reads are those of a transaction. */
  const reads = ({ recorded, until = deadlineMs, writes, ...options } = {}) => {
    const store = new StoreReader(parts, clearLocks, ts, until, options)
    const txn = { checkOpen: () => {}, recordedReads: () => recorded }
    const reader = writes
      ? new TransactionReader(txn, store, "serializable", writes)
      : new SnapshotReader(store, recorded)
    return {
      store,
      reader,
      read: (request) => readWith(reader, request),
      get: (key) => get(reader, key),
      getAsync: (key) => getAsync(reader, key),
      batchGet: (keys) => batchGet(reader, keys),
      scan: (range) => scan(reader, range),
      count: (range, limit, reverse) => countWith(reader, range, limit, reverse),
      peekKeys: (range, limit) => peekKeys(reader, range, limit)
    }
  }

  return Object.assign(t, {
    time,
    run: time.run,
    routing,
    parts,
    clearLocks,
    deadlineMs,
    ts,
    reads,
    /** The given field of each request so far. */
    sent: (field = "name") => t.requests.map((request) => request[field]),
    held: () => [...t.holds].map((held) => held()),
    /** The entries of a scan, as `key=value`. */
    collect: async (scan) => (await time.run(Stream.runCollect(scan))).map((entry) => entry.map(toText).join("=")),
    /** Lets a watch wait for its timestamp. */
    beginMoment: () => {
      t.slow.scheduler = true
      time.fork(parts.timestamp(deadlineMs(), () => {}))
    }
  })
}
