/**
 * Connects the scheduler's client over gRPC. This is separate from PdClient.ts, which uses no sockets so that the
 * simulator can run it in a browser.
 */
import { addressOf, defaultPdTimes, isAddress, makeGrpcChannel, makePdConnection, Security } from "@reefkv/rpc"
import { Effect, type Scope } from "effect"
import { invalidArgument, type KvError } from "../contract/KvError.ts"
import { type PdClient, pdClientOver } from "./PdClient.ts"

/**
 * The keepalive settings. A NAT or firewall can drop a connection without a reset, and only a failed ping then makes
 * the channel reconnect. PD closes a connection whose pings are less than 5 s apart. The ping timeout equals that of
 * one attempt of a call, so a scheduler that answers calls in time also answers pings in time.
 */
const keepalive = { keepaliveMs: 10_000, keepaliveTimeoutMs: defaultPdTimes.attemptMs }

export interface PdClientOptions {
  /** The scheduler addresses, as `host:port` with or without `http://`. At least one is required. */
  readonly endpoints: ReadonlyArray<string>
  /** How long `makePdClient` looks for a leader. */
  readonly timeoutMs: number
  /**
   * How long it looks for a leader if all endpoints refuse connections, which probably means that no cluster runs
   * there.
   */
  readonly refusedMs: number
  /** Whether the connections keep the process alive. See GrpcChannelOptions. */
  readonly keepsProcess: boolean
}

export const makePdClient = Effect.fnUntraced(function* (
  options: PdClientOptions
): Effect.fn.Return<PdClient, KvError, Scope.Scope> {
  const given = [...new Set(options.endpoints.map(addressOf))]
  const badEndpoint = given.find((address) => !isAddress(address))
  const expected = "expected for example 127.0.0.1:2379"
  if (given.length === 0) return yield* invalidArgument(`no scheduler endpoint was given; ${expected}`)
  if (badEndpoint !== undefined) {
    return yield* invalidArgument(`${JSON.stringify(badEndpoint)} is not a scheduler endpoint; ${expected}`)
  }
  const connection = yield* makePdConnection({
    endpoints: given,
    connect: (address) =>
      makeGrpcChannel(address, {
        ...keepalive,
        reconnectBackoffMs: 50,
        reconnectBackoffMaxMs: 1_000,
        keepsProcess: options.keepsProcess
      })
  })
  return yield* pdClientOver(connection, { ...options, renewToken: (yield* Security).token?.renew })
})
