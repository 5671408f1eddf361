/** TLS for the playground, with the certificates of one folder. Without a folder there is none. */

import { StartError } from "@reefkv/node"
import { filesIn, makeCertificateSet, makeTls, Security } from "@reefkv/rpc"
import { Effect, Option } from "effect"

const certificateDays = 365
const client = "client"

/** The settings of the scheduler and of each store. */
export const securitySettings = (folder: string | undefined): Readonly<Record<string, string>> => {
  if (folder === undefined) return {}
  const { ca, cert, key } = filesIn(folder, "server")
  return { "security.ca-path": ca, "security.cert-path": cert, "security.key-path": key }
}

/** Makes the certificates that are absent, and uses those of the client for all connections of `program`. */
export const withClientOf =
  (folder: Option.Option<string>) =>
  <A, E, R>(program: Effect.Effect<A, E, R>) =>
    Effect.gen(function* () {
      if (Option.isNone(folder)) return yield* program
      const failed = (error: unknown) => new StartError({ message: `--tls: ${(error as Error).message}` })
      const set = { hosts: [], clients: [client], days: certificateDays }
      yield* Effect.tryPromise({ try: () => makeCertificateSet(folder.value, set), catch: failed })
      const tls = yield* Effect.mapError(makeTls(filesIn(folder.value, client)), failed)
      return yield* Effect.provideService(program, Security, { tls })
    })

/** What programs and `ctl` need to connect. */
export const tlsLines = (folder: Option.Option<string>): ReadonlyArray<string> => {
  if (Option.isNone(folder)) return []
  const { ca, cert, key } = filesIn(folder.value, client)
  return [
    "It uses TLS. For ctl, set these variables; other clients have options for the same files, such as curl's --cacert, --cert, --key:",
    `  export REEFKV_CA=${ca} REEFKV_CERT=${cert} REEFKV_KEY=${key}`
  ]
}
