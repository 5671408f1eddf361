/**
 * The records of GC that are not in records/persist.ts. Their values are text.
 *
 *   gc/automatic                      GC is automatic; the value is the time of the bootstrap in Unix milliseconds
 *   gc/mover                          JSON: the program that moves the safe point, and when it last did
 *   gc/resolved-ts                    the highest resolved timestamp of the cluster that a client has received
 *   gc/keyspace/<id>/safe-point · txn-safe-point · barrier/<id>          as those of the cluster
 */
import { Effect } from "effect"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { Command, CommandLog, GcHold, GcHoldKind } from "../records/persist.ts"

const toText = new TextEncoder()
const fromText = new TextDecoder()
const put = (key: string, text: string): Command => ({ type: "record", key: `gc/${key}`, value: toText.encode(text) })
const gone = (key: string): Command => ({ type: "recordGone", key: `gc/${key}` })

export interface Mover {
  readonly name: string
  readonly unixMs: number
}

export const automaticCommand = (foundedMs: number): Command => put("automatic", String(Math.floor(foundedMs)))
export const moverCommand = (mover: Mover | undefined): Command =>
  mover === undefined ? gone("mover") : put("mover", JSON.stringify(mover))
export const resolvedCommand = (ts: bigint): Command => put("resolved-ts", String(ts))

/** How the safe points of the cluster, or of one keyspace, are written. */
export interface ScopeCommands {
  gcSafePoint(ts: bigint): Command
  txnSafePoint(ts: bigint): Command
  hold(kind: GcHoldKind, hold: GcHold): Command
  holdGone(kind: GcHoldKind, id: string): Command
}

export const clusterCommands: ScopeCommands = {
  gcSafePoint: (ts) => ({ type: "gcSafePoint", ts }),
  txnSafePoint: (ts) => ({ type: "txnSafePoint", ts }),
  hold: (kind, hold) => ({ type: "gcHold", kind, hold }),
  holdGone: (kind, id) => ({ type: "gcHoldGone", kind, id })
}

export const keyspaceCommands = (keyspaceId: number): ScopeCommands => ({
  gcSafePoint: (ts) => put(`keyspace/${keyspaceId}/safe-point`, String(ts)),
  txnSafePoint: (ts) => put(`keyspace/${keyspaceId}/txn-safe-point`, String(ts)),
  hold: (kind, { expiresUnixMs, id, ts }) =>
    put(`keyspace/${keyspaceId}/${kind}/${id}`, JSON.stringify({ ts: String(ts), expiresUnixMs })),
  holdGone: (kind, id) => gone(`keyspace/${keyspaceId}/${kind}/${id}`)
})

export interface KeyspaceRecords {
  gcSafePoint: bigint
  txnSafePoint: bigint
  readonly gcHolds: Record<GcHoldKind, Array<GcHold>>
}

export const noKeyspaceRecords = (): KeyspaceRecords => ({
  gcSafePoint: 0n,
  txnSafePoint: 0n,
  gcHolds: { barrier: [], "global-barrier": [] }
})

export interface GcRecords {
  /** When the cluster was bootstrapped, in Unix milliseconds. Undefined if an earlier release created the cluster. */
  foundedMs: number | undefined
  mover: Mover | undefined
  resolvedTs: bigint
  readonly keyspaces: Map<number, KeyspaceRecords>
}

export const loadGcRecords = (log: CommandLog): Effect.Effect<GcRecords, SchedulerError> =>
  Effect.flatMap(log.records("gc/", Number.MAX_SAFE_INTEGER), (found) =>
    Effect.try({
      try: () => {
        const all: GcRecords = { foundedMs: undefined, mover: undefined, resolvedTs: 0n, keyspaces: new Map() }
        for (const { key, value } of found) addRecord(all, key, fromText.decode(value))
        return all
      },
      catch: (cause) => schedulerError("unavailable", `a record of garbage collection cannot be read: ${cause}`)
    })
  )

const addRecord = (all: GcRecords, key: string, text: string): void => {
  if (key === "gc/automatic") all.foundedMs = Number(text)
  if (key === "gc/mover") all.mover = JSON.parse(text)
  if (key === "gc/resolved-ts") all.resolvedTs = BigInt(text)
  const [, id, name = ""] = /^gc\/keyspace\/(\d+)\/(.*)$/s.exec(key) ?? []
  if (id === undefined) return
  const keyspace = all.keyspaces.getOrInsertComputed(Number(id), noKeyspaceRecords)
  if (name === "safe-point") keyspace.gcSafePoint = BigInt(text)
  else if (name === "txn-safe-point") keyspace.txnSafePoint = BigInt(text)
  else if (name.startsWith("barrier/")) {
    // JSON stores Infinity as null.
    const { expiresUnixMs, ts } = JSON.parse(text)
    const hold = { id: name.slice("barrier/".length), ts: BigInt(ts), expiresUnixMs: expiresUnixMs ?? Infinity }
    keyspace.gcHolds.barrier.push(hold)
  }
}
