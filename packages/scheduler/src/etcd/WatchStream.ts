/**
 * The watches of one client's stream. A watch has no queue: it holds the next revision that the client has not seen,
 * and reads the changes from KeyVersions. A slow client therefore costs no memory. If a watch's next revision is
 * compacted meanwhile, the watch is canceled with `compactRevision`, and the client decides how to continue.
 *
 * All changes of a revision are sent in one response, because clients resume after the last revision that they
 * received. Source: etcd `server/etcdserver/api/v3rpc/watch.go`.
 */
import { etcdserverpb, mvccpb } from "@reefkv/wire"
import { isTombstone } from "../records/changesRecord.ts"
import { includes, type KeyRange, nameOf, rangeOf } from "./KeyRange.ts"
import type { KeyVersions } from "./KeyVersions.ts"

const watchesPerStreamMax = 10_000
/** A response ends with the revision that reaches one of these limits. */
export const watchResponseEvents = 1_000
const watchResponseBytes = 1024 * 1024
/** A watch with `progressNotify` gets a progress notification after this long without a response. As in etcd. */
export const watchProgressMs = 600_000

/** The watch id in responses that do not belong to a particular watch. */
const noWatch = -1

interface Watch {
  readonly id: number
  readonly range: KeyRange
  readonly request: etcdserverpb.WatchCreateRequest
  nextRevision: number
  respondedMs: number
}

/**
 * Sends a response. Returns false to signal backpressure: the response was sent, but no further events should be sent
 * until `onWritable` is called.
 */
export type SendWatchResponse = (response: etcdserverpb.WatchResponse) => boolean

export class WatchStream {
  private readonly watches = new Map<number, Watch>()
  private nextId = 0
  private hasSpace = true
  /** True while a progress request is unanswered. It is answered once all watches have reached the newest revision. */
  private progressRequested = false
  private readonly keys: KeyVersions
  private readonly nowMs: () => number
  private readonly sendResponse: SendWatchResponse
  private readonly startTimer: () => void

  constructor(keys: KeyVersions, nowMs: () => number, sendResponse: SendWatchResponse, startTimer: () => void) {
    this.keys = keys
    this.nowMs = nowMs
    this.sendResponse = sendResponse
    this.startTimer = startTimer
  }

  /** True if `onTimer` has work. */
  get needsTimer(): boolean {
    return [...this.watches.values()].some(({ request }) => request.progressNotify)
  }

  create(request: etcdserverpb.WatchCreateRequest): void {
    const key = request.key.length === 0 ? Uint8Array.of(0) : request.key
    const range = rangeOf(key, request.rangeEnd)
    const refusal = this.whyNotCreated(range, request.watchId)
    if (refusal !== undefined) {
      this.send(noWatch, { created: true, canceled: true, cancelReason: refusal })
      return
    }
    while (this.watches.has(this.nextId)) this.nextId += 1
    const id = request.watchId === 0 ? this.nextId++ : request.watchId
    const nextRevision = request.startRevision > 0 ? request.startRevision : this.keys.revision + 1
    this.watches.set(id, { id, range, request, nextRevision, respondedMs: this.nowMs() })
    this.send(id, { created: true })
    if (request.progressNotify) this.startTimer()
    this.pump()
  }
  private whyNotCreated(range: KeyRange, id: number): string | undefined {
    if (range.end !== undefined && range.start >= range.end) return "mvcc: watcher range is empty"
    if (id !== 0 && this.watches.has(id)) return "mvcc: duplicate watch ID provided on the WatchStream"
    return this.watches.size >= watchesPerStreamMax
      ? `a stream may have ${watchesPerStreamMax} watches: open another one`
      : undefined
  }

  /**
   * Cancels a watch. An unknown id is ignored, as in etcd, because the server may have just canceled that watch itself.
   */
  cancel(id: number): void {
    if (this.watches.delete(id)) this.send(id, { canceled: true })
  }

  requestProgress(): void {
    this.progressRequested = this.watches.size > 0
    this.pump()
  }

  onWritable(): void {
    this.hasSpace = true
    this.pump()
  }

  onTimer(): void {
    for (const watch of this.watches.values()) {
      const isDue = watch.request.progressNotify && this.nowMs() - watch.respondedMs >= watchProgressMs
      if (isDue && this.hasSpace && watch.nextRevision > this.keys.revision) this.respond(watch, {})
    }
  }

  /**
   * Sends the changes that the client has not seen, until the stream signals backpressure. Call it after each
   * transaction.
   */
  pump(): void {
    for (const watch of this.watches.values()) {
      while (this.hasSpace && watch.nextRevision <= this.keys.revision) this.sendNext(watch)
    }
    if (!this.progressRequested || !this.hasSpace) return
    this.progressRequested = false
    this.send(noWatch, {})
  }
  private sendNext(watch: Watch): void {
    const { compactedRevision, revision } = this.keys
    if (watch.nextRevision < compactedRevision) {
      this.watches.delete(watch.id)
      // Skip to the end, so that the loop in `pump` stops for this watch.
      watch.nextRevision = revision + 1
      this.send(watch.id, { canceled: true, compactRevision: compactedRevision })
      return
    }
    const events: Array<mvccpb.Event> = []
    let bytes = 0
    while (watch.nextRevision <= revision && events.length < watchResponseEvents && bytes < watchResponseBytes) {
      for (const change of this.keys.changesAt(watch.nextRevision)) {
        if (!isWatched(watch, change)) continue
        const event = this.eventOf(watch, change)
        events.push(event)
        bytes += change.key.length + change.value.length + (event.prevKv?.value.length ?? 0)
      }
      watch.nextRevision += 1
    }
    if (events.length > 0) this.respond(watch, { events }, watch.nextRevision - 1)
  }

  private eventOf(watch: Watch, kv: mvccpb.KeyValue): mvccpb.Event {
    const { DELETE, PUT } = mvccpb.Event_EventType
    const prevKv = watch.request.prevKv ? this.keys.at(nameOf(kv.key), kv.modRevision - 1) : undefined
    return { type: isTombstone(kv) ? DELETE : PUT, kv, prevKv }
  }

  private respond(watch: Watch, response: Partial<etcdserverpb.WatchResponse>, revision = this.keys.revision): void {
    watch.respondedMs = this.nowMs()
    this.send(watch.id, response, revision)
  }
  private send(watchId: number, response: Partial<etcdserverpb.WatchResponse>, revision = this.keys.revision): void {
    const header = etcdserverpb.ResponseHeader.create({ revision })
    const hasSpace = this.sendResponse(etcdserverpb.WatchResponse.create({ ...response, header, watchId }))
    this.hasSpace &&= hasSpace
  }
}

const isWatched = ({ range, request }: Watch, change: mvccpb.KeyValue): boolean => {
  const { NODELETE, NOPUT } = etcdserverpb.WatchCreateRequest_FilterType
  return includes(range, nameOf(change.key)) && !request.filters.includes(isTombstone(change) ? NODELETE : NOPUT)
}
