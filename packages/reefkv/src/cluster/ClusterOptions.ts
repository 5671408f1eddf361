/** The option `cluster` of `open`. */
export interface ClusterOptions {
  /**
   * The address of this machine. Write `host:port` to use a scheduler port other than 2379, for example to run several
   * nodes on one machine.
   */
  readonly host: string | undefined
  /**
   * The address on which the node listens, such as `0.0.0.0`, if that is not `host`. Other nodes and clients still
   * connect to `host`.
   */
  readonly listen?: string | undefined
  /**
   * The `host:port` for the probes of an orchestrator: `GET /live` and `GET /ready`, in plain HTTP without a client
   * certificate. The responses reveal nothing but the node's health.
   */
  readonly probeAddr?: string | undefined
  /**
   * The addresses of the initial nodes, usually three, as an array or separated by commas. Further instances use the
   * same list. Such an instance holds no data as long as the listed nodes can hold it, so it can be stopped at any
   * time. An instance that adds its own address to the list takes a share of the data, and must stay.
   */
  readonly peers: string | ReadonlyArray<string> | undefined
  /**
   * The cluster's certificate authority, and a server certificate with its private key. Each is the path or the content
   * of a PEM file.
   */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string } | undefined
  /**
   * Allows addresses other than loopback without `tls`. Every machine that can reach them can then read and change all
   * data.
   */
  readonly insecure?: boolean
  /**
   * How long `open` waits for the cluster to be ready, in milliseconds. The first start needs all `peers`. An upgrade of
   * the files does not count. Default 2 minutes.
   */
  readonly startTimeoutMs?: number
  /**
   * Further settings of `reefkv node`, with the names and values of its flags:
   * `{ "node.store-port": 20161, "log.level": "info" }`.
   */
  readonly settings?: Readonly<Record<string, string | number | boolean>>
}
