/**
 * Simulates `cdcpb.ChangeData/EventFeed`, the streams of a store's change feed to clients. The client long-polls for
 * events: the store answers when it has events, or after `answerMs`. Requests are numbered, so that the store processes
 * them in order. The stream ends if a message is lost, or if the store has restarted since the stream was opened.
 */

import type { OpenFeed } from "@reefkv/client"
import { GrpcCode, GrpcError, notConnected } from "@reefkv/rpc"
import type { FeedInput, Storage } from "@reefkv/storage"
import { cdcpb, concatBytes, decode, EMPTY, encode } from "@reefkv/wire"
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"
import type { Handler, Reply, Rpc } from "./Rpc.ts"

const answerMs = 400
const usualLostMs = 1_200
/** The store closes a stream whose client has not polled for this long. */
const clientGoneMs = 3_000
/**
 * The number of bytes that may wait for the client before the feed gets backpressure, as with a connection's send
 * buffer.
 */
const roomBytes = 65_536

const unavailable = (message: string): GrpcError => new GrpcError({ code: GrpcCode.unavailable, message })

/**
 * The client side: opens feed streams from `host` to `store`.
 *
 * If `isFull` is true, the store is not told that this client wants only commits. The store then sends what TiCDC gets:
 * prewrites with their values, commits without long values, and periodic resolved timestamps. The stream ends if a call
 * gets no answer within `lostMs`.
 */
export const feedOver =
  (host: Host, store: Host, rpc: Rpc, isFull: boolean, lostMs = usualLostMs): OpenFeed =>
  (listener) => {
    const id = rpc.nextStreamId()
    let isOpen = true
    let sent = 0
    /** Requests that wait until the store has opened the stream. */
    let early: Array<cdcpb.ChangeDataRequest> | undefined = []
    const end = (error: GrpcError | undefined): void => {
      if (!isOpen) return
      isOpen = false
      listener.ended(error)
    }
    const call = (method: string, number: number, body: Uint8Array, onAnswer: (bytes: Uint8Array) => void): void => {
      rpc.call(host, store, method, concatBytes(head(id, number), body), lostMs, (answer) => {
        if (!isOpen) return
        if (answer._tag === "Answered" && answer.bytes.length > 0) onAnswer(answer.bytes.subarray(1))
        else end(unavailable(answer._tag === "Refused" ? notConnected : "the connection broke"))
      })
    }
    const ask = (): void =>
      call("feedEvents", 0, EMPTY, (bytes) => {
        if (bytes.length > 0) listener.message(decode(cdcpb.ChangeDataEvent, bytes))
        if (isOpen) ask()
      })
    const send = (request: cdcpb.ChangeDataRequest): void =>
      call("feedRequest", sent++, encode(cdcpb.ChangeDataRequest, request), () => {})
    call("feedOpen", 0, EMPTY, () => {
      const first = early ?? []
      early = undefined
      for (const request of first) send(request)
      ask()
    })
    return {
      write: (request) => {
        if (isFull && request.request?.case === "notifyTxnStatus") return true
        if (early !== undefined) early.push(request)
        else if (isOpen) send(request)
        return true
      },
      cancel: () => end(undefined)
    }
  }

/** The first byte of every answer on an open stream. An empty answer means that the stream has ended. */
const isOpenMark = Uint8Array.of(1)

class ServedFeed {
  private readonly feed: FeedInput
  private readonly events: Array<cdcpb.ChangeDataEvent> = []
  private bytes = 0
  private waiting: Reply | undefined
  private readonly early = new Map<number, cdcpb.ChangeDataRequest>()
  private expected = 0
  private asked = 0
  private readonly world: World
  private readonly host: Host
  private readonly onClose: () => void

  constructor(world: World, host: Host, storage: Storage, onClose: () => void) {
    this.world = world
    this.host = host
    this.onClose = onClose
    this.closeWithoutClient()
    this.feed = storage.openFeed({
      write: (event) => {
        this.events.push(event)
        this.bytes += encode(cdcpb.ChangeDataEvent, event).length
        this.answer()
        return this.bytes < roomBytes
      },
      fail: () => this.close()
    })
  }

  request(number: number, request: cdcpb.ChangeDataRequest): void {
    this.early.set(number, request)
    for (let next = this.early.get(this.expected); next !== undefined; next = this.early.get(this.expected)) {
      this.early.delete(this.expected++)
      this.feed.request(next)
    }
  }

  ask(reply: Reply): void {
    const number = ++this.asked
    this.waiting = reply
    if (this.events.length > 0) this.answer()
    else
      this.world.after(answerMs, this.host, () => {
        if (this.asked === number) this.reply(EMPTY)
      })
    this.closeWithoutClient()
  }

  private closeWithoutClient(): void {
    const { asked } = this
    this.world.after(clientGoneMs, this.host, () => {
      if (this.asked === asked) this.close()
    })
  }

  private answer(): void {
    if (this.waiting === undefined) return
    const event = cdcpb.ChangeDataEvent.create({ events: this.events.splice(0).flatMap(({ events }) => events) })
    const wasFull = this.bytes >= roomBytes
    this.bytes = 0
    this.reply(encode(cdcpb.ChangeDataEvent, event))
    if (wasFull) this.feed.writable()
  }
  private reply(bytes: Uint8Array): void {
    const { waiting } = this
    this.waiting = undefined
    waiting?.(concatBytes(isOpenMark, bytes))
  }
  private close(): void {
    this.onClose()
    this.feed.close()
    this.waiting?.(EMPTY)
    this.waiting = undefined
  }
}

/** The server side: a store's RPC handlers for feed streams. */
export const feedHandlers = (world: World, host: Host, storage: Storage): Readonly<Record<string, Handler>> => {
  const feeds = new Map<number, ServedFeed>()
  return {
    feedOpen: (_from, bytes, reply) => {
      const [id] = headOf(bytes)
      feeds.set(id, new ServedFeed(world, host, storage, () => feeds.delete(id)))
      reply(isOpenMark)
    },
    feedRequest: (_from, bytes, reply) => {
      const [id, number] = headOf(bytes)
      const feed = feeds.get(id)
      feed?.request(number, decode(cdcpb.ChangeDataRequest, bytes.subarray(headBytes)))
      reply(feed === undefined ? EMPTY : isOpenMark)
    },
    feedEvents: (_from, bytes, reply) => {
      const feed = feeds.get(headOf(bytes)[0])
      if (feed === undefined) reply(EMPTY)
      else feed.ask(reply)
    }
  }
}

const headBytes = 8
const head = (id: number, number: number): Uint8Array => {
  const bytes = new Uint8Array(headBytes)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, id)
  view.setUint32(4, number)
  return bytes
}
const headOf = (bytes: Uint8Array): readonly [number, number] => {
  const view = new DataView(bytes.buffer, bytes.byteOffset)
  return [view.getUint32(0), view.getUint32(4)]
}
