/** The option `cluster` of `open`. */
export interface ClusterOptions {
  /** The address of this machine. With `host:port` its scheduler has another port than 2379, so that several fit on one machine. */
  readonly host: string | undefined
  /** The hosts of the first nodes, usually three, as an array or with commas. A later node lists some that run. */
  readonly peers: string | ReadonlyArray<string> | undefined
  /** The authority of the cluster, and a server's certificate with its key. Each is the path of a PEM file, or its content. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string } | undefined
  /** Allows addresses beyond loopback without `tls`. Every machine that reaches them can then read and change all data. */
  readonly insecure?: boolean
  /** How long `open` waits until the cluster serves, in milliseconds. The first start needs all `peers`. Default 2 minutes. */
  readonly startTimeoutMs?: number
  /** Other keys of `reefkv node`, named and written as its flags: `{ "node.store-port": 20161, "log.level": "info" }`. */
  readonly settings?: Readonly<Record<string, string | number | boolean>>
}
