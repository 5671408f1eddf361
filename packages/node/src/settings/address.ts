/** Parses `host:port` from a configuration. */

import { isIPv6 } from "node:net"
import { ConfigProblems } from "@reefkv/server"
import { Effect } from "effect"

export interface HostPort {
  readonly host: string
  readonly port: number
}

const portMax = 65_535

/**
 * Parses `host:port`, where an IPv6 host is written in brackets. Port 0 lets the system choose. `name` is the setting
 * that errors name.
 */
export const parseAddress = (name: string, text: string): Effect.Effect<HostPort, ConfigProblems> => {
  const match = /^(?:\[([0-9a-fA-F:]+)\]|([^:\s]+)):(\d{1,5})$/.exec(text)
  const port = Number(match?.[3])
  if (match === null || port > portMax) {
    return Effect.fail(new ConfigProblems({ problems: [`${name}: expected host:port, got "${text}"`] }))
  }
  return Effect.succeed({ host: match[1] ?? match[2]!, port })
}

/** Formats `host:port`, and puts an IPv6 host in brackets unless it already has them. */
export const addressOf = (host: string, port: number): string =>
  isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`
