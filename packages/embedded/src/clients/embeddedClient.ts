/** The clients of an embedded store. Closing the scope fails their open calls, and then closes the store. */

import { join } from "node:path"
import {
  type ClientOptions,
  type Clients,
  guardedListener,
  invalidArgument,
  type KvError,
  planOfOption,
  settingsOf,
  unsetOption
} from "@reefkv/client"
import { Memory, shown } from "@reefkv/wire"
import { Effect, References, type Scope } from "effect"
import { checkMustExist } from "../directory/checkMustExist.ts"
import { changeFiles } from "../directory/fileErrors.ts"
import { guestIds } from "../directory/guestFiles.ts"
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
   * How long old versions of transactional data are kept for snapshots, in milliseconds. The default is 10 minutes. If
   * the directory was last opened with a longer time, that time is the default.
   */
  readonly historyMs?: number
  /**
   * The memory available to the whole process, such as `"256MiB"`. Caches and batches are sized to fit. Default: the
   * container's limit.
   */
  readonly memory?: string | number | undefined
  /** Called when damaged data is found. Calls that need it fail; other parts of a large store can still be read. */
  readonly onDamage?: (message: string) => void
  /** Called when the machine's clock was set forward or back. By default, the message goes to `process.emitWarning`. */
  readonly onClockWarning?: (message: string) => void
  /** Called when background work of the store has a problem, such as giving disk space back. Default: the log. */
  readonly onStoreWarning?: (message: string) => void
}

/** The controls that an embedded store offers in addition to its clients. */
export interface EmbeddedStore {
  /**
   * The stores in the directory. The first has the raw keys and the last has the transactions; usually there is only
   * one.
   */
  readonly parts: ReadonlyArray<StorePart>
  /** Pauses garbage collection: no old version is deleted until the scope closes. */
  readonly holdHistory: Effect.Effect<void, never, Scope.Scope>
  /**
   * Advances the clock for timestamps and TTLs by `ms`. Returns false if another process or thread owns the directory.
   */
  readonly advanceClock: (ms: number) => boolean
  /**
   * True if this process owns the directory, false while another process or thread does. An owner loses the ownership
   * only while it has no `open` with the option `backup`.
   */
  readonly isOwner?: () => boolean
  /** Returns the store's backup slot, or undefined if this process does not own the directory. */
  readonly backupSlot?: () => BackupSlot | undefined
  /**
   * Reads the store's time without writing, for background work that must leave an idle store idle. Returns undefined
   * if this process does not own the directory.
   */
  readonly peekTime?: () => PeekedTime | undefined
  readonly gate: WriteGate
  /** See `Tso.startLimitMs`. Undefined if this process did not own the directory when it opened the client. */
  readonly startLimitMs: number | undefined
  /** Clients whose writes bypass the gate, if this process owns the directory. Otherwise they are ordinary clients. */
  readonly ungatedClients: Effect.Effect<Clients, KvError, Scope.Scope>
  /** Further ordinary clients. They serve a half-restored database, which the program's clients refuse. */
  readonly ownClients: Effect.Effect<Clients, KvError, Scope.Scope>
  /** False if no process but the owner has the directory open. */
  readonly mayHaveGuests: Effect.Effect<boolean, KvError>
}

type EmbeddedClient = Clients & { readonly embedded: EmbeddedStore }

export interface Caller extends Pick<HostOptions, "isTool" | "onUpgrade"> {
  /** True if the caller runs a backup whenever it owns the directory, so that it never yields the directory. */
  readonly hasBackup?: boolean
}

export const makeEmbeddedClient = (
  options: EmbeddedOptions,
  caller: Caller = {}
): Effect.Effect<EmbeddedClient, KvError, Scope.Scope> =>
  Effect.flatMap(planOfOption(options.memory, options.directory !== undefined), (plan) =>
    Effect.provideService(openClient(options, options.historyMs, caller), Memory, plan)
  )

/**
 * Opens a client for a tool that inspects another program's directory. It deletes no old versions, and this unlimited
 * history is not saved as the directory's setting. By default, the engine is read from the directory. It does not
 * upgrade a directory of an earlier release.
 */
export const makeToolClient = (
  directory: string,
  given?: string
): Effect.Effect<EmbeddedClient, KvError, Scope.Scope> =>
  Effect.flatMap(
    given === undefined ? engineOfDirectory(join(directory, "store")) : Effect.succeed(given),
    (engine = "sqlite") =>
      openClient({ directory, engine, historyMs: Number.POSITIVE_INFINITY }, undefined, { isTool: true })
  )

const openClient = Effect.fnUntraced(function* (
  options: EmbeddedOptions,
  givenHistoryMs: number | undefined,
  { hasBackup = false, ...caller }: Caller
): Effect.fn.Return<EmbeddedClient, KvError, Scope.Scope> {
  const { directory, historyMs = historyMsDefault } = options
  // Validate `historyMs` now, because GC runs in the background, where its errors are ignored.
  if (!(Number.isSafeInteger(historyMs) && historyMs >= 0) && historyMs !== Number.POSITIVE_INFINITY) {
    return yield* invalidArgument(`historyMs must be a non-negative integer, got ${shown(historyMs)}`)
  }
  yield* checkMustExist(options.mustExist, directory)
  const unset = unsetOption("open", options, { directory: "leave it out to keep the data in memory" })
  if (unset !== undefined && options.engine !== "memory") return yield* unset
  const { timeoutMs } = yield* settingsOf(options)
  const engine = yield* loadEngine(options.engine ?? (directory === undefined ? "memory" : "sqlite"))
  const onStoreWarning = guardedListener("onStoreWarning", options.onStoreWarning)
  let holds = 0
  const host: HostOptions = {
    ...caller,
    engine,
    directory,
    gate: new WriteGate(),
    historyMs: () => (holds > 0 ? Number.POSITIVE_INFINITY : historyMs),
    takeWarning: (message) => {
      onStoreWarning?.(message)
      return onStoreWarning !== undefined
    },
    onDamage: guardedListener("onDamage", options.onDamage) ?? (() => {}),
    onClockWarning:
      guardedListener("onClockWarning", options.onClockWarning) ??
      ((message) => process.emitWarning(`reefkv: ${message}`))
  }
  const opening =
    directory && engine.durable
      ? useDirectory({ ...host, directory, engine, givenHistoryMs, hasBackup }, timeoutMs)
      : Effect.map(openHost(host), (own) => ({ ...ownedAlone(own), gate: host.gate }))
  // Send the default logger to stderr, so that the store's warnings do not end up in the program's stdout. Custom
  // Effect loggers are not affected.
  const { access, gate, onHistory, parts } = yield* Effect.provideService(opening, References.LogToStderr, true)
  const changeHolds = (by: number) =>
    Effect.sync(() => {
      holds += by
      onHistory(false)
    })
  const ungatedClients = Effect.suspend(() => {
    const now = access()
    return clientsOf(now?.role === "owner" ? now.parts.map(({ ungated }) => ungated) : parts, {})
  })
  const first = access()
  const startLimitMs = first?.role === "owner" ? first.parts.at(-1)?.startLimitMs : undefined
  const mayHaveGuests =
    directory && engine.durable
      ? changeFiles(`cannot read ${directory}`, () => guestIds(directory).length > 0)
      : Effect.succeed(false)
  const embedded: EmbeddedStore = {
    parts,
    gate,
    startLimitMs,
    ungatedClients,
    ownClients: clientsOf(parts, options),
    mayHaveGuests,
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
  return { ...(yield* clientsOf(parts, options)), embedded }
})
