/**
 * Implements core's Transport over the simulated network. All Raft messages that one iteration of a store's loop sends
 * to another store form one frame. A snapshot is sent chunk by chunk, and each chunk waits for the acknowledgement of
 * the previous chunk. On a link with limited bandwidth a chunk is sent in parts, like the real transport's pacing, so
 * that other frames need not wait for the whole chunk.
 */
import { type RouterService, TransportError, type TransportService } from "@reefkv/core"
import { concatBytes, decode, encode, raft_serverpb, type StoreId, tikvpb } from "@reefkv/wire"
import { Cause, Effect, Exit, Queue, Stream } from "effect"
import type { Host } from "../world/Host.ts"
import { markAlso, markOfText } from "../world/Trace.ts"
import type { Frame, Network } from "./Network.ts"
import type { CallEnd, Handler, Rpc } from "./Rpc.ts"

/**
 * What happens to a snapshot that is ready to be sent. After `hold`, the gate is polled until it returns `pass` or
 * `break`.
 */
export type SnapshotGate = "pass" | "break" | "hold"

/** Hooks through which a workload intercepts Raft messages and snapshots. */
export interface Wires {
  /** Filters the messages of a frame that is about to be sent, and returns the messages that may pass. */
  passing(
    from: Host,
    to: Host,
    messages: ReadonlyArray<raft_serverpb.RaftMessage>
  ): ReadonlyArray<raft_serverpb.RaftMessage>
  /** Decides what happens to a snapshot. Called before its first chunk is sent. */
  gateOf(from: Host, to: Host, head: raft_serverpb.RaftMessage): SnapshotGate
}

export interface StoreNetwork {
  readonly network: Network
  readonly rpc: Rpc
  /** The host of a store; undefined while the store's address is unknown. */
  readonly hostOf: (storeId: StoreId) => Host | undefined
  /** The router of the store on a host; undefined while the store does not run. */
  readonly routerOf: (host: Host) => RouterService | undefined
  readonly wires: Wires
  /** Called with all Raft messages that a store or a scheduler sends, before any fault can drop them. */
  readonly onSend: (from: Host, messages: ReadonlyArray<raft_serverpb.RaftMessage>) => void
  /** A new id for each snapshot stream of a run. */
  readonly nextStreamId: () => number
}

const chunkTimeoutMs = 500
const lastTimeoutMs = 2_000
/** Interval at which the workload is asked again about a snapshot on `hold`. */
const gateEveryMs = 5
/**
 * The transmission time of one part of a chunk. As in the real transport, it is a tenth of the usual election timeout.
 */
const partMs = 10
const partBytesMin = 64
/**
 * The call timeout on a link with limited bandwidth. It is so long that only the store's own timeout ends a snapshot.
 */
const narrowTimeoutMs = 3_600_000

export const makeTransport = (host: Host, net: StoreNetwork): TransportService => ({
  send: (toStoreId, messages) => {
    const to = net.hostOf(toStoreId)
    const router = net.routerOf(host)
    if (to === undefined) {
      router?.onUnreachable(toStoreId)
      return
    }
    net.onSend(host, messages)
    const passing = net.wires.passing(host, to, messages)
    if (passing.length === 0) return
    net.network.send(new RaftFrame(net, host, to, toStoreId, passing))
  },
  sendSnapshot: (toStoreId, head, chunks, onSent) => sendSnapshot(host, net, toStoreId, head, chunks, onSent)
})

const raftMark = markOfText("raft")

/**
 * A frame of Raft messages. It is a class because these are the most frequent frames, and an object literal with a
 * getter is slow to create.
 */
export class RaftFrame implements Frame {
  readonly from: Host
  readonly to: Host
  readonly mark: number
  readonly kind = "datagram"
  readonly messages: ReadonlyArray<raft_serverpb.RaftMessage>
  private readonly net: StoreNetwork
  private readonly toStoreId: StoreId
  private readonly bytes: Uint8Array

  constructor(
    net: StoreNetwork,
    from: Host,
    to: Host,
    toStoreId: StoreId,
    msgs: ReadonlyArray<raft_serverpb.RaftMessage>
  ) {
    this.net = net
    this.from = from
    this.to = to
    this.toStoreId = toStoreId
    this.messages = msgs
    const bytes = encode(tikvpb.BatchRaftMessage, { msgs: [...msgs], wideMsgs: [], lastObservedTime: 0n })
    let mark = markAlso(raftMark, bytes.length)
    for (let i = 0; i < bytes.length; i++) mark = Math.imul(mark ^ bytes[i]!, 2654435761)
    this.bytes = bytes
    this.mark = mark
  }

  /** A frame on the same link with other messages. */
  with(messages: ReadonlyArray<raft_serverpb.RaftMessage>): RaftFrame {
    return new RaftFrame(this.net, this.from, this.to, this.toStoreId, messages)
  }
  get size(): number {
    return this.bytes.length
  }
  get label(): string {
    return labelOf(decode(tikvpb.BatchRaftMessage, this.bytes).msgs)
  }
  readonly deliver = (): void =>
    this.net.routerOf(this.to)?.onRaftMessages(decode(tikvpb.BatchRaftMessage, this.bytes).msgs)
  readonly onRefused = (): void => this.net.routerOf(this.from)?.onUnreachable(this.toStoreId, true)
}

const labelOf = (messages: ReadonlyArray<raft_serverpb.RaftMessage>): string => {
  let label = "raft"
  for (const { regionId, message, isTombstone } of messages) {
    label += ` ${regionId}:`
    if (message === undefined) label += isTombstone ? "tombstone" : "extra"
    else label += `${message.msgType}t${message.term}i${message.index}${message.reject ? "!" : ""}`
  }
  return label
}

const failed = (reason: TransportError["reason"], message: string): Effect.Effect<never, TransportError> =>
  Effect.fail(new TransportError({ reason, message }))

const sendSnapshot = (
  host: Host,
  net: StoreNetwork,
  toStoreId: StoreId,
  head: raft_serverpb.RaftMessage,
  chunks: Stream.Stream<Uint8Array, unknown>,
  onSent: (bytes: number) => void = () => {}
): Effect.Effect<void, TransportError> =>
  Effect.suspend(() => {
    const to = net.hostOf(toStoreId)
    if (to === undefined) return failed("unreachable", `no address of store ${toStoreId}`)
    const stream = net.nextStreamId()
    const ask = (method: string, body: Uint8Array, timeoutMs: number): Effect.Effect<void, TransportError> =>
      Effect.suspend(() => {
        const waitMs = net.network.bandwidthOf(host, to) === undefined ? timeoutMs : narrowTimeoutMs
        return Effect.flatMap(net.rpc.ask(host, to, method, withStream(stream, body), waitMs), verdictOf)
      })
    const sendChunk = (rest: Uint8Array): Effect.Effect<void, TransportError> => {
      const bytesPerSecond = net.network.bandwidthOf(host, to) ?? Number.POSITIVE_INFINITY
      const bytes = Math.min(rest.length, Math.max(partBytesMin, Math.floor((bytesPerSecond * partMs) / 1_000)))
      const isLast = bytes === rest.length
      return Effect.flatMap(
        ask(isLast ? "snapshot.chunk" : "snapshot.part", rest.subarray(0, bytes), chunkTimeoutMs),
        () => {
          onSent(bytes)
          return isLast ? Effect.void : sendChunk(rest.subarray(bytes))
        }
      )
    }
    const gate = (): Effect.Effect<void, TransportError> => {
      switch (net.wires.gateOf(host, to, head)) {
        case "pass":
          return Effect.void
        case "break":
          return failed("closed", "the workload broke the stream")
        case "hold":
          return Effect.andThen(Effect.sleep(gateEveryMs), Effect.suspend(gate))
      }
    }
    return gate().pipe(
      Effect.andThen(ask("snapshot.open", encode(raft_serverpb.RaftMessage, head), chunkTimeoutMs)),
      Effect.andThen(
        Stream.runForEach(chunks, sendChunk).pipe(
          Effect.mapError((error) =>
            error instanceof TransportError
              ? error
              : new TransportError({ reason: "closed", message: `the snapshot cannot be read: ${String(error)}` })
          )
        )
      ),
      Effect.andThen(ask("snapshot.end", new Uint8Array(0), lastTimeoutMs))
    )
  })

const verdictOf = (end: CallEnd): Effect.Effect<void, TransportError> => {
  if (end._tag === "Refused") return failed("unreachable", "the store does not run")
  if (end._tag === "Lost") return failed("timeout", "no answer")
  return end.bytes.length === 0 ? Effect.void : failed("rejected", new TextDecoder().decode(end.bytes))
}

const withStream = (stream: number, body: Uint8Array): Uint8Array => {
  const bytes = new Uint8Array(4 + body.length)
  new DataView(bytes.buffer).setUint32(0, stream)
  bytes.set(body, 4)
  return bytes
}
const streamOf = (bytes: Uint8Array): number => new DataView(bytes.buffer, bytes.byteOffset).getUint32(0)

interface Receiving {
  readonly queue: Queue.Queue<Uint8Array, Cause.Done>
  /** The parts of the next chunk. */
  readonly parts: Array<Uint8Array>
  onBytes: (() => void) | undefined
  /** The store's answer to the whole snapshot; empty for a success. */
  verdict: Uint8Array | undefined
  onVerdict: ((verdict: Uint8Array) => void) | undefined
}

/** The maximum number of snapshot streams that a receiver keeps in memory. The oldest stream is dropped first. */
const receivingMax = 64

/** Returns a store's RPC handlers for the calls of `sendSnapshot`. They are valid until the store's process ends. */
export const snapshotHandlers = (host: Host, router: RouterService): Readonly<Record<string, Handler>> => {
  const receiving = new Map<number, Receiving>()
  const text = new TextEncoder()
  const receivePart =
    (isLast: boolean): Handler =>
    (_from, bytes, reply) => {
      const one = receiving.get(streamOf(bytes))
      if (one === undefined) reply(text.encode("no such stream"))
      else if (one.verdict !== undefined) reply(one.verdict.length > 0 ? one.verdict : text.encode("already ended"))
      else {
        one.onBytes?.()
        one.parts.push(bytes.slice(4))
        if (isLast) Queue.offerUnsafe(one.queue, concatBytes(...one.parts.splice(0)))
        reply(new Uint8Array(0))
      }
    }
  return {
    "snapshot.open": (_from, bytes, reply) => {
      const head = decode(raft_serverpb.RaftMessage, bytes.slice(4))
      const stream = streamOf(bytes)
      host.fork(
        Effect.gen(function* () {
          const queue = yield* Queue.unbounded<Uint8Array, Cause.Done>()
          const one: Receiving = { queue, parts: [], onBytes: undefined, verdict: undefined, onVerdict: undefined }
          receiving.set(stream, one)
          for (const old of receiving.keys()) if (receiving.size > receivingMax) receiving.delete(old)
          reply(new Uint8Array(0))
          const watchBytes = (onBytes: () => void): void => {
            one.onBytes = onBytes
          }
          const exit = yield* Effect.exit(router.onSnapshot(head, Stream.fromQueue(queue), watchBytes))
          const verdict = Exit.isSuccess(exit) ? new Uint8Array(0) : text.encode(`refused: ${reasonOf(exit.cause)}`)
          one.verdict = verdict
          one.onVerdict?.(verdict)
        })
      )
    },
    "snapshot.part": receivePart(false),
    "snapshot.chunk": receivePart(true),
    "snapshot.end": (_from, bytes, reply) => {
      const stream = streamOf(bytes)
      const one = receiving.get(stream)
      if (one === undefined) {
        reply(text.encode("no such stream"))
        return
      }
      const end = (verdict: Uint8Array): void => {
        receiving.delete(stream)
        reply(verdict)
      }
      if (one.verdict !== undefined) end(one.verdict)
      else {
        one.onVerdict = end
        Queue.endUnsafe(one.queue)
      }
    }
  }
}

const reasonOf = (cause: Cause.Cause<{ readonly reason: string }>): string => {
  const error = Cause.squash(cause)
  return typeof error === "object" && error !== null && "reason" in error ? String(error.reason) : String(error)
}
