/** The clients of an embedded store. Closing the scope fails their open calls, and then closes the store. */

import { join } from "node:path"
import {
  type ClientOptions,
  type Clients,
  type ClientsAndRaw,
  contextOf,
  guardedListener,
  invalidArgument,
  type KvError,
  planOfOption,
  type RawClient,
  settingsOf,
  type TxnClient,
  withRawMembers
} from "@reefkv/network-client/internal"
import { shown } from "@reefkv/wire/internal"
import { Memory } from "@reefkv/wire/internal/memory"
import { Effect, Layer, References, type Scope } from "effect"
import { checkMustExist } from "../directory/checkMustExist.ts"
import { type EngineChoice, engineOfDirectory, loadEngine } from "../engines/loadEngine.ts"
import { type BackupSlot, type HostOptions, openHost, type PeekedTime } from "../host/Host.ts"
import { WriteGate } from "../host/WriteGate.ts"
import { clientsOf, type StorePart } from "../inProcess/StorePart.ts"
import { ownedAlone, useDirectory } from "../sharing/open/directories.ts"
import { historyMsDefault } from "../sharing/owner/RememberedHistory.ts"

export interface EmbeddedOptions extends Partial<ClientOptions> {
  /** Default: `sqlite` if a directory is given, otherwise `memory`. */
  readonly engine?: EngineChoice
  /** The directory of the store, created if absent. Several processes of one machine can open it at the same time. */
  readonly directory?: string
  /** Fail, and create nothing, if the directory has no store. */
  readonly mustExist?: boolean | undefined
  /**
   * How long old versions of transactional data are kept for snapshots, in milliseconds. Default 10 minutes, or the longer time that the
   * directory was last opened with.
   */
  readonly historyMs?: number
  /** The memory of the whole process, such as `"256MiB"`. Caches and batches are sized for it. Default: the container's limit. */
  readonly memory?: string | number | undefined
  /** Called when damaged data is found. Calls that need it fail; other parts of a large store can still be read. */
  readonly onDamage?: (message: string) => void
  /** Called when the machine's clock was set forward or back. Default: a warning of the process. */
  readonly onClockWarning?: (message: string) => void
}

/** What only an embedded store has, beside its clients. */
export interface EmbeddedStore {
  /** The first one has the raw keys, the last one the transactions. */
  readonly parts: ReadonlyArray<StorePart>
  /** No old version is deleted until the scope closes. */
  readonly holdHistory: Effect.Effect<void, never, Scope.Scope>
  /** Moves the time of timestamps and TTLs ahead. False if another process or thread owns the directory. */
  readonly advanceClock: (ms: number) => boolean
  /** False while another process or thread owns the directory. An owner stays the owner. */
  readonly isOwner?: () => boolean
  /** Undefined if this process does not own the directory. */
  readonly backupSlot?: () => BackupSlot | undefined
  /** For background work that must not write while the store is idle. Undefined if this process does not own the directory. */
  readonly peekTime?: () => PeekedTime | undefined
}

export interface GateAccess {
  readonly gate: WriteGate
  /** See `Tso.startLimitMs`. Undefined if this process did not own the directory when it opened the client. */
  readonly startLimitMs: number | undefined
  /** In the owner of the directory, the writes of these clients do not pass the gate. */
  readonly ungatedClients: Effect.Effect<Clients, KvError, Scope.Scope>
}

const gates = new WeakMap<EmbeddedStore, GateAccess>()

/** It is no member of the store, because that type is offered to users. */
export const gateOf = (embedded: EmbeddedStore): GateAccess => {
  const found = gates.get(embedded)
  if (found === undefined) throw new Error("this store was not opened by makeEmbeddedClient")
  return found
}

type EmbeddedClient = ClientsAndRaw & { readonly embedded: EmbeddedStore }

export const makeEmbeddedClient = (options: EmbeddedOptions): Effect.Effect<EmbeddedClient, KvError, Scope.Scope> =>
  Effect.flatMap(planOfOption(options.memory, options.directory !== undefined), (plan) =>
    Effect.provideService(openClient(options, options.historyMs), Memory, plan)
  )

/** For a tool that looks into the directory of a program. It deletes no old version, and the directory does not remember that. */
export const makeToolClient = (directory: string): Effect.Effect<EmbeddedClient, KvError, Scope.Scope> =>
  Effect.flatMap(engineOfDirectory(join(directory, "store")), (engine = "sqlite") =>
    openClient({ directory, engine, historyMs: Number.POSITIVE_INFINITY }, undefined)
  )

const openClient = Effect.fnUntraced(function* (
  options: EmbeddedOptions,
  givenHistoryMs: number | undefined
): Effect.fn.Return<EmbeddedClient, KvError, Scope.Scope> {
  const { directory, historyMs = historyMsDefault } = options
  // GC runs in the background, where its errors are ignored.
  if (!(Number.isSafeInteger(historyMs) && historyMs >= 0) && historyMs !== Number.POSITIVE_INFINITY) {
    return yield* invalidArgument(`historyMs must be a non-negative integer, got ${shown(historyMs)}`)
  }
  yield* checkMustExist(options.mustExist, directory)
  const { timeoutMs } = yield* settingsOf(options)
  const engine = yield* loadEngine(options.engine ?? (directory === undefined ? "memory" : "sqlite"))
  let holds = 0
  const host: HostOptions = {
    engine,
    directory,
    gate: new WriteGate(),
    historyMs: () => (holds > 0 ? Number.POSITIVE_INFINITY : historyMs),
    onDamage: guardedListener("onDamage", options.onDamage) ?? (() => {}),
    onClockWarning:
      guardedListener("onClockWarning", options.onClockWarning) ??
      ((message) => process.emitWarning(`reefkv: ${message}`))
  }
  const opening =
    directory && engine.durable
      ? useDirectory({ ...host, directory, engine, givenHistoryMs }, timeoutMs)
      : Effect.map(openHost(host), (own) => ({ ...ownedAlone(own), gate: host.gate }))
  // A program that uses Effect keeps its loggers, but the default one must not write the store's warnings to stdout.
  const { access, gate, onHistory, parts } = yield* Effect.provideService(opening, References.LogToStderr, true)
  const changeHolds = (by: number) =>
    Effect.sync(() => {
      holds += by
      onHistory(false)
    })
  const embedded: EmbeddedStore = {
    parts,
    holdHistory: Effect.acquireRelease(changeHolds(1), () => changeHolds(-1)),
    isOwner: () => access()?.role === "owner",
    backupSlot: () => {
      const now = access()
      return now?.role === "owner" ? now.parts.at(-1)?.backupSlot : undefined
    },
    peekTime: () => {
      const now = access()
      return now?.role === "owner" ? now.parts.at(-1)?.peekTime() : undefined
    },
    advanceClock: (ms) => {
      const now = access()
      if (now?.role !== "owner") return false
      for (const part of now.parts) part.advanceClock(ms)
      return true
    }
  }
  const ungatedClients = Effect.suspend(() => {
    const now = access()
    return clientsOf(now?.role === "owner" ? now.parts.map(({ ungated }) => ungated) : parts, {})
  })
  const first = access()
  const startLimitMs = first?.role === "owner" ? first.parts.at(-1)?.startLimitMs : undefined
  gates.set(embedded, { gate, startLimitMs, ungatedClients })
  return { ...withRawMembers(yield* clientsOf(parts, options)), embedded }
})

/** Provides the clients of an embedded store; it is closed with the layer. */
export const layerEmbedded = (options: EmbeddedOptions = {}): Layer.Layer<RawClient | TxnClient, KvError> =>
  Layer.effectContext(Effect.map(makeEmbeddedClient(options), contextOf))
