/**
 * What the collection that the features of a case share must contain. Each feature writes only the rows of its own lane, one call
 * after the other, and may read all lanes. So a lane has one sequence of states, and a read is right if it returns a
 * state that was current at some time during the read.
 */
import { createHash } from "node:crypto"

export const laneNames = ["a", "b", "c", "d", "e", "f", "g"] as const
export type LaneName = (typeof laneNames)[number]
export type Key = [lane: string, id: number]

export interface Row {
  /** Has an index. */
  readonly tag: string
  /** Has a unique index. */
  readonly code: string
  readonly score: number
  readonly text: string
}

export type Entry = readonly [key: Key, value: Row]
/** The new rows by their ids. `undefined` deletes a row. */
export type Changes = ReadonlyMap<number, Row | undefined>
type State = ReadonlyMap<number, Row>
type Filter = (entry: Entry) => boolean

const noise = createHash("shake256", { outputLength: 48_000 }).update("pairs").digest("base64url")

/** Text that differs for each `salt`, so that a value from the wrong place or time is noticed. */
export const textOf = (salt: number, bytes: number): string => {
  const start = (salt * 7_919) % noise.length
  return noise.repeat(Math.ceil((start + bytes) / noise.length)).slice(start, start + bytes)
}

const shown = (value: unknown): string =>
  Bun.inspect(value, { compact: true })
    .replace(/([\w-]{24})[\w-]{16,}/g, (all, start) => `${start}…(${all.length})`)
    .slice(0, 600)

/** Names only the first difference of two arrays, because they can have megabytes. */
export const same = (what: string, got: unknown, expected: unknown): void => {
  if (Bun.deepEquals(got, expected)) return
  if (!Array.isArray(got) || !Array.isArray(expected)) {
    throw new Error(`${what}: expected ${shown(expected)}, got ${shown(got)}`)
  }
  const differing = expected.findIndex((item, i) => !Bun.deepEquals(item, got[i]))
  const at = differing < 0 ? expected.length : differing
  const lengths = `expected ${expected.length} items, got ${got.length}`
  throw new Error(`${what}: ${lengths}; item ${at} should be ${shown(expected[at])}, but is ${shown(got[at])}`)
}

export const byKey = ([a]: Entry, [b]: Entry): number => a[0].localeCompare(b[0]) || a[1] - b[1]

export class Lane {
  readonly name: LaneName
  /** Write `i` leads from state `i` to state `i + 1`. */
  readonly writes: Array<{ readonly changes: Changes; readonly isAtomic: boolean }> = []
  private readonly states: Array<State> = [new Map()]
  acknowledged = 0
  private versions = 0

  constructor(name: LaneName) {
    this.name = name
  }

  /** The rows after the last write, in the order of their keys. */
  get entries(): Array<Entry> {
    return this.entriesOf(this.states.at(-1)!)
  }

  /** A value that this lane has not had before. */
  newRow(id: number, bytes: number): Row {
    const version = ++this.versions
    const text = textOf(laneNames.length * version + laneNames.indexOf(this.name), bytes)
    return { tag: `${this.name}${version % 2}`, code: `${this.name}-${id}`, score: version, text }
  }

  /** `isAtomic`: no read may see only a part of the changes. */
  async write<A>(changes: Changes, call: () => Promise<A>, { isAtomic = true } = {}): Promise<A> {
    if (this.acknowledged < this.writes.length) throw new Error("the model takes one write of a lane at a time")
    const state = new Map(this.states.at(-1))
    for (const [id, row] of changes) row === undefined ? state.delete(id) : state.set(id, row)
    this.writes.push({ changes, isAtomic })
    this.states.push(state)
    const result = await call()
    this.acknowledged++
    return result
  }

  /** `got` must be the rows that pass `where` in one of the states from number `first` on. */
  check(what: string, got: ReadonlyArray<Entry>, first: number, where: Filter): void {
    const rows = new Map(got.map(([[, id], row]) => [id, row]))
    const isIn = (state: State, id: number): boolean => {
      const row = state.get(id)
      return Bun.deepEquals(rows.get(id), row !== undefined && where([[this.name, id], row]) ? row : undefined)
    }
    const fits = (...states: ReadonlyArray<State>): boolean =>
      [rows, ...states].every((some) => some.keys().every((id) => states.some((state) => isIn(state, id))))
    for (let at = first; at < this.states.length && rows.size === got.length; at++) {
      const isInParts = this.writes[at]?.isAtomic === false
      if (fits(...this.states.slice(at, at + (isInParts ? 2 : 1)))) return
    }
    const candidates = `${what}, lane ${this.name}: none of the states ${first} to ${this.writes.length}`
    same(
      `${candidates}. Compared with the first`,
      got.toSorted(byKey),
      this.entriesOf(this.states[first]!).filter(where)
    )
  }

  private entriesOf(state: State): Array<Entry> {
    return Array.from(state, ([id, row]): Entry => [[this.name, id], row]).sort(byKey)
  }
}

export interface ReadOptions {
  /** The rows that the read selects. Default: all. */
  readonly where?: Filter
  /** Default: by key. */
  readonly order?: (a: Entry, b: Entry) => number
}

export class Model {
  readonly lanes: ReadonlyArray<Lane>

  constructor(count: number) {
    this.lanes = laneNames.slice(0, count).map((name) => new Lane(name))
  }

  get entries(): Array<Entry> {
    return this.lanes.flatMap((lane) => lane.entries)
  }

  /** For each lane, the number of the oldest state that a read may return if it begins now. */
  get oldest(): Array<number> {
    return this.lanes.map((lane) => lane.acknowledged)
  }

  /** Runs `read`, checks its rows and their order, and returns them. */
  async read(
    what: string,
    read: () => Promise<ReadonlyArray<Entry>>,
    options?: ReadOptions
  ): Promise<ReadonlyArray<Entry>> {
    const { oldest } = this
    const got = await read()
    this.check(what, got, oldest, options)
    return got
  }

  check(
    what: string,
    got: ReadonlyArray<Entry>,
    oldest: ReadonlyArray<number>,
    { order = byKey, where = () => true }: ReadOptions = {}
  ): void {
    same(`${what}, order`, got, got.toSorted(order))
    const byLane = this.lanes.map((lane) => got.filter(([[name]]) => name === lane.name))
    same(`${what}, rows in the known lanes`, byLane.flat().length, got.length)
    for (const [i, lane] of this.lanes.entries()) lane.check(what, byLane[i]!, oldest[i]!, where)
  }
}
