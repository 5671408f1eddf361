/** The options of `connect`. */
import type { CommonOptions } from "./CommonOptions.ts"

export interface ConnectOptions extends CommonOptions {
  /**
   * How long `connect` tries to reach the cluster, in milliseconds. The default is 10,000, or half a second if all
   * addresses refuse the connection. Set this option to wait for a cluster that is still starting.
   */
  readonly connectTimeoutMs?: number
  /**
   * By default the client asks the cluster for its API version. A `V1` cluster holds either transactional data or raw
   * keys, but not both.
   */
  readonly apiVersion?: "V1" | "V2"
  /** The keyspace to use with API version `V2`. Default `DEFAULT`. */
  readonly keyspace?: string
  /**
   * Turns on garbage collection for a TiKV cluster, which deletes old versions only if a client asks for it. The client
   * then does so in the background, and keeps the versions of this many milliseconds: 60,000 or more. Give the option
   * to all processes, because any of them may do the work; the longest time counts. Versions that backups, TiCDC or a
   * TiDB still need are kept. A failure is reported as the event `failed`. A ReefKV cluster collects garbage by itself,
   * after its `gc-life-time`.
   */
  readonly tikvHistoryMs?: number | undefined
  /**
   * Sends traces of a sample of the requests to an OpenTelemetry collector:
   * `{ url: "http://127.0.0.1:4318/v1/traces" }`. `ratio` is the share of requests, 0.01 by default.
   */
  readonly tracing?: { readonly url: string; readonly ratio?: number }
  /** The certificates for a cluster that uses TLS. */
  readonly tls?: TlsOptions
  /**
   * The access token, for a cluster that grants rights by tokens. If you pass a function, the client calls it for a new
   * token whenever the last token has expired.
   */
  readonly token?: string | (() => string | Promise<string>)
}

/** Each option is the path or the content of a PEM file. Files are read again when they change. */
export interface TlsOptions {
  /**
   * The certificate authority that signed the cluster's certificates. By default the system's authorities are trusted.
   */
  readonly ca?: string
  /** The client certificate, for a cluster that requires one. `key` is its private key. */
  readonly cert?: string
  readonly key?: string
}

export const connectOptionNames = [
  "apiVersion",
  "connectTimeoutMs",
  "isolation",
  "keyspace",
  "onEvent",
  "slowMs",
  "tikvHistoryMs",
  "timeoutMs",
  "tls",
  "token",
  "tracing"
]
