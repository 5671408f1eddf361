import { KvError, type NetworkClientOptions } from "@reefkv/client"
import { makeTls, makeTokenSource, Security } from "@reefkv/rpc"
import { Effect } from "effect"
import { askLeader, askReports } from "./askLeader.ts"

type ClientOptions = Pick<NetworkClientOptions, "endpoints" | "tls" | "token">

/** The timeout of a flush request. It is longer than the 8 seconds within which the leader answers. */
const flushAnswerMs = 10_000

/**
 * Returns an effect that runs the request `ask` with a client's endpoints, TLS settings and token. If the request is
 * denied and the token can be renewed, it is retried once.
 */
const asClient = Effect.fnUntraced(
  function* <A>(options: ClientOptions, ask: (addresses: ReadonlyArray<string>) => Effect.Effect<A, KvError>) {
    const addresses = [options.endpoints].flat().flatMap((text) => text.split(",").map((one) => one.trim()))
    const tls = options.tls && (yield* makeTls(options.tls))
    const token = options.token === undefined ? undefined : yield* makeTokenSource(options.token)
    const read = Effect.provideService(ask(addresses.filter((one) => one !== "")), Security, { tls, token })
    if (token?.renew === undefined) return read
    const renew = Effect.mapError(token.renew, ({ message }) => new KvError({ reason: "denied", message }))
    return Effect.catchIf(
      read,
      ({ reason }) => reason === "denied",
      () => Effect.andThen(renew, read)
    )
  },
  Effect.mapError(({ message }) => new KvError({ reason: "denied", message }))
)

export const makeReportReader = (options: ClientOptions) => asClient(options, askReports)

export const flushClusterBackup = (options: ClientOptions): Effect.Effect<void, KvError> =>
  asClient(options, (addresses) =>
    askLeader(addresses, { method: "POST", path: "/backups/flush", timeoutMs: flushAnswerMs })
  ).pipe(Effect.flatten, Effect.asVoid)
