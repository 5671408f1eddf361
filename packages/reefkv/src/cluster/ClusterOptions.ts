/** The option `cluster` of `open`. */
export interface ClusterOptions {
  /** The address of this machine. With `host:port` its scheduler has another port than 2379. */
  readonly host: string | undefined
  /** The hosts of the first nodes, usually three, as an array or with commas. A later node lists some that run. */
  readonly peers: string | ReadonlyArray<string> | undefined
}
