import { KvError, type NetworkClientOptions } from "@reefkv/client"
import { makeTls, makeTokenSource, Security } from "@reefkv/grpc"
import { Effect } from "effect"
import { askReports } from "./askLeader.ts"

/** Returns the effect that reads the reports of a cluster's backups, with the options of a client of that cluster. */
export const makeReportReader = Effect.fnUntraced(
  function* (options: Pick<NetworkClientOptions, "endpoints" | "tls" | "token">) {
    const addresses = [options.endpoints].flat().flatMap((text) => text.split(",").map((one) => one.trim()))
    const tls = options.tls && (yield* makeTls(options.tls))
    const token = options.token === undefined ? undefined : yield* makeTokenSource(options.token)
    const read = Effect.provideService(askReports(addresses.filter((one) => one !== "")), Security, { tls, token })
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
