/** Sets up TLS and access control for all ports and connections of a process, from its section [security]. */
import { ConfigProblems, keyName, type securityKeys, type Values } from "@reefkv/config"
import { expandHome } from "@reefkv/disk/internal"
import { makeTls, Security, type Tls, type TlsFiles } from "@reefkv/grpc"
import { PortAccess } from "@reefkv/server"
import { shownPath } from "@reefkv/wire/internal"
import { Console, Effect, Layer } from "effect"
import { isLoopback } from "../settings/address.ts"
import type { CheckedServer } from "./checkedTls.ts"
import { makeClients } from "./rights.ts"
import { type WatchedSecurity, watchSecurity } from "./securityNotices.ts"

export type SecurityValues = Values<{ readonly security: typeof securityKeys }>["security"]

const problem = (text: string) => new ConfigProblems({ problems: [text] })
const given = (path: string): string | undefined => (path === "" ? undefined : expandHome(path))

/** The certificates of the servers that run in this process, with the key of their files. */
const running = new Map<Tls, string>()

const serverTls = Effect.fnUntraced(function* (loaded: Tls, filesKey: string, server: CheckedServer) {
  // Load the checks lazily, because only servers with TLS need them.
  const { makeCheckedTls } = yield* Effect.promise(() => import("./checkedTls.ts"))
  const tls = yield* makeCheckedTls(loaded, server)
  running.set(tls, filesKey)
  yield* Effect.addFinalizer(() => Effect.sync(() => running.delete(tls)))
  return tls
})

/** The certificates for a node's own requests. They are its server's, so that a refused renewal is not used here. */
const followingServer = (loaded: Tls, filesKey: string): Tls => ({
  current: () => ([...running].find(([, key]) => key === filesKey)?.[0] ?? loaded).current()
})

/**
 * Makes the layer for TLS and access control. A server passes `address`, at which others reach it. Problems with its
 * security files are then reported in the status and the log.
 */
export const securityLayer = (
  values: SecurityValues,
  address?: string,
  { isAlone = false } = {}
): Layer.Layer<never, ConfigProblems> =>
  Layer.unwrap(
    Effect.gen(function* () {
      const { caPath, certAllowedCn, certPath, keyPath, rightsPath, tokenKeyPath } = values
      const [ca, cert, key] = ["caPath", "certPath", "keyPath"].map((name) => keyName("security", name))
      if (certPath === "" && (caPath !== "" || keyPath !== "")) {
        return yield* problem(
          `${cert}: without it the ports have no TLS; set it, or remove ${caPath === "" ? key : ca}`
        )
      }
      if (certPath !== "" && keyPath === "") return yield* problem(`${key}: the certificate needs its private key`)
      const ofClients = Object.entries({ certAllowedCn, rightsPath, tokenKeyPath }).find(([, { length }]) => length > 0)
      if (ofClients !== undefined && caPath === "") {
        return yield* problem(
          `${keyName("security", ofClients[0])}: needs ${ca}, because only certificates that a CA has signed prove a name`
        )
      }
      if (certPath === "") return Layer.empty
      const files: TlsFiles = { ca: given(caPath), cert: given(certPath), key: given(keyPath) }
      const loaded = yield* makeTls(files, { logsChanges: false }).pipe(
        Effect.mapError(({ message }) => problem(`security: ${message}`))
      )
      const filesKey = JSON.stringify(files)
      const checked =
        address === undefined
          ? undefined
          : yield* serverTls(loaded, filesKey, { address, certPath: shownPath(certPath), isAlone })
      const tls = checked ?? followingServer(loaded, filesKey)
      const security = Layer.succeed(Security, { tls })
      const watching = (ofRights: WatchedSecurity["ofRights"]) =>
        address === undefined
          ? Layer.empty
          : Layer.effectDiscard(
              watchSecurity({
                tls,
                address,
                endWarningMs: values.certEndWarningMs,
                ofRights: () => [...(checked?.notices() ?? []), ...ofRights()]
              })
            )
      if (ofClients === undefined)
        return Layer.merge(
          security,
          watching(() => [])
        )
      const { clients, notices } = yield* makeClients({
        tls,
        allowedNames: certAllowedCn.length === 0 ? undefined : new Set(certAllowedCn),
        rightsPath: given(rightsPath),
        tokenKeyPath: given(tokenKeyPath)
      }).pipe(Effect.mapError((message) => problem(`security: ${message}`)))
      return Layer.mergeAll(security, Layer.succeed(PortAccess, { clients }), watching(notices))
    })
  )

/**
 * Describes for the user who can connect to a process's addresses (`host:port`), and who can read and change the data
 * there. Empty addresses are ignored, because they are not served.
 */
export const describeReach = (
  { caPath, certPath, tokenKeyPath }: SecurityValues,
  addresses: ReadonlyArray<string>
): { readonly isWarning: boolean; readonly text: string } => {
  const open = addresses.find((address) => address !== "" && !isLoopback(address))
  if (open === undefined) return { isWarning: false, text: "only this machine can connect; server.addr changes that" }
  if (certPath === "") {
    const text = `other machines can connect to ${open}, and read and change all data: set security.ca-path, cert-path and key-path`
    return { isWarning: true, text }
  }
  return caPath === ""
    ? { isWarning: true, text: "clients need no certificate to read and change all data: set security.ca-path" }
    : {
        isWarning: false,
        text: `other machines can connect with a certificate of the CA${tokenKeyPath === "" ? "" : " or a token"}`
      }
}

export const tellReach = (values: SecurityValues, addresses: ReadonlyArray<string>): Effect.Effect<void> => {
  const { isWarning, text } = describeReach(values, addresses)
  return isWarning ? Effect.logWarning(text) : Console.log(text)
}
