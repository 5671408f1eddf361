/**
 * Who can reach the ports of a node, a store or a scheduler. `checkReach` applies the rule for listeners, and must run
 * before the process opens a port or writes to its data directory.
 */

import { expandHome } from "@reefkv/base"
import { readMarkerFile } from "@reefkv/engine"
import { ConfigProblems } from "@reefkv/server"
import { isLoopback, unprotectedAddress, unprotectedText } from "@reefkv/wire"
import { Console, Effect, Result } from "effect"
import type { SecurityValues } from "./security.ts"

export interface Reach {
  /** The addresses on which the process listens. */
  readonly addresses: ReadonlyArray<string>
  /** The known addresses of the cluster's servers, for the command that makes their certificate. */
  readonly servers: ReadonlyArray<string>
  /** The folders of the process's engines. If one has data, the process already belongs to a cluster. */
  readonly folders: ReadonlyArray<string>
}

/** Returns the host of `host:port`, which may follow a scheme or the `name=` of a member. */
const hostOf = (address: string): string => address.replace(/^.*[=/]|:\d+$|[[\]]/g, "")

const certificateCommands = (servers: ReadonlyArray<string>): ReadonlyArray<string> => {
  const hosts = new Set(
    servers.map(hostOf).filter((host) => !["", "0.0.0.0", "::"].includes(host) && !isLoopback(host))
  )
  return [
    `  reefkv ctl certs /etc/reefkv --hosts ${[...hosts].join() || "HOST,HOST,HOST"} --clients admin`,
    "  export REEFKV_SECURITY_CA_PATH=/etc/reefkv/ca.pem",
    "  export REEFKV_SECURITY_CERT_PATH=/etc/reefkv/server.pem",
    "  export REEFKV_SECURITY_KEY_PATH=/etc/reefkv/server-key.pem"
  ]
}

/** A folder that cannot be read counts as new. It only changes the advice, and a later step of the start reports it. */
const hasData = (folder: string): boolean =>
  Result.getOrUndefined(Result.try(() => readMarkerFile(expandHome(folder)))) !== undefined

const adviceFor = ({ folders, servers }: Reach): ReadonlyArray<string> =>
  folders.some(hasData)
    ? [
        "This directory already has data. If its cluster runs without TLS, add --insecure to keep it so.",
        "A change to TLS needs all nodes stopped. Then start each with security.ca-path, cert-path and key-path, whose files `reefkv ctl certs` makes.",
        "If the cluster already has TLS, those three settings are missing here."
      ]
    : [
        "For a new cluster, make certificates once, with the addresses of all servers. Copy the three files to each machine, and name them there:",
        ...certificateCommands(servers),
        "For a cluster without TLS, on a network that you trust, add --insecure."
      ]

const withoutCa =
  "security.cert-path: without security.ca-path, every client is accepted. Set security.ca-path, and give each client a certificate or a token. To encrypt without authentication, add --insecure"

/** Refuses a process that would accept every client without having been told to. */
export const checkReach = ({ caPath, certPath, insecure }: SecurityValues, reach: Reach) =>
  Effect.suspend((): Effect.Effect<void, ConfigProblems> => {
    // This applies on loopback too, because an operator who sets a certificate expects the ports to be protected.
    if (certPath !== "" && caPath === "" && !insecure) return Effect.fail(new ConfigProblems({ problems: [withoutCa] }))
    const open = unprotectedAddress({ addresses: reach.addresses, credential: caPath, insecure })
    if (open === undefined) return Effect.void
    return Effect.fail(new ConfigProblems({ problems: [`${unprotectedText(open)}.`, ...adviceFor(reach)] }))
  })

/** Prints who can connect to a process that has started. */
export const tellReach = (
  { caPath, tokenKeyPath }: SecurityValues,
  addresses: ReadonlyArray<string>
): Effect.Effect<void> => {
  if (addresses.every(isLoopback)) return Console.log("only this machine can connect; server.addr changes that")
  const withToken = tokenKeyPath === "" ? "" : " or a token"
  return Console.log(
    `other machines can connect ${caPath === "" ? "without authentication (--insecure)" : `with a certificate of the CA${withToken}`}`
  )
}
