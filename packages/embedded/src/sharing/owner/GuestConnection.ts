/**
 * The owner's end of the connection to one guest, which is another process that has the directory open. It runs the
 * guest's requests on the store.
 *
 * The replies count against the process's memory budget for replies. If that budget disconnects a guest, the guest
 * reconnects as it does after a change of owner.
 */
import type { Duplex } from "node:stream"
import { type Lane, type Ticket, toText } from "@reefkv/client"
import { everyCommand, type Storage } from "@reefkv/storage"
import {
  cdcpb,
  decode,
  encode,
  isTooOld,
  kvrpcpb,
  processReplies,
  RELEASE,
  type ReplyAccount,
  type ReplyMemory,
  type Reservation,
  STORE_FEATURES,
  tikvpb
} from "@reefkv/wire"
import { Effect, Result } from "effect"
import { isOfEarlierRelease } from "../../directory/guestFiles.ts"
import type { HostedPart } from "../../host/Host.ts"
import { type GuestTicket, noDeadline } from "../../inProcess/InProcessLane.ts"
import { askPd, isPdMethod } from "../protocol/forwardedPd.ts"
import { type Frame, Kind, Link, type LinkListener, protocol } from "../protocol/Link.ts"
import {
  decodeJson,
  encodeJson,
  type Failure,
  type GivenHistory,
  type Hello,
  type Registration,
  type SchedulerRequest,
  type Welcome,
  type WriteHeader,
  type WriteOutcome
} from "../protocol/messages.ts"
import type { GuestList } from "./GuestList.ts"
import { begunWrite, guardedSwap, outcomeOf } from "./recordedWrites.ts"
import type { BegunWrite } from "./WriteLog.ts"

type RunUnary = (
  storage: Storage,
  request: Uint8Array,
  reservation: Reservation,
  done: (response: Uint8Array) => void
) => void

const unaryByPath = new Map(
  everyCommand<readonly [string, RunUnary]>((command) => {
    const { path, request, response } = command.method
    return [
      path,
      (storage, bytes, reservation, done) =>
        storage.run(command, decode(request, bytes), noDeadline, (answer) => done(encode(response, answer)), {
          reservation
        })
    ]
  })
)

const lineFeed = 0x0a

export interface GuestConnectionOptions {
  readonly parts: ReadonlyArray<HostedPart>
  readonly fork: (effect: Effect.Effect<void>) => unknown
  readonly list: GuestList
  /** The memory budget for replies. Defaults to the budget of the process. */
  readonly replies?: ReplyMemory
  readonly onHistory: (isOpening: boolean) => void
  /** Called for each request that only a guest with the option `backup` sends. */
  readonly onBackupWanted: () => void
  readonly onEnded: () => void
}

/** Records the new state of one raw write in the WriteLog. */
type RecordStep = (state: BegunWrite | WriteOutcome) => void

export class GuestConnection {
  historyMs = 0
  givenHistoryMs = 0
  private readonly owner: GuestConnectionOptions
  private id: string | undefined
  /** The header of the raw write in the next frame. */
  private writeHeader: WriteHeader | undefined
  private isReleased = false
  private readonly link: Link
  private readonly account: ReplyAccount
  private readonly feeds = new Map<number, ReturnType<Storage["openFeed"]>>()
  /**
   * The requests in flight, which are withdrawn if the connection ends. The guest's `openCallsMax` bounds their number.
   */
  private readonly tickets = new Map<Ticket, Lane>()
  private unanswered = 0
  private lastId = 0
  private state: "new" | "served" | "leaving" = "new"

  constructor(socket: Duplex, owner: GuestConnectionOptions) {
    this.owner = owner
    const client = (owner.replies ?? processReplies()).client("a guest of the directory", (line) =>
      owner.fork(Effect.logWarning(line))
    )
    this.account = client.account({ progress: () => this.link.progress, cutOff: () => this.destroy() })
    const listener: LinkListener = {
      frame: (frame) => this.onFrame(frame),
      writable: () => {
        for (const feed of this.feeds.values()) feed.writable()
      },
      ended: () => {
        this.release()
        if (this.id !== undefined) owner.list.onDisconnected(this.id)
        owner.onEnded()
      }
    }
    this.link = new Link(socket, listener, this.account)
  }

  get isIdle(): boolean {
    return this.unanswered === 0
  }

  stopAccepting(): void {
    this.state = "leaving"
    this.link.resume()
  }

  leave(isYielding: boolean): void {
    this.link.send(Kind.leaving, 0, this.lastId, new Uint8Array(isYielding ? 1 : 0))
    this.link.end()
  }

  destroy(): void {
    this.release()
    this.link.destroy()
  }

  private release(): void {
    this.isReleased = true
    for (const feed of this.feeds.values()) feed.close()
    for (const [ticket, lane] of this.tickets) lane.withdraw(ticket)
    this.feeds.clear()
    this.tickets.clear()
    this.account.close()
  }

  private onFrame(frame: Frame): void {
    if (this.state === "leaving") return
    try {
      if (this.state === "new") this.greet(frame)
      else this.take(frame)
    } catch (error) {
      // Answer a malformed request with a failure, because nothing that a guest sends may crash the owner.
      this.fail(frame, { reason: "refused", message: `the owner of the directory cannot read the request: ${error}` })
    }
    if (this.account.isOverShare) this.awaitShare()
  }

  /** Takes no further request until the guest has read enough of its replies. */
  private awaitShare(): void {
    this.link.pause()
    this.account.awaitShare((end) => (end === "ready" ? this.link.resume() : this.link.destroy()))
  }

  private greet({ body, kind }: Frame): void {
    const parts = this.owner.parts.map(({ apiVersion, pd, storeId }) => ({
      apiVersion,
      clusterId: pd.clusterId,
      storeId
    }))
    const hello = kind === Kind.hello ? decodeJson<Hello>(body) : undefined
    const isOld = hello !== undefined && (hello.release === undefined || isTooOld(hello.release))
    const welcome: Welcome = {
      // An old guest accepts an owner of any release, but stops at another protocol, and tells its user to align the
      // versions.
      protocol: isOld ? protocol + 1 : protocol,
      pid: process.pid,
      release: RELEASE,
      features: STORE_FEATURES,
      parts
    }
    this.link.send(Kind.hello, 0, 0, encodeJson(welcome))
    this.state = "leaving"
    if (hello?.protocol === protocol && !isOld) this.state = "served"
    else this.link.end()
  }

  private take(frame: Frame): void {
    const { body, id, kind } = frame
    const part = this.owner.parts[frame.part]
    if (part === undefined) throw new Error(`there is no part ${frame.part}`)
    if (kind === Kind.history) this.historyMs = Number(toText(body)) || 0
    else if (kind === Kind.givenHistory) {
      const { isOpening, ms } = decodeJson<GivenHistory>(body)
      this.givenHistoryMs = Number(ms) || 0
      this.owner.onHistory(isOpening)
    } else if (kind === Kind.writeHeader) this.writeHeader = decodeJson<WriteHeader>(body)
    else if (kind === Kind.feed) this.feedOf(part, frame).request(decode(cdcpb.ChangeDataRequest, body))
    else if (kind === Kind.feedCancel) {
      this.feeds.get(id)?.close()
      this.feeds.delete(id)
    } else {
      this.lastId = id
      if (kind === Kind.scheduler) this.askScheduler(part, frame)
      else if (kind === Kind.registration) this.onRegistration(frame)
      else this.askStore(part, frame, this.takeWriteHeader())
    }
  }

  private onRegistration({ body, id }: Frame): void {
    const registration = decodeJson<Registration>(body)
    const outcomes = this.owner.list.onRegistration(registration)
    this.id = registration.id
    this.link.send(Kind.reply, 0, id, encodeJson(outcomes))
  }

  private takeWriteHeader(): RecordStep | undefined {
    const { id, writeHeader } = this
    this.writeHeader = undefined
    if (id === undefined || writeHeader === undefined) return undefined
    const { writes } = this.owner.list
    writes.onWriteHeader(id, writeHeader)
    return (state) => writes.set(id, writeHeader.write, state)
  }

  private askScheduler({ pd }: HostedPart, frame: Frame): void {
    const [method, args] = decodeJson<SchedulerRequest>(frame.body)
    if (!isPdMethod(method)) throw new Error(`there is no method ${method}`)
    // A guest without the option asks only for a catch-up. One with the option asks for the status twice a second.
    // A guest of 0.14 could not open the upgraded files, so the owner does not yield to it.
    if (method === "askBackupWriter" && args[0] !== "catch-up" && !isOfEarlierRelease(this.id ?? ""))
      this.owner.onBackupWanted()
    const reply = (value: unknown) => void this.link.send(Kind.reply, frame.part, frame.id, encodeJson(value))
    const ask = () =>
      this.owner.fork(
        Effect.match(askPd(pd, method, args), { onSuccess: reply, onFailure: (error) => this.fail(frame, error) })
      )
    if (method === "timestamp") pd.timestampAtOnce(reply, ask)
    else ask()
  }

  private askStore(hosted: HostedPart, frame: Frame, record: RecordStep | undefined): void {
    const { guestStores: stores, storage, storeId } = hosted
    const connection = stores.connected(storeId)
    if (connection === undefined) {
      // The store has stopped, and `resolve` returns the reason.
      stores.resolve(storeId, (resolved) => Result.isFailure(resolved) && this.fail(frame, resolved.failure))
      return
    }
    const { body, id, kind, part } = frame
    const reservation = this.account.reserve()
    const reply = (response: Uint8Array): void => {
      reservation.release()
      this.unanswered--
      this.link.send(Kind.reply, part, id, response)
    }
    if (kind === Kind.batched) this.runBatched(connection.lane(), body, reply, record, reservation)
    else if (record !== undefined) this.swap(storage, body.subarray(body.indexOf(lineFeed) + 1), reply, record)
    else {
      const at = body.indexOf(lineFeed)
      const run = kind === Kind.unary ? unaryByPath.get(toText(body.subarray(0, at))) : undefined
      if (run === undefined) throw new Error("there is no such method")
      run(storage, body.subarray(at + 1), reservation, reply)
    }
    this.unanswered++
  }

  /** Runs and records a compare-and-swap, the only raw write that is not part of BatchCommands. */
  private swap(storage: Storage, request: Uint8Array, reply: (response: Uint8Array) => void, record: RecordStep): void {
    let isBegun = false
    const command = guardedSwap(() => {
      // Do not write after the connection has ended: the guest may already have been told that this write was not
      // applied.
      if (this.isReleased) return false
      record(begunWrite(true, request))
      isBegun = true
      return true
    })
    storage.run(command, decode(kvrpcpb.RawCASRequest, request), noDeadline, (response) => {
      if (isBegun) record(outcomeOf(response))
      reply(encode(kvrpcpb.RawCASResponse, response))
    })
  }

  private runBatched(
    lane: Lane,
    body: Uint8Array,
    reply: (response: Uint8Array) => void,
    record: RecordStep | undefined,
    reservation: Reservation
  ): void {
    const { cmd: request } = decode(tikvpb.BatchCommandsRequest_Request, body)
    if (request === undefined) throw new Error("the request is empty")
    const onReply = (cmd: tikvpb.BatchCommandsResponse_Response["cmd"]): void => {
      this.tickets.delete(ticket)
      record?.(outcomeOf(cmd?.value))
      reply(encode(tikvpb.BatchCommandsResponse_Response, { cmd }))
    }
    const ticket: GuestTicket = { id: 0, request, reservation, waiter: { onReply, onLost: () => onReply(undefined) } }
    // A recorded write is not withdrawn when its guest disconnects, because its outcome must be recorded too.
    if (record === undefined) this.tickets.set(ticket, lane)
    else record(begunWrite(false, body))
    lane.send(ticket)
  }

  private feedOf({ storage }: HostedPart, frame: Frame): ReturnType<Storage["openFeed"]> {
    const { id, part } = frame
    const feed =
      this.feeds.get(id) ??
      storage.openFeed({
        write: (event) => this.link.send(Kind.feed, part, id, encode(cdcpb.ChangeDataEvent, event)),
        fail: (message) => this.fail(frame, { reason: "unavailable", message }),
        account: this.account
      })
    this.feeds.set(id, feed)
    return feed
  }

  private fail({ id, part }: Frame, { code, message, reason }: Failure): void {
    this.link.send(Kind.failure, part, id, encodeJson({ reason, code, message }))
  }
}
