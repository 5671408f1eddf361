/**
 * Chooses the messages of one take. It writes nothing. The highest priority comes first. Within a priority the groups take turns, and
 * the messages without a group count as one more group. lanes.ts of @reefkv/format has the layout.
 */
import {
  firstLaneAt,
  generatedId,
  hasLane,
  laneOf,
  laneStep,
  lanesEnd,
  priorityStep,
  type QueueKey,
  serialOf
} from "@reefkv/format/internal"
import { type PageSize, pageBytesMax } from "../common/PageSize.ts"
import { type Bookmarks, overlapMs } from "./Bookmarks.ts"
import { type DueRows, type Found, isBefore, keyAfter, keyAt, type Page } from "./DueRows.ts"
import type { Stored } from "./QueueRows.ts"

/** A consumer remembers that it has passed messages of a newer program if they are at least so many. */
const floorRowsMin = 32
/** One take passes at most about so many of those. */
const floorRowsMax = 4_096
/** In a backlog, a scan reads so many further rows for the next takes. */
const aheadRows = 16
const straysMax = 128

const defaultLane = laneOf({})

export interface Wish {
  readonly count: number
  /** How many messages without a group to leave to other consumers, if there are enough. Above 0 the turn of groups is random too. */
  readonly jump: number
  /** The first key that is not due. */
  readonly dueEnd: QueueKey
  /** See `TakerOptions`. */
  readonly version: number
  readonly processed: ReadonlySet<string>
  /** Returns the numbers of the slots that a group has free. Undefined without a limit. */
  readonly freeSlotsOf: ((group: string) => Promise<Array<number>>) | undefined
}

export interface Chosen {
  readonly stored: Stored
  readonly slot: number | undefined
}

export class Choice {
  readonly chosen: Array<Chosen> = []
  /** Due messages that belong into a lane, and are not there. */
  readonly strays: Array<Stored> = []
  /** The version of a message that was left to a newer program. */
  newerVersion: number | undefined
  /** A message is due that a job of this database still has. */
  hasOverdue = false
  /** A message is due whose group is at its limit. */
  hasBlocked = false
  private readonly rows: DueRows
  private readonly marks: Bookmarks
  private readonly size: PageSize
  private readonly wish: Wish
  private readonly isBacklog: boolean
  private pages: Array<Page> = []
  private readonly freeSlots = new Map<string, Array<number>>()
  /** The messages of the current lane that were jumped over. */
  private readonly jumped: Array<Found> = []
  private jumpedBytes = 0
  private bytes = 0
  private passedRows = 0
  private floorRows = 0
  /** The last page has ended in the backlog of a group at its limit. So will the next one probably, and its rows are read in vain. */
  private isAmongBlocked = false
  private firstDueMs: number | undefined

  constructor(rows: DueRows, marks: Bookmarks, size: PageSize, wish: Wish) {
    this.rows = rows
    this.marks = marks
    this.size = size
    this.wish = wish
    this.isBacklog = marks.cursors.has(lanesEnd)
  }

  get isFull(): boolean {
    const { bytes, chosen, marks, strays, wish } = this
    return chosen.length >= wish.count || strays.length >= straysMax || bytes >= pageBytesMax || marks.isCut
  }

  /** The keys of the messages that will probably be chosen. None if that is unknown. */
  get expected(): ReadonlyArray<QueueKey> {
    const { marks, wish } = this
    const isKnown = wish.jump === 0 && marks.cursors.has(lanesEnd) && marks.ahead.length >= wish.count
    return isKnown ? marks.ahead.slice(0, wish.count) : []
  }

  /** Reads what most takes need, in one round trip. It forgets what was read before. `reading` gives the rows of `expected`. */
  async readAhead(reading?: () => Promise<ReadonlyArray<Found | undefined>>): Promise<void> {
    const { cursors, floors, fromMs } = this.marks
    const from = cursors.get(lanesEnd) ?? floors.get(lanesEnd) ?? keyAt(fromMs)
    const last = reading && this.expected.at(-1)
    const readTimed = async (): Promise<Page> => {
      const rows = last && (await reading?.())?.filter((found) => found !== undefined)
      const isWhole = last !== undefined && rows?.length === this.wish.count
      return isWhole ? { from, end: keyAfter(last), rows } : this.read(from, this.wish.dueEnd)
    }
    this.pages = await Promise.all([this.read(keyAt(0), keyAt(lanesEnd)), readTimed()])
  }

  async choose(): Promise<void> {
    for (let from = 0; !this.isFull; ) {
      const [first] = (await this.page(keyAt(from), keyAt(lanesEnd), "not empty")).rows
      const found = first === undefined ? lanesEnd : firstLaneAt(first.stored[0][1])
      const start = from <= defaultLane ? Math.min(found, defaultLane) : found
      if (start === lanesEnd) return
      if (start === found) await this.inTurns(start)
      else await this.withoutGroup(start)
      from = start + priorityStep
    }
  }

  /** Chooses among the messages of the priority whose first lane is `start`. */
  private async inTurns(start: number): Promise<void> {
    const { turns } = this.marks
    const [first, end] = [start + laneStep, start + priorityStep]
    const turn = this.wish.jump > 0 ? first + Math.random() * (end - first) : (turns.get(start) ?? end)
    const inGroups = async (from: number, to: number): Promise<void> => {
      const last = await this.visit(keyAt(from), keyAt(to))
      if (last !== undefined) turns.set(start, last[1] + laneStep)
    }
    await inGroups(turn, end)
    if (this.isFull) return
    turns.set(start, first)
    await this.withoutGroup(start)
    await inGroups(first, turn)
  }

  private async withoutGroup(start: number): Promise<void> {
    const { jumped, marks, wish } = this
    const isTimed = start === defaultLane
    const lane = isTimed ? lanesEnd : start
    const head = marks.floors.get(lane) ?? keyAt(isTimed ? marks.fromMs : lane)
    const end = isTimed ? wish.dueEnd : keyAt(lane + laneStep)
    const cursor = marks.cursors.get(lane)
    marks.cursors.delete(lane)
    const last = await this.visit(cursor ?? head, end, cursor === undefined)
    const hasEnded = !this.isFull
    if (!hasEnded && last !== undefined) {
      // A lane is in the order of sending, so a retry comes back before the cursor. That is the price of a jump only.
      const needsCursor = isTimed ? this.lookAfter(last, end) : cursor !== undefined || jumped.length > 0
      if (needsCursor) marks.cursors.set(lane, keyAfter(last))
    }
    if (cursor !== undefined) await this.visit(head, cursor)
    // The others take from the front.
    for (const found of jumped.splice(0).slice(this.chosen.length - wish.count)) if (!this.isFull) this.add(found)
    if (!isTimed || (cursor !== undefined && !hasEnded) || marks.isCut) return
    marks.fromMs = Math.max(lanesEnd, Math.floor(this.firstDueMs ?? end[1]) - overlapMs)
  }

  /** Chooses among the messages of a range until it has enough. Returns the key of the last one that it has looked at. */
  private async visit(from: QueueKey, to: QueueKey, isFromHead = true): Promise<QueueKey | undefined> {
    const { floors, rounds } = this.marks
    let last: QueueKey | undefined
    let lane: number | undefined
    /** How many messages of a newer program the lane has had. Undefined after any other that stays there. */
    let newer: number | undefined
    for (let at = from; isBefore(at, to) && !this.isFull; ) {
      const { end, rows } = await this.page(at, to)
      await this.readSlots(rows)
      for (const found of rows) {
        const [key] = found.stored
        if (this.isFull) return last
        if (isBefore(key, at)) continue
        if (lane !== Math.min(key[1], lanesEnd)) {
          lane = Math.min(key[1], lanesEnd)
          newer = isFromHead ? 0 : undefined
        }
        const floor = floors.get(lane)
        if (floor !== undefined && isBefore(key, floor)) {
          at = floor
          continue
        }
        last = key
        const round = found.stored[1].isPostponed && rounds.get(lane)
        if (round && isBefore(key, round) && isBefore(round, to)) {
          const laneEnd = keyAt(lane + laneStep)
          at = isBefore(to, laneEnd) ? to : laneEnd
          await this.visit(round, at, false)
          await this.visit(key, round, false)
          continue
        }
        const verdict = this.consider(found)
        if (verdict === "blocked") at = keyAt(lane + laneStep)
        this.hasBlocked ||= verdict === "blocked"
        this.isAmongBlocked = verdict === "blocked" && rows.at(-1)?.stored[0][1] === lane && found !== rows.at(-1)
        if (verdict === "stays") newer = undefined
        if (verdict !== "newer") continue
        if (newer !== undefined && (++newer >= floorRowsMin || floor !== undefined)) floors.set(lane, keyAfter(key))
        if (newer === undefined ? !isFromHead : newer >= floorRowsMin)
          this.marks.isCut = ++this.floorRows >= floorRowsMax
      }
      if (isBefore(at, end)) at = end
    }
    return last
  }

  /** "blocked": no message of its lane may be taken. */
  private consider(found: Found): "blocked" | "leaves" | "newer" | "stays" {
    const { processed, version } = this.wish
    const [key, message] = found.stored
    const { group } = message
    const isTimed = key[1] >= lanesEnd
    const isStray = isTimed && hasLane(message)
    if (!isStray && message.version !== undefined && message.version > version) {
      this.newerVersion = Math.max(this.newerVersion ?? 0, message.version)
      this.passedRows += 1
      return "newer"
    }
    if (isTimed) this.firstDueMs = Math.min(this.firstDueMs ?? key[1], key[1])
    if (processed.has(generatedId(serialOf(key)))) {
      this.hasOverdue = true
      return "stays"
    }
    if (isStray) {
      this.strays.push(found.stored)
      this.passedRows += 1
      this.bytes += found.bytes
      return "leaves"
    }
    if (group === undefined && this.jumpLeft > 0) {
      this.jumped.push(found)
      this.jumpedBytes += found.bytes
      return "stays"
    }
    const free = group === undefined ? undefined : this.freeSlots.get(group)
    if (free?.length === 0) return "blocked"
    this.add(found, free?.shift())
    return "leaves"
  }

  private add({ bytes, stored }: Found, slot?: number): void {
    this.chosen.push({ stored, slot })
    this.marks.noteTaken(stored)
    this.bytes += bytes
  }

  private get jumpLeft(): number {
    return this.jumpedBytes < pageBytesMax ? this.wish.jump - this.jumped.length : 0
  }

  private async readSlots(rows: ReadonlyArray<Found>): Promise<void> {
    const { freeSlotsOf } = this.wish
    if (freeSlotsOf === undefined) return
    const groups = new Set(rows.flatMap(({ stored: [key, { group }] }) => (key[1] < lanesEnd ? (group ?? []) : [])))
    const unknown = [...groups].filter((group) => !this.freeSlots.has(group))
    await Promise.all(unknown.map(async (group) => this.freeSlots.set(group, await freeSlotsOf(group))))
  }

  /** Remembers the keys that are known to follow. Returns false if none can. */
  private lookAfter(last: QueueKey, end: QueueKey): boolean {
    const { marks } = this
    const known = this.known(keyAfter(last), end)
    const wasExpected = known === undefined && marks.ahead[this.wish.count - 1] === last
    marks.ahead = wasExpected ? marks.ahead.slice(this.wish.count) : (known?.rows.map(({ stored }) => stored[0]) ?? [])
    return known === undefined || known.rows.length > 0 || isBefore(known.end, end)
  }

  /** The next rows of a range. Unless the caller needs one, they can be none although the range has more. */
  private async page(from: QueueKey, to: QueueKey, need?: "not empty"): Promise<Page> {
    const known = this.known(from, to)
    if (known !== undefined && (need === undefined || known.rows.length > 0 || !isBefore(known.end, to))) return known
    const page = await this.read(from, to)
    // The first two are those of `readAhead`. Keeping all would not bound the memory.
    this.pages[2] = page
    return page
  }

  private known(from: QueueKey, to: QueueKey): Page | undefined {
    const page = this.pages.findLast((one) => !isBefore(from, one.from) && isBefore(from, one.end))
    const isInRange = ({ stored: [key] }: Found) => !isBefore(key, from) && isBefore(key, to)
    return page && { from, end: isBefore(to, page.end) ? to : page.end, rows: page.rows.filter(isInRange) }
  }

  private async read(from: QueueKey, to: QueueKey): Promise<Page> {
    const { chosen, passedRows, size, wish } = this
    // One more shows whether there is a backlog. The more rows were passed, the more will probably follow.
    const ahead = from[1] >= lanesEnd && wish.count < aheadRows && this.isBacklog ? aheadRows : 0
    const wanted = wish.count - chosen.length + this.jumpLeft + passedRows + ahead
    const limit = (this.isAmongBlocked && from[1] < lanesEnd ? 1 : Math.min(size.rows, wanted)) + 1
    const page = await this.rows.page(from, to, limit)
    if (page.rows.length > 0) size.cut(page.rows, ({ bytes }) => bytes)
    return page
  }
}
