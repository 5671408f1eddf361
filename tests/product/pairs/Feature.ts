/** What a feature of the sweep is, and what it gets to work with. */
import { z } from "zod"
import type { Collection, Database, LiveTable } from "../../../packages/reefkv/src/index.ts"
import { type Changes, type Entry, type Key, type Lane, type Model, type Row, same } from "./Model.ts"

/** The number of items that a feature passes to one call, or gets from one, and the bytes of each value. */
export interface Size {
  readonly count: number
  readonly bytes: number
}

export const sharedOptions = {
  key: [String, Number],
  value: z.object({ tag: z.string(), code: z.string(), score: z.number(), text: z.string() }),
  index: ["tag"],
  unique: ["code"]
} as const

export type Shared = Collection<Key, Row, Row, "tag" | "code", "code">

/** One of the features of a case. */
export interface Side {
  readonly db: Database
  readonly isEmbedded: boolean
  /** The collection of all these features, its table and its model. */
  readonly shared: Shared
  readonly table: LiveTable<Key, Row, Row, "tag" | "code", "code">
  readonly model: Model
  /** The rows that this feature may write, and only inside `together`. It starts with the ids from 0 to `count - 1`. */
  readonly lane: Lane
  readonly size: Size
  /** A name for collections, queues and keys that nothing else in the database uses. */
  readonly name: string
  /** A path for files, at which nothing exists yet. */
  readonly folder: string
  /** The place of the continuous backup, for a feature with `needsArchive`. */
  readonly archive: string | undefined
  /**
   * Waits for the other features, and then starts the first rounds of all in one tick. A faster feature runs further
   * rounds until the slowest has finished. Resolves when all have stopped. A round returns the values that its main
   * call has read or written, from which the sweep sees that the case had its size.
   */
  together(round: (number: number) => Promise<ReadonlyArray<{ readonly length: number }>>): Promise<void>
}

export interface Feature {
  /** Prepares, calls `together` once, and throws if an outcome is wrong. */
  readonly run: (side: Side) => Promise<void>
  /** The size applies to data that the feature writes elsewhere, so its lane stays small. */
  readonly hasOwnData?: boolean
  /** Its lane starts with at least this many rows, whatever the size is. */
  readonly laneRowsMin?: number
  /** Its rounds are so cheap that many can follow each other closely. */
  readonly isSteady?: boolean
  /** On nodes, it waits more than ten seconds for the leases of definitions. */
  readonly waitsForLeases?: boolean
  /** The database is opened with the option `backup`. */
  readonly needsArchive?: boolean
  /** Runs in a new database, before the case begins. Such a feature has only one partner, for the cost of that. */
  readonly inEmptyDatabase?: (db: Database, folder: string, size: Size) => Promise<void>
}

export type Features = Readonly<Record<string, Feature>>

/** The error of a job that is meant to fail. The event of any other failure fails the case. */
export class PlannedFailure extends Error {}

export const numbers = (count: number, first = 0): Array<number> => Array.from({ length: count }, (_, i) => first + i)

export const textsOf = (entries: ReadonlyArray<Entry>): Array<string> => entries.map(([, { text }]) => text)

export const ownOf = ({ lane }: Pick<Side, "lane">, entries: ReadonlyArray<Entry>): Array<Entry> =>
  entries.filter(([[name]]) => name === lane.name)

export const changesOf = (entries: ReadonlyArray<Entry>): Changes => new Map(entries.map(([[, id], row]) => [id, row]))

export const deletionOf = (entries: ReadonlyArray<Entry>): Changes =>
  new Map(entries.map(([[, id]]) => [id, undefined]))

/** New values for as many rows of the lane as the size says, from the id `first` on. */
export const newEntries = ({ lane, size }: Pick<Side, "lane" | "size">, first = 0): Array<Entry> =>
  numbers(size.count, first).map((id) => [[lane.name, id], lane.newRow(id, size.bytes)])

/** Replaces all rows of the lane in one transaction. */
export const rewrite = async (side: Pick<Side, "lane" | "size" | "table">): Promise<Array<Entry>> => {
  const entries = newEntries(side)
  await side.lane.write(changesOf(entries), () => side.table.putMany(entries))
  return entries
}

export const rejects = async (what: string, call: Promise<unknown>, reason: string): Promise<void> => {
  const outcome = await call.then(
    () => "no error",
    (error) => error.reason ?? error
  )
  same(what, outcome, reason)
}
