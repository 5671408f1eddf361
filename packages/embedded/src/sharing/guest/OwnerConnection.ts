/** The guest's end of the connection to the owner. It matches replies to the requests that wait for them. */
import type { Duplex } from "node:stream"
import { KvError, toBytes } from "@reefkv/client"
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { RELEASE, requestTooLarge } from "@reefkv/wire"
import { bodyBytesMax, type Frame, idMax, Kind, Link, protocol } from "../protocol/Link.ts"
import {
  decodeJson,
  encodeJson,
  type Failure,
  type Hello,
  type Welcome,
  type WriteHeader
} from "../protocol/messages.ts"

/**
 * The callbacks of a request. Exactly one of them is called when the request ends. For a change feed, `onReply` is
 * called for each event.
 */
export interface Waiter {
  readonly onReply: (body: Uint8Array) => void
  readonly onFailure: (failure: Failure) => void
  /**
   * Called if the connection ends first. `mayHaveRun` is false if it is certain that the owner did not start the
   * request.
   */
  readonly onLost: (mayHaveRun: boolean) => void
}

export const ownerLost = "the process that owned the directory has closed it or has ended"

/**
 * The `cause` of the error of a scheduler request that was lost with the owner, and can be retried at the next owner.
 */
export const lostWithOwner = Symbol("lostWithOwner")

/** Converts a failure to a gRPC error that the dispatcher does not retry. */
export const refusalOf = (failure: Failure): GrpcError =>
  new GrpcError({ code: GrpcCode.failedPrecondition, message: failure.message, cause: new KvError(failure) })

export class OwnerConnection {
  /** A counter that increases with each frame from the owner, and whenever the socket drains. */
  progressCount = 0
  isEnded = false
  /** True if the owner has closed the store cleanly, as opposed to being killed. */
  hasLeft = false
  /** True if the owner has left so that a guest with the option `backup` can take the directory. */
  hasYielded = false
  private readonly link: Link
  /** The open requests, in the order of sending. The clients' `openCallsMax` bounds them. */
  private readonly waiting = new Map<number, Waiter>()
  private lastId = 0

  constructor(socket: Duplex, onWelcome: (welcome: Welcome) => void, onEnded: () => void) {
    this.link = new Link(socket, {
      frame: (frame) => (frame.kind === Kind.hello ? onWelcome(decodeJson(frame.body)) : this.onFrame(frame)),
      writable: () => void this.progressCount++,
      ended: () => {
        this.isEnded = true
        // Call `onEnded` first, so that the retries of the lost requests wait for the next owner.
        onEnded()
        this.loseAll(() => true)
      }
    })
    const hello: Hello = { protocol, release: RELEASE }
    this.link.send(Kind.hello, 0, 0, encodeJson(hello))
  }

  get openRequests(): number {
    return this.waiting.size
  }

  /** Sends a request, and returns its id. The waiter may be called before this method returns. */
  ask(kind: number, part: number, body: Uint8Array, waiter: Waiter, writeHeader?: WriteHeader): number {
    if (body.length > bodyBytesMax) {
      waiter.onFailure({ reason: "refused", code: "too-large", message: requestTooLarge(body.length, bodyBytesMax) })
      return 0
    }
    const id = this.open(waiter)
    if (writeHeader !== undefined) this.send(Kind.writeHeader, part, id, encodeJson(writeHeader))
    this.send(kind, part, id, body)
    return id
  }

  /** Registers the waiter, and returns the id for the frames of its request. */
  open(waiter: Waiter): number {
    if (this.isEnded) {
      waiter.onLost(false)
      return 0
    }
    do this.lastId = (this.lastId % idMax) + 1
    while (this.waiting.has(this.lastId))
    this.waiting.set(this.lastId, waiter)
    return this.lastId
  }

  send(kind: number, part: number, id: number, body: Uint8Array): void {
    if (!this.isEnded) this.link.send(kind, part, id, body)
  }

  /** Stops waiting for the request. Returns false if it had already ended. */
  forget(id: number): boolean {
    return this.waiting.delete(id)
  }

  keepHistory(ms: number): void {
    this.send(Kind.history, 0, 0, toBytes(String(ms)))
  }

  close(): void {
    this.link.destroy()
  }

  private onFrame({ body, id, kind }: Frame): void {
    this.progressCount++
    if (kind === Kind.leaving) {
      this.hasLeft = true
      this.hasYielded = body.length > 0
      this.isEnded = true
      this.link.destroy()
      // The frame's id is the last request that the owner began, so later requests have not run. Ids wrap around, so
      // they are compared by their distance.
      this.loseAll((own) => (id - own + idMax) % idMax < idMax / 2)
      return
    }
    const waiter = this.waiting.get(id)
    if (kind !== Kind.feed) this.waiting.delete(id)
    if (kind === Kind.failure) waiter?.onFailure(decodeJson(body))
    else waiter?.onReply(body)
  }

  private loseAll(mayHaveRun: (id: number) => boolean): void {
    const lost = [...this.waiting]
    this.waiting.clear()
    for (const [id, waiter] of lost) waiter.onLost(mayHaveRun(id))
  }
}
