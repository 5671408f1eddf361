/**
 * The rule for every listener: beyond loopback, it authenticates its clients, unless the user has allowed the opposite
 * with `insecure`. Each server applies the rule before it opens a port or writes a file. The port for health probes is
 * the only exception, because its answers reveal nothing but health.
 */

/**
 * True if `host` or `host:port` is certainly a loopback address. Names other than `localhost` do not count, because they
 * may resolve to any address.
 */
export const isLoopback = (address: string): boolean =>
  /^((localhost|127(\.(25[0-5]|(2[0-4]|1\d|[1-9])?\d)){3}|\[::1\])(:\d+)?|::1)$/i.test(address)

export interface Listener {
  /** Each is `host` or `host:port`. */
  readonly addresses: ReadonlyArray<string>
  /** The CA that must have signed a client's certificate, or the token that a client must send. Empty counts as absent. */
  readonly credential: string | undefined
  readonly insecure: boolean | undefined
}

/** Returns the first address at which the listener must not start, or undefined if it may start. */
export const unprotectedAddress = ({ addresses, credential, insecure }: Listener): string | undefined =>
  credential || insecure === true ? undefined : addresses.find((address) => !isLoopback(address))

/** The first sentence of each refusal. The server adds its own ways to authenticate clients. */
export const unprotectedText = (address: string): string =>
  `${address} is not a loopback address, so other machines could read and change all data`
