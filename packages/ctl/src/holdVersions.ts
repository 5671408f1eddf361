/**
 * Keeps the stores from deleting the versions that a backup reads: a safe point of its own, which expires an hour after the last
 * sign of life. So an interrupted backup can go on within an hour.
 */
import { makeGrpcChannel } from "@reefkv/grpc"
import { type Method, pdpb, services } from "@reefkv/wire"
import { Effect, Schedule } from "effect"
import { cannotGoOn, type Hold } from "./backup/Site.ts"
import { CtlError } from "./CtlError.ts"
import { root } from "./root.ts"

const ttlSeconds = 3_600n
const renewEvery = "5 minutes"
const answerMs = 10_000

const call = Effect.fnUntraced(function* <Request, Response>(
  address: string,
  method: Method<Request, Response>,
  request: Request
) {
  const channel = yield* makeGrpcChannel(address)
  return yield* channel
    .unary(method, request, { timeoutMs: answerMs })
    .pipe(Effect.mapError(({ message }) => new CtlError({ message: `${address}: ${message}`, reason: "unavailable" })))
}, Effect.scoped)

const plain = (address: string): string =>
  address
    .trim()
    .replace(/^https?:\/\//, "")
    .replace(/\/+$/, "")

/** The leader of the schedulers, as the first one that answers knows it. */
export const findLeader = Effect.gen(function* () {
  const [first = "", ...others] = (yield* root).pd.split(",").map(plain)
  const ask = (address: string) => call(address, services.PD.methods.GetMembers, pdpb.GetMembersRequest.create())
  const { header, leader } = yield* others.reduce((found, other) => Effect.catch(found, () => ask(other)), ask(first))
  return { address: plain(leader?.clientUrls[0] ?? first), clusterId: header?.clusterId ?? 0n }
})

/** `since`: the timestamp of the backup before, if there is one. */
export const holdVersions = Effect.fnUntraced(function* (
  { address, clusterId }: Effect.Success<typeof findLeader>,
  timestamp: bigint,
  since: bigint | undefined
) {
  const update = Effect.fnUntraced(function* (ttl: bigint, safePoint = timestamp, of = timestamp) {
    const header = pdpb.RequestHeader.create({ clusterId })
    const serviceId = new TextEncoder().encode(`reefkv-backup-${of}`)
    const request = pdpb.UpdateServiceGCSafePointRequest.create({ header, serviceId, ttl, safePoint })
    const answer = yield* call(address, services.PD.methods.UpdateServiceGCSafePoint, request)
    const refusal = answer.header?.error?.message ?? ""
    return refusal === "" ? answer.minSafePoint : yield* new CtlError({ message: `${address}: ${refusal}` })
  })
  const hasAllSince = since !== undefined && (yield* update(ttlSeconds, since)) <= since
  const first = hasAllSince ? since : timestamp
  if (!hasAllSince && (yield* update(ttlSeconds)) > timestamp) {
    return yield* new CtlError({ message: cannotGoOn })
  }
  yield* Effect.forkScoped(Effect.repeat(Effect.ignore(update(ttlSeconds, first)), Schedule.spaced(renewEvery)))
  const release: Hold["release"] = Effect.fnUntraced(function* (keepSeconds) {
    yield* Effect.ignore(update(BigInt(keepSeconds)))
    if (since !== undefined) yield* Effect.ignore(update(0n, since, since))
  })
  const hold: Hold = { hasAllSince, release }
  return hold
})
