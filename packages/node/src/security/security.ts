/** Sets up TLS and access control for all ports and connections of a process, from its section [security]. */

import { expandHome } from "@reefkv/base"
import { makeTls, Security, type Tls, type TlsFiles } from "@reefkv/rpc"
import { ConfigProblems, keyName, PortAccess, type securityKeys, type Values } from "@reefkv/server"
import { shownPath } from "@reefkv/wire"
import { Effect, Layer } from "effect"
import type { CheckedServer } from "./checkedTls.ts"
import { makeClients } from "./rights.ts"
import { type WatchedSecurity, watchSecurity } from "./securityNotices.ts"

export type SecurityValues = Values<{ readonly security: typeof securityKeys }>["security"]

const problem = (text: string) => new ConfigProblems({ problems: [text] })
/** A file may not be mounted yet or be in the middle of a renewal, and a wrong clock makes a certificate seem expired. */
const unusableFile = (text: string) => new ConfigProblems({ problems: [`security: ${text}`], mayPass: true })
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
        Effect.mapError(({ message }) => unusableFile(message))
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
      }).pipe(Effect.mapError(unusableFile))
      return Layer.mergeAll(security, Layer.succeed(PortAccess, { clients }), watching(notices))
    })
  )
