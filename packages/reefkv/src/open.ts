/** Opens a database: in this process, or on a cluster. */
import { connect as connectStore, open as openStore } from "@reefkv/client"
import { type OnEvent, warn } from "./common/events.ts"
import { checkOptions } from "./common/options.ts"
import { type Database, makeDatabase } from "./Database.ts"

export interface CommonOptions {
  /** Milliseconds until a call fails, with everything that it tries again. Default 15,000. */
  readonly timeoutMs?: number
  /** Gets what happens in the background. Default: failures are warnings of the process. */
  readonly onEvent?: OnEvent
}

export interface OpenOptions extends CommonOptions {
  /** The directory of the store, created if absent. Only one process at a time can open it. Without it data is in memory. */
  readonly directory?: string
  /** How long old versions are kept for snapshots, in milliseconds. Default 10 minutes. */
  readonly historyMs?: number
}

export interface ConnectOptions extends CommonOptions {
  /**
   * How long to look for the cluster, in milliseconds. Default 10,000, but half a second if all addresses refuse connections. Set it
   * to wait for a cluster that is being started.
   */
  readonly connectTimeoutMs?: number
  /** Default: that of the cluster. A cluster with `V1` has either transactional data or raw bytes. */
  readonly apiVersion?: "V1" | "V2"
  /** With `V2`; default `DEFAULT`. */
  readonly keyspace?: string
  /**
   * Sends traces of a sample of the requests to an OpenTelemetry collector:
   * `{ url: "http://127.0.0.1:4318/v1/traces" }`. `ratio` is the share of requests, 0.01 by default.
   */
  readonly tracing?: { readonly url: string; readonly ratio?: number }
  /** For a cluster with TLS. */
  readonly tls?: TlsOptions
  /** For a cluster that gives rights by tokens: one, or a function that returns a new one each time the last one has expired. */
  readonly token?: string | (() => string | Promise<string>)
}

/** Each is the path of a PEM file, or its content. Files are read again when they change. */
export interface TlsOptions {
  /** The authority that signed the cluster's certificates. Default: those that the system trusts. */
  readonly ca?: string
  /** The certificate of this program and its key, for a cluster that demands one. */
  readonly cert?: string
  readonly key?: string
}

/**
 * How long writes rely on what they have read of the indexes. Each process reads it twice in that time if it writes, and an index that
 * is added waits twice for that time. All programs of a cluster must have the same.
 */
const clusterLeaseMs = 5_000
/** Reading it costs less in process. */
const embeddedLeaseMs = 200

/**
 * `open()` opens a database in memory, `open("some/directory")` one with files in that directory. Rejects with KvError.
 */
export const open = async (directoryOrOptions?: string | OpenOptions): Promise<Database> => {
  const options =
    typeof directoryOrOptions === "string" ? { directory: directoryOrOptions } : (directoryOrOptions ?? {})
  checkOptions("open", options, ["directory", "historyMs", "onEvent", "timeoutMs"])
  const { onEvent = warn, ...storeOptions } = options
  const store = await openStore({
    ...storeOptions,
    onDamage: (message) => onEvent({ type: "damaged", message }),
    onClockWarning: (message) => onEvent({ type: "clock-set", message })
  })
  const { newestNow } = store.txnClient
  return makeDatabase(store, { leaseMs: embeddedLeaseMs, onEvent, newestNow })
}

/** Connects to a cluster by the address of its scheduler, like `"127.0.0.1:2379"`. */
export const connect = async (
  endpoints: string | ReadonlyArray<string>,
  options: ConnectOptions = {}
): Promise<Database> => {
  checkOptions("connect", options, [
    "apiVersion",
    "connectTimeoutMs",
    "keyspace",
    "onEvent",
    "timeoutMs",
    "tls",
    "token",
    "tracing"
  ])
  const { onEvent = warn, ...storeOptions } = options
  return makeDatabase(await connectStore(endpoints, storeOptions), { leaseMs: clusterLeaseMs, onEvent })
}
