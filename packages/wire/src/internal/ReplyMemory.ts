/**
 * The memory budget for the replies of one process. It counts bytes from before a reply is built until a socket has taken them.
 *
 *   ReplyMemory ─▶ ReplyClient (a connection) ─▶ ReplyAccount (a call or a stream) ─▶ Reservation (a reply that is being built)
 *
 * - The size of a reply is unknown at first, so its reservation grows while it is built. If it cannot grow, the builder discards
 *   its work, waits, and starts again. A waiting request holds no memory and no snapshot, so reservations cannot deadlock.
 * - A client gets memory only while as much stays free as it then holds. So slow clients always leave room for smaller replies.
 * - One reply at a time may use the overflow, which is outside the budget. It serves replies that are too large for the budget.
 *   Waiting clients get it in round-robin order, so smaller replies that pass a waiting one cannot starve it.
 * - A small reply needs no reservation, unless its own client is over its share. It is counted only if it has to be queued.
 * - While memory is short, an account whose client has taken no byte for `STALLED_MS` is cut off. The requests that wait
 *   at that moment may come from the same frozen program. So they must leave twice as much free, and the newest goes first.
 *   Clients that have been cut off go last, so each of them delays another client only once.
 */

/** A reply up to this size does not wait for other clients. Reservations grow in steps of this size. */
export const SMALL_REPLY_BYTES = 64 * 1024
/** The share of the budget that a single reply may take. A larger one needs the overflow. */
const largestShare = 1 / 2
/** The most requests that wait for memory, of one client and of all clients. Further ones are refused. */
export const CLIENT_WAITERS_MAX = 4_096
const WAITERS_MAX = 65_536
/** A reply above this size leaves enough garbage to matter. See `onGarbage`. */
const GARBAGE_REPLY_BYTES = 4 * 1024 * 1024
const REST_MS = 1
export const STALLED_MS = 3_000
/** Stalls are counted in checks and not by a clock, so a pause of this process does not count against its clients. */
const CHECK_MS = 250

/** After this many checks without progress the kernel's queue is read, to compare it before the account is cut off. */
const KERNEL_CHECK = 2

export const waitersText = "too many requests wait for memory for their replies"
export const noMemoryText = "the server has no memory for the reply, because other clients have yet to read theirs"
export const stalledText = `the client has read nothing for ${STALLED_MS / 1_000} s while the server's memory for replies was exhausted`

/** The transport behind an account. */
export interface ReplyReader {
  /** A number that changes whenever the client takes bytes. Undefined while nothing waits for the client. */
  progress(): number | undefined
  /** Shows progress that is too slow for `progress`, but is expensive to read. */
  kernelQueue?(): number | undefined
  /** Discards the unsent replies, and ends the call with `stalledText`. The account is already closed. */
  cutOff(): void
}

/** `late`: the deadline has passed. `full`: too many requests wait. `closed`: the call has ended. */
export type WaitEnd = "ready" | "late" | "full" | "closed"

interface Waiter {
  readonly account: ReplyAccount
  /** Undefined for a request that only waits until its client is within its share. */
  readonly reservation: Reservation | undefined
  readonly isLate: () => boolean
  readonly resume: (end: WaitEnd) => void
}

export interface ReplyMemoryStats {
  readonly limitBytes: number
  /** Includes `overflowBytes`. */
  readonly usedBytes: number
  readonly overflowBytes: number
  readonly waiting: number
  /** The calls that were cut off since the start. */
  readonly cutOff: number
}

/** Runs a task in a later event-loop tick. */
export type Later = (ms: number, task: () => void) => void

export class ReplyMemory {
  limitBytes: number
  /**
   * Called before a reply is built, whenever large replies have gone through half of the budget. Their memory is only free
   * after a garbage collection, which a runtime may put off until the heap has doubled.
   */
  onGarbage: (() => void) | undefined
  private garbageBytes = 0
  private readonly later: Later
  private usedBytes = 0
  /** `builder` is set until the reply is built. After that the bytes are among the unsent ones of the account. */
  private overflow: { readonly account: ReplyAccount; builder: Reservation | undefined; bytes: number } | undefined
  /** The clients with waiters, in round-robin order. */
  private readonly roundRobin = new Set<ReplyClient>()
  private waiting = 0
  private arrivals = 0
  private readonly watched = new Set<ReplyAccount>()
  private cutOff = 0
  private isServeDue = false
  private isCheckDue = false
  /**
   * A large attempt was discarded in this event-loop tick. The next one waits for another tick, so that the store runs
   * and the garbage is freed.
   */
  private isResting = false

  constructor(limitBytes: number, later: Later) {
    this.limitBytes = limitBytes
    this.later = later
  }

  stats(): ReplyMemoryStats {
    const { cutOff, limitBytes, usedBytes, waiting } = this
    return { limitBytes, usedBytes, overflowBytes: this.overflowBytes, waiting, cutOff }
  }

  /** `onCutOff` gets a line for the log. */
  client(name: string, onCutOff: (line: string) => void): ReplyClient {
    return new ReplyClient(this, name, onCutOff)
  }

  // ---- for the other classes of this file

  count(account: ReplyAccount, bytes: number): void {
    account.bytes += bytes
    account.client.bytes += bytes
    this.usedBytes += bytes
    if (bytes < 0) this.serveSoon()
    else if (!account.isWatched) {
      account.isWatched = true
      this.watched.add(account)
      this.checkSoon()
    }
  }

  isOverShare(client: ReplyClient, exceptBytes = 0): boolean {
    if (client.bytes <= SMALL_REPLY_BYTES) return false
    const bytes = this.inBudget(client) - exceptBytes
    return bytes > SMALL_REPLY_BYTES && (client.reserving > 0 || bytes > this.freeBytes)
  }

  /** Raises a reservation to `bytes`, if there is room. */
  grow(reservation: Reservation, bytes: number): boolean {
    if (bytes <= reservation.bytes) return true
    if (this.isResting && this.overflow?.builder !== reservation) return false
    this.endOverflow()
    if (this.overflow?.builder !== reservation && !this.fits(reservation, bytes)) {
      // While `serve` is due, the overflow belongs to those that wait.
      if (bytes <= this.largestBytes || this.isServeDue || !this.beginOverflow(reservation)) return false
    }
    this.resize(reservation, bytes)
    return true
  }

  release(reservation: Reservation): void {
    if (this.overflow?.builder === reservation) this.overflow.builder = undefined
    if (reservation.bytes > GARBAGE_REPLY_BYTES) this.garbageBytes += reservation.bytes
    this.resize(reservation, 0)
  }

  /** Call it before the release, if the reply is going to be built again. */
  onDiscard({ bytes }: Reservation): void {
    if (bytes <= GARBAGE_REPLY_BYTES || bytes <= this.limitBytes / 4 || this.isResting) return
    this.isResting = true
    this.later(REST_MS, () => {
      this.isResting = false
      this.serveSoon()
    })
  }

  enqueue(waiter: Waiter): void {
    const { account, reservation, resume } = waiter
    const { client } = account
    if (account.isClosed) resume("closed")
    else if (client.waiters.size >= CLIENT_WAITERS_MAX || this.waiting >= WAITERS_MAX) resume("full")
    else {
      client.waiters.add(waiter)
      client.lastArrival = this.arrivals++
      if (reservation !== undefined) client.reserving++
      account.waiting++
      this.waiting++
      this.roundRobin.add(client)
      this.serveSoon()
      this.checkSoon()
    }
  }

  close(account: ReplyAccount): void {
    if (account.isWatched) this.watched.delete(account)
    if (this.overflow?.account === account) this.overflow = undefined
    if (account.bytes > 0) this.count(account, -account.bytes)
    if (account.waiting === 0) return
    for (const waiter of account.client.waiters) if (waiter.account === account) this.end(waiter, "closed")
  }

  // ---- room

  get largestBytes(): number {
    return this.limitBytes * largestShare
  }
  private get overflowBytes(): number {
    return this.overflow === undefined ? 0 : Math.min(this.overflow.bytes, this.overflow.account.bytes)
  }
  private get freeBytes(): number {
    return this.limitBytes - this.usedBytes + this.overflowBytes
  }
  private inBudget(client: ReplyClient): number {
    return client.bytes - (this.overflow?.account.client === client ? this.overflowBytes : 0)
  }

  private fits({ account: { client }, bytes: before, isForwarded, isSuspect }: Reservation, bytes: number): boolean {
    const more = bytes - before
    const left = this.freeBytes - more
    if (left < 0 || bytes > this.largestBytes) return false
    // It cannot use the overflow, so it must not depend on an empty budget.
    if (isForwarded && client.bytes - before <= SMALL_REPLY_BYTES) return left >= Math.min(bytes, this.limitBytes / 4)
    return (isSuspect ? 2 : 1) * (this.inBudget(client) + more) <= left
  }

  private resize(reservation: Reservation, bytes: number): void {
    if (reservation.bytes === 0 && this.garbageBytes >= this.limitBytes / 2) {
      this.garbageBytes = 0
      this.onGarbage?.()
    }
    if (this.overflow?.builder === reservation) this.overflow.bytes = bytes
    this.count(reservation.account, bytes - reservation.bytes)
    reservation.bytes = bytes
  }

  private beginOverflow(builder: Reservation): boolean {
    if (this.overflow !== undefined || builder.isForwarded) return false
    this.overflow = { account: builder.account, builder, bytes: builder.bytes }
    return true
  }

  /** Frees the overflow once its reply is sent, or fits into the budget and leaves twice as much free. */
  private endOverflow(): void {
    if (this.overflow === undefined || this.overflow.builder !== undefined) return
    const bytes = this.overflowBytes
    if (bytes > Math.max(SMALL_REPLY_BYTES, this.freeBytes / 3)) return
    this.overflow = undefined
    this.serveSoon()
  }

  // ---- waiting

  /** Bytes are released inside callbacks of sockets and of the store, where no other request may start. */
  private serveSoon(): void {
    if (this.waiting === 0 || this.isServeDue) return
    this.isServeDue = true
    this.later(0, () => {
      this.isServeDue = false
      this.serve()
    })
  }

  /** Resumes one waiter of each client. A client that has been served goes to the end of the line. */
  private serve(): void {
    this.endOverflow()
    for (const client of [...this.roundRobin]) {
      if (this.isResting) return
      const waiter = this.admitOne(client)
      if (waiter === undefined) continue
      this.roundRobin.delete(client)
      this.roundRobin.add(client)
      this.serveSoon()
      this.end(waiter, waiter.isLate() ? "late" : "ready")
    }
  }

  private admitOne(client: ReplyClient): Waiter | undefined {
    const isOverShare = this.isOverShare(client)
    /** An earlier reply waits for this client's share. Later ones must not pass it. */
    let isBehind = false
    for (const waiter of client.waiters) {
      const { reservation } = waiter
      if (reservation === undefined) {
        if (!isOverShare) return waiter
        continue
      }
      if (isBehind) continue
      const bytes = reservation.wantedBytes
      const mayOverflow = this.mayOverflow(reservation)
      if (this.fits(reservation, bytes) || (mayOverflow && this.beginOverflow(reservation))) {
        this.resize(reservation, bytes)
        return waiter
      }
      isBehind = !mayOverflow
    }
    return undefined
  }

  /** False if the reservation waits for the replies of its own client. */
  private mayOverflow({ account, wantedBytes }: Reservation): boolean {
    return wantedBytes > this.largestBytes || account.client.bytes <= SMALL_REPLY_BYTES
  }

  private end(waiter: Waiter, end: WaitEnd): void {
    const { account, reservation } = waiter
    const { client } = account
    client.waiters.delete(waiter)
    if (client.waiters.size === 0) this.roundRobin.delete(client)
    if (reservation !== undefined) client.reserving--
    account.waiting--
    this.waiting--
    this.serveSoon()
    waiter.resume(end)
  }

  // ---- deadlines and stalls

  private checkSoon(): void {
    if (this.isCheckDue) return
    this.isCheckDue = true
    this.later(CHECK_MS, () => {
      this.isCheckDue = false
      for (const client of this.roundRobin)
        for (const waiter of client.waiters) if (waiter.isLate()) this.end(waiter, "late")
      this.cutOffStalled()
      if (this.watched.size + this.waiting > 0) this.checkSoon()
    })
  }

  private cutOffStalled(): void {
    const stalled: Array<ReplyAccount> = []
    for (const account of this.watched) {
      if (account.check() * CHECK_MS >= STALLED_MS) stalled.push(account)
      if (account.bytes > 0) continue
      account.isWatched = false
      this.watched.delete(account)
    }
    if (stalled.length === 0) return
    const losses = new Map<ReplyClient, { calls: number; bytes: number }>()
    for (const account of this.inTheWay(stalled)) {
      if (account.isClosed || account.hasKernelProgress()) continue
      const { bytes, calls } = losses.get(account.client) ?? { calls: 0, bytes: 0 }
      losses.set(account.client, { calls: calls + 1, bytes: bytes + account.bytes })
      account.client.lastCutOff = ++this.cutOff
      account.close()
      account.reader.cutOff()
    }
    if (losses.size > 0) this.suspectWaiters()
    for (const [{ name, onCutOff }, { bytes, calls }] of losses) {
      onCutOff(`ended ${calls} ${calls === 1 ? "call" : "calls"} of ${name} with ${bytes} unread bytes: ${stalledText}`)
    }
  }

  /** A frozen program sends no new requests. Each of its connections that gets memory holds that for `STALLED_MS`. */
  private suspectWaiters(): void {
    // A request that waits again also counts as an arrival, so a frozen client can have the newest one.
    const ordered = [...this.roundRobin].sort((a, b) => a.lastCutOff - b.lastCutOff || b.lastArrival - a.lastArrival)
    this.roundRobin.clear()
    for (const client of ordered) {
      for (const { reservation } of client.waiters) if (reservation !== undefined) reservation.isSuspect = true
      this.roundRobin.add(client)
    }
  }

  /** The stalled accounts whose memory another call needs. */
  private inTheWay(stalled: ReadonlyArray<ReplyAccount>): ReadonlyArray<ReplyAccount> {
    if (this.freeBytes < 0) return stalled
    const isStalled = new Set(stalled)
    const stalledClients = new Set(stalled.map(({ client }) => client))
    const overShare = new Set<ReplyClient>()
    const isOverflowStalled = this.overflow !== undefined && isStalled.has(this.overflow.account)
    let isOverflowWanted = false
    for (const client of this.roundRobin) {
      for (const { account, reservation } of client.waiters) {
        if (isStalled.has(account)) continue
        if (reservation === undefined || !this.mayOverflow(reservation)) overShare.add(client)
        else if (reservation.wantedBytes > this.largestBytes || isOverflowStalled) isOverflowWanted = true
        else return stalled
        // A client that reads must not be held to a small share by others that do not.
        if (overShare.has(client) && !stalledClients.has(client)) return stalled
      }
    }
    return stalled.filter((one) => overShare.has(one.client) || (isOverflowWanted && one === this.overflow?.account))
  }
}

/** One connection. Waiting is fair between clients, and each has a share of the budget. */
export class ReplyClient {
  readonly memory: ReplyMemory
  readonly name: string
  readonly onCutOff: (line: string) => void
  bytes = 0
  readonly waiters = new Set<Waiter>()
  /** The waiters that have a reservation. */
  reserving = 0
  /** Counts up with each waiter of any client. */
  lastArrival = 0
  /** Counts up with each call of any client that is cut off. 0 if this client has lost none since it began its last call. */
  lastCutOff = 0

  constructor(memory: ReplyMemory, name: string, onCutOff: (line: string) => void) {
    this.memory = memory
    this.name = name
    this.onCutOff = onCutOff
  }

  account(reader: ReplyReader): ReplyAccount {
    // A client that begins a call is not frozen.
    this.lastCutOff = 0
    return new ReplyAccount(this, reader)
  }
}

const never = (): boolean => false

/** The replies of one call or stream. After `close` it counts nothing, so a late release cannot release bytes twice. */
export class ReplyAccount {
  readonly client: ReplyClient
  readonly reader: ReplyReader
  bytes = 0
  waiting = 0
  isClosed = false
  isWatched = false
  private lastProgress: number | undefined
  private lastKernelQueue: number | undefined
  private idleChecks = 0

  constructor(client: ReplyClient, reader: ReplyReader) {
    this.client = client
    this.reader = reader
  }

  /** While this is true, the server should start no further request of the client. */
  get isOverShare(): boolean {
    return this.client.memory.isOverShare(this.client)
  }

  /** Calls `resume` once: with `ready` when `isOverShare` is false. */
  awaitShare(resume: (end: WaitEnd) => void, isLate = never): void {
    this.client.memory.enqueue({ account: this, reservation: undefined, isLate, resume })
  }

  /** Counts bytes that exist and wait for the client. A negative number releases them. */
  hold(bytes: number): void {
    if (bytes !== 0 && !this.isClosed) this.client.memory.count(this, bytes)
  }

  reserve(): Reservation {
    return new Reservation(this, "local")
  }

  /**
   * For a reply that another server builds. It never gets the overflow, and counts at most as the largest reply in the budget.
   * Otherwise two servers that forward to each other could each hold the overflow that the other one needs.
   */
  reserveForwarded(): Reservation {
    return new Reservation(this, "forwarded")
  }

  /** Releases all bytes and reservations, and ends all waits. */
  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.client.memory.close(this)
  }

  /** Returns the number of consecutive checks without progress. */
  check(): number {
    const progress = this.bytes > 0 ? this.reader.progress() : undefined
    this.idleChecks = progress !== undefined && progress === this.lastProgress ? this.idleChecks + 1 : 0
    this.lastProgress = progress
    if (this.idleChecks === KERNEL_CHECK) this.lastKernelQueue = this.reader.kernelQueue?.()
    return this.idleChecks
  }

  hasKernelProgress(): boolean {
    if (this.reader.kernelQueue?.() === this.lastKernelQueue) return false
    this.idleChecks = 0
    return true
  }
}

/** The memory of one reply while it is built. Its owner calls `release`, and in the same event-loop tick `hold` for what it has to keep. */
export class Reservation {
  readonly account: ReplyAccount
  readonly isForwarded: boolean
  /** The bytes that the budget counts. */
  bytes = 0
  wantedBytes = 0
  /** `take` has failed. The builder must discard the reply and call `wait`. */
  isShort = false
  /** It was waiting when another call was cut off. */
  isSuspect = false
  private takenBytes = 0
  private allowedBytes = 0

  constructor(account: ReplyAccount, origin: "local" | "forwarded") {
    this.account = account
    this.isForwarded = origin === "forwarded"
  }

  /** Call it before adding `bytes` to the reply. Returns false if there is no memory for them. */
  take(bytes: number): boolean {
    this.takenBytes += bytes
    return this.takenBytes <= this.allowedBytes || this.grow()
  }

  /** Releases the memory, and calls `resume` once: with `ready` when the reply can be built again. */
  wait(resume: (end: WaitEnd) => void, isLate = never): void {
    const { memory } = this.account.client
    // Doubling bounds the number of attempts for a reply whose size is still unknown.
    this.wantedBytes = this.counted(Math.max(this.takenBytes, 2 * this.wantedBytes))
    memory.onDiscard(this)
    this.release()
    memory.enqueue({
      account: this.account,
      reservation: this,
      isLate,
      resume: (end) => {
        this.allowedBytes = this.bytes
        resume(end)
      }
    })
  }

  /** May be called more than once. The reservation is empty afterwards. */
  release(): void {
    this.takenBytes = 0
    this.allowedBytes = 0
    this.isShort = false
    if (this.bytes > 0 && !this.account.isClosed) this.account.client.memory.release(this)
  }

  private grow(): boolean {
    const { client, isClosed } = this.account
    const bytes = this.counted(this.takenBytes)
    const hasWaited = this.wantedBytes > 0
    this.isShort ||=
      isClosed ||
      (!hasWaited && client.memory.isOverShare(client, this.bytes)) ||
      (bytes > SMALL_REPLY_BYTES && !client.memory.grow(this, bytes))
    if (!this.isShort) this.allowedBytes = bytes
    return !this.isShort
  }

  private counted(bytes: number): number {
    const inSteps = Math.ceil(bytes / SMALL_REPLY_BYTES) * SMALL_REPLY_BYTES
    return this.isForwarded ? Math.min(inSteps, this.account.client.memory.largestBytes) : inSteps
  }
}
