/**
 * Chooses the messages of one take, the transaction in which a consumer leases messages. The highest priority comes
 * first. Within a priority the groups are served round robin, and the messages without a group count as one more group.
 * Each pair of priority and group has its own key range, called a lane; see format/lanes.ts.
 */
import { firstLaneAt, hasLane, laneOf, laneStep, lanesEnd, priorityStep } from "../../format/lanes.ts"
import { generatedId, type QueueKey, queueKeys, serialOf } from "../../format/messages.ts"
import { later } from "../../format/timestamps.ts"
import { type PageSize, pageBytesMax } from "../../store/PageSize.ts"
import type { DueRows, Found, Page } from "../stored/DueRows.ts"
import { isBefore, keyAfter, keyAt } from "../stored/keyOrder.ts"
import { joinsGroup, type QueueRows, type Stored } from "../stored/QueueRows.ts"
import { type Heads, type HeadsView, plainLane, recentMs } from "./Heads.ts"

/**
 * The approximate limit on the messages that one take skips because it cannot take them: messages of a newer program,
 * and messages that are not in their lane yet.
 */
const newerRowsMax = 4_096
/**
 * A scan of the plain lane, which has the messages without priority and group, prefetches this many extra rows for the
 * next takes.
 */
const aheadRows = 16
const straysMax = 128
/**
 * While messages are being moved into a lane, takes update the lane's front row only when it lags by this much. The
 * move writes that row too, so frequent updates would make the move conflict and retry.
 */
const frontLagMs = 1_000

export interface Wish {
  readonly count: number
  /**
   * How many messages without a group to skip and leave to other consumers, if there are enough. Otherwise a random
   * share of them is skipped. If it is above 0, the round robin also starts at a random group.
   */
  readonly skip: number
  /** The first key that is not due. */
  readonly dueEnd: QueueKey
  /** The number of migrations that this program has. */
  readonly version: number
  readonly keepOrder: boolean
  readonly groupConcurrency: number | undefined
  readonly processed: ReadonlySet<string>
  /** Returns the numbers of the slots that a group has free. Undefined without a limit. */
  readonly freeSlotsOf: ((group: string) => Promise<Array<number>>) | undefined
}

/** The part of `TakeState` that a choice reads and reports to. */
interface State {
  readonly heads: HeadsView
  readonly moves: { limitMsOf(lane: number): number | undefined }
  onUnmoved(lane: number, dueMs: number): void
  onHeldGroup(): void
}

export interface Chosen {
  readonly stored: Stored
  readonly slot: number | undefined
}

/** The progress of this take in one lane. */
interface Visit {
  readonly lane: number
  /** The range that is still to be read. */
  at: QueueKey
  end: QueueKey
  /** The key at which this visit has begun, if the consumer has skipped ahead of other consumers in the lane. */
  cursor?: QueueKey | undefined
  /**
   * `overdue` is the first skipped message that this consumer must read again. `passed` is the first skipped message
   * that any consumer must read again.
   */
  overdue?: QueueKey
  passed?: QueueKey
  front?: QueueKey | undefined
  page?: Page
  /** True if `end` is the position of a due message that still has to be moved into the lane. */
  isLimited?: boolean
  taken: number
  state: "open" | "blocked" | "held" | "empty"
}

const isOfGroup = (lane: number): boolean => lane !== firstLaneAt(lane)

export class Dequeue {
  readonly chosen: Array<Chosen> = []
  /** Due messages that belong in a priority or group lane, but were found in the plain lane. */
  readonly strays: Array<Stored> = []
  /** The keys and lanes of the due messages that only `Promoter` may move. */
  readonly unmoved: Array<readonly [QueueKey, number]> = []
  /** The version of a message that was left to a newer program. */
  newerVersion: number | undefined
  /** True if a due message is still being processed by a job of this database. */
  hasOverdue = false
  private readonly due: DueRows
  private readonly rows: QueueRows
  private readonly state: State
  private readonly heads: HeadsView
  private readonly size: PageSize
  private readonly wish: Wish
  private readonly visits: Array<Visit> = []
  private readonly nextLanes = new Map<number, number>()
  private readonly freeSlots = new Map<string, Array<number>>()
  private plainPage: Page | undefined
  private bytes = 0
  private passedRows = 0
  private newerRows = 0

  constructor({ due, rows }: { due: DueRows; rows: QueueRows }, state: State, size: PageSize, wish: Wish) {
    this.due = due
    this.rows = rows
    this.state = state
    this.heads = state.heads
    this.size = size
    this.wish = wish
  }

  /**
   * True if the take has stopped after skipping too many messages. The next take must continue at that point, or the
   * consumer might never get past them.
   */
  get isCut(): boolean {
    return this.newerRows + this.unmoved.length >= newerRowsMax
  }

  get isFull(): boolean {
    const { bytes, chosen, isCut, strays, wish } = this
    return chosen.length >= wish.count || strays.length >= straysMax || bytes >= pageBytesMax || isCut
  }

  /**
   * Reads the plain lane concurrently with the other reads of a take. `expected` has the already fetched rows of the
   * first keys of `Heads.ahead`.
   */
  async readAhead(expected: ReadonlyArray<Found | undefined> = []): Promise<void> {
    const { count, dueEnd, skip } = this.wish
    if (skip > 0) return
    const from = this.visitOf(plainLane).at
    const rows = expected.filter((found) => found !== undefined)
    const last = this.heads.ahead[count - 1]
    this.plainPage =
      last !== undefined && rows.length === count
        ? { from, end: keyAfter(last), rows }
        : await this.read(from, dueEnd, count < aheadRows && !this.heads.isAmongRecent ? count + aheadRows : count)
  }

  async choose(): Promise<void> {
    const { heads } = this
    for (let lane = heads.next(0); lane < lanesEnd && !this.isFull;) {
      const first = firstLaneAt(lane)
      if (first > heads.unscanned) break
      await this.takeRoundRobin(first)
      lane = heads.next(first + priorityStep)
    }
    for (const { at, front, isLimited, lane, passed, state, taken } of this.visits) {
      if (isLimited && front !== undefined && at[2] < later(front[2], frontLagMs)) continue
      if (front === undefined || (taken === 0 && (state !== "empty" || passed !== undefined))) continue
      await this.rows.groups.moveFront(lane, passed ?? (state === "empty" ? undefined : at))
    }
  }

  /** Moves the consumer's read positions past the chosen messages. `TakeState` calls it after the commit. */
  advanceHeads(heads: Heads): void {
    const { wish } = this
    const [head, edge] = [heads.headOf(plainLane), keyAt(Math.floor(wish.dueEnd[1]) - recentMs)]
    const recent = isBefore(head, edge) ? edge : head
    const notRecent = (key = recent): QueueKey => (isBefore(key, recent) ? key : recent)
    // Advance the plain lane even if the round robin did not reach it. It was read anyway, and the leases of all lanes
    // leave tombstones there, which later scans should skip.
    if (this.plainPage?.from === head) heads.advance(plainLane, notRecent(this.plainPage.rows[0]?.stored[0]), false)
    for (const [first, nextLane] of this.nextLanes) heads.nextLanes.set(first, nextLane)
    for (const { at, cursor, lane, overdue, page, passed, state } of this.visits) {
      const isIdle = overdue === undefined && state !== "open"
      const next = overdue ?? (lane === plainLane && passed === undefined ? notRecent(isIdle ? recent : at) : at)
      if (cursor === undefined && (isIdle || next !== heads.headOf(lane))) heads.advance(lane, next, isIdle)
      if (isIdle && state === "blocked") heads.blocked.add(lane)
      if (cursor === undefined) heads.cursors.delete(lane)
      else heads.cursors.set(lane, at)
      if (lane !== plainLane) continue
      heads.isBacklog = state === "open"
      heads.isAmongRecent = state === "open" && next !== at
      const seen = page?.rows.map(({ stored }) => stored[0]) ?? []
      const keys = seen[0] === heads.ahead[0] ? heads.ahead : seen
      heads.ahead = state === "open" && next === at ? keys.filter((key) => !isBefore(key, at)) : []
    }
  }

  /** The lanes of a priority, starting with the next one in the round robin. */
  private *lanesAt(first: number): Generator<number, undefined> {
    const { heads, wish } = this
    const nextLane = wish.skip > 0 ? first + Math.random() * priorityStep : (heads.nextLanes.get(first) ?? first)
    for (let lane = heads.next(nextLane); lane < first + priorityStep; lane = heads.next(lane + laneStep)) yield lane
    for (let lane = heads.next(first); lane < nextLane; lane = heads.next(lane + laneStep)) yield lane
  }

  /**
   * Takes messages from the lanes of one priority. Each round reads as many lanes at once as messages are still needed,
   * and gives each lane an equal share.
   */
  private async takeRoundRobin(first: number): Promise<void> {
    const lanes = this.lanesAt(first)
    const open: Array<Visit> = []
    for (let inVain = 0; !this.isFull;) {
      const missing = this.wish.count - this.chosen.length
      const width = Math.min(this.size.rows, Math.max(missing, inVain))
      const added: Array<Visit> = []
      while (added.length < width) {
        const lane = lanes.next().value
        if (lane === undefined) break
        added.push(this.visitOf(lane))
      }
      const round = added.length > 0 ? added : open.splice(0, width)
      if (round.length === 0) return
      const share = Math.ceil(Math.min(missing, this.size.rows) / (round.length + open.length))
      await this.begin(added)
      await Promise.all(round.map((visit) => this.fill(visit, share)))
      await this.readSlots(round)
      for (const visit of round) {
        if (this.isFull) return
        this.nextLanes.set(first, visit.lane + laneStep)
        this.takeFrom(visit, share)
        if (visit.state === "open") open.push(visit)
        else if (visit.taken === 0) inVain += 1
      }
    }
  }

  private visitOf(lane: number): Visit {
    const { heads, plainPage, wish } = this
    const cursor = heads.cursors.get(lane)
    const at = cursor ?? heads.headOf(lane)
    const end = lane === plainLane ? wish.dueEnd : keyAt(lane + laneStep)
    const page = lane === plainLane && plainPage !== undefined && !isBefore(at, plainPage.from) && { page: plainPage }
    return { lane, at, end, cursor, taken: 0, state: "open", ...page }
  }

  private async begin(visits: ReadonlyArray<Visit>): Promise<void> {
    const { count, dueEnd, skip } = this.wish
    this.visits.push(...visits)
    const groups = visits.filter(({ lane }) => isOfGroup(lane))
    const states = await this.rows.groups.statesOf(groups.map(({ lane }) => lane))
    for (const [i, visit] of groups.entries()) {
      visit.front = states[i]?.front
      if (visit.front !== undefined && isBefore(visit.front, visit.at)) visit.at = visit.front
      if (states[i]?.isHeld) visit.state = "held"
      if (visit.state === "held") this.state.onHeldGroup()
      const dueMs = states[i]?.delayedMs
      if (dueMs !== undefined && dueMs < dueEnd[1]) this.state.onUnmoved(visit.lane, dueMs)
      const limitMs = this.state.moves.limitMsOf(visit.lane)
      if (limitMs === undefined) continue
      visit.end = queueKeys.waiting(visit.lane, [later(0n, limitMs), 0])
      visit.isLimited = true
    }
    const shared = skip > 0 ? visits.find(({ lane }) => !isOfGroup(lane)) : undefined
    if (shared === undefined) return
    const keys = await this.rows.messages.list({ from: shared.at, to: shared.end, limit: skip + count }).keys()
    const last = keys.length - count
    // In a short lane, choose a random position. At its end, all consumers that skip would conflict again.
    const first = last < skip ? Math.min(count, last) : last
    if (last > 0) shared.cursor = keys[first + Math.floor(Math.random() * (last - first + 1))]
    shared.at = shared.cursor ?? shared.at
  }

  private async fill(visit: Visit, share: number): Promise<void> {
    const { at, end, lane, page, state } = visit
    if (state !== "open" || (page !== undefined && !isBefore(at, page.from) && isBefore(at, page.end))) return
    const wanted = isOfGroup(lane) ? Math.min(share, this.wish.groupConcurrency ?? share) : share
    // Read as many extra rows as were skipped so far, because more such rows will probably follow.
    visit.page = await this.read(at, end, wanted + (page === undefined ? 0 : this.passedRows))
  }

  private async read(from: QueueKey, to: QueueKey, wanted: number): Promise<Page> {
    if (!isBefore(from, to)) return { from, end: to, rows: [] }
    // Read one extra row, which shows whether the lane has more messages.
    return this.due.page(from, to, Math.min(this.size.rows, wanted) + 1)
  }

  private async readSlots(round: ReadonlyArray<Visit>): Promise<void> {
    const { freeSlotsOf } = this.wish
    const rows = round.flatMap(({ page }) => page?.rows ?? [])
    if (rows.length > 0) this.size.cut(rows, ({ bytes }) => bytes)
    if (freeSlotsOf === undefined) return
    const groups = new Set(rows.flatMap(({ stored: [key, { group }] }) => (key[1] < lanesEnd ? (group ?? []) : [])))
    const unknown = [...groups].filter((group) => !this.freeSlots.has(group))
    await Promise.all(unknown.map(async (group) => this.freeSlots.set(group, await freeSlotsOf(group))))
  }

  private takeFrom(visit: Visit, share: number): void {
    const { cursor, lane, page, taken } = visit
    if (page === undefined) return
    for (const found of page.rows) {
      const [key] = found.stored
      if (isBefore(key, visit.at)) continue
      if (this.isFull || visit.taken - taken >= share) return
      if (!this.consider(visit, found)) {
        visit.state = "blocked"
        return
      }
      visit.at = keyAfter(key)
    }
    if (isBefore(page.end, visit.end)) return
    if (cursor === undefined) visit.state = visit.isLimited ? "held" : "empty"
    else Object.assign(visit, { at: this.heads.headOf(lane), end: cursor, cursor: undefined, page: undefined })
  }

  /**
   * Chooses, skips or sets aside one message. Returns false if neither this message nor a later message of its lane may
   * be taken.
   */
  private consider(visit: Visit, { bytes, stored }: Found): boolean {
    const { keepOrder, processed, version } = this.wish
    const [key, message] = stored
    const isStray = visit.lane === plainLane && hasLane(message)
    if (isStray && joinsGroup(stored)) {
      this.unmoved.push([key, laneOf(message)])
      this.passedRows += 1
      if (this.isCut) visit.passed ??= key
      return true
    }
    const isNewer = !isStray && (message.version ?? 0) > version
    if (isNewer || processed.has(generatedId(serialOf(key)))) {
      if (isNewer) this.newerVersion = Math.max(this.newerVersion ?? 0, message.version ?? 0)
      else if (visit.overdue === undefined || isBefore(key, visit.overdue)) visit.overdue = key
      if ((visit.overdue ?? visit.front) === undefined) this.newerRows += 1
      this.hasOverdue ||= !isNewer
      this.passedRows += 1
      visit.passed ??= key
      return !(keepOrder && isOfGroup(visit.lane))
    }
    if (isStray) {
      this.strays.push(stored)
      this.passedRows += 1
    } else {
      const free = message.group === undefined ? undefined : this.freeSlots.get(message.group)
      if (free?.length === 0) return false
      this.chosen.push({ stored, slot: free?.shift() })
      visit.taken += 1
    }
    this.bytes += bytes
    return true
  }
}
