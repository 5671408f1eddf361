/** What the benchmark asks of a measured process, and what that process reports. */
import type { RowName, SuiteName, SystemName } from "./suites.ts"

/** The benchmark starts all but the last two. Those are workers, which a measured process starts. */
export type Phase =
  | "load"
  | "stream"
  | "sql"
  | "use"
  | "count"
  | "aged"
  | "clear"
  | "jobs"
  | "hot-row"
  | "order-entry"
  | "inbox"
  | "paired"
  | "own"
  | "consume"
  | "restock"

/** The only argument of the program, as JSON. */
export interface Task {
  readonly phase: Phase
  readonly suite: SuiteName
  readonly system: SystemName
  /** The name of the system in tables. Unlike `system`, it differs between two checkouts. */
  readonly name: string
  readonly rows: ReadonlyArray<RowName>
  /** The number of orders, or of waiting jobs. */
  readonly size: number
  /** Multiplies the number of operations of a row. */
  readonly scale: number
  /** The duration of the suite `hot-row`. */
  readonly seconds: number
  /** The main module of the package `reefkv`. */
  readonly reefkvModule: string
  /** The folder in which BullMQ and pg-boss are installed. */
  readonly peersFolder: string
  readonly dataDirectory: string
  /** The process appends each `Result` to this file as a line of JSON. */
  readonly resultsFile: string
  readonly profileDirectory: string | undefined
  readonly server: ServerAddress | undefined
}

export interface ServerAddress {
  readonly pids: ReadonlyArray<number>
  /** On 127.0.0.1. The owner of a directory has none. */
  readonly port: number | undefined
}

/** The cost of one operation. */
export interface Cost {
  readonly wallMs: number
  /** Of all threads, the server and the workers. */
  readonly cpuMs: number
  /** By the calling process alone. */
  readonly writtenBytes: number
}

export interface Timing extends Cost {
  readonly kind: "timing"
  /** The longest delay of the event loop. */
  readonly holdMs?: number
  /** Must be the same for all systems. */
  readonly answer?: number
}

export interface Contention {
  readonly kind: "contention"
  readonly perSecond: number
  readonly cpuMs: number
  /** The smallest part of the successful calls that one process made, from 0 to 1. */
  readonly shareMin: number
  readonly longestMs: number
  /** The reason of each call that failed. */
  readonly failures: ReadonlyArray<string>
}

export type Outcome =
  | Timing
  | Contention
  | { readonly kind: "size"; readonly bytes: number }
  /** A call was rejected. */
  | { readonly kind: "failure"; readonly message: string }

export type Result = Outcome & { readonly row: RowName }

export const portOf = ({ server, system }: Task): number => {
  if (server?.port === undefined) throw new Error(`${system} has no server with a port`)
  return server.port
}

export const postgresUser = "bench"

export const postgresLogin = (task: Task) =>
  ({ host: "127.0.0.1", port: portOf(task), user: postgresUser, database: "postgres" }) as const
