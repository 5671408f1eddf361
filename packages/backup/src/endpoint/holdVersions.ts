/**
 * Keeps the stores from deleting the versions that a backup reads: a safe point of its own, which expires an hour after the last
 * sign of life. So an interrupted backup can go on within an hour.
 */
import type { PdClient } from "@reefkv/client/internal"
import { pdpb, services, terminalLine } from "@reefkv/wire"
import { Console, Effect, Schedule } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { cannotGoOn, type Hold } from "./BackupEndpoint.ts"
import { answerDeadline } from "./schedulerCalls.ts"

const ttlSeconds = 3_600n
const renewEvery = "5 minutes"

/** `since`: the timestamp of the backup before, if there is one. */
export const holdVersions = Effect.fnUntraced(function* (pd: PdClient, timestamp: bigint, since: bigint | undefined) {
  const update = Effect.fnUntraced(function* (ttl: bigint, safePoint = timestamp, of = timestamp) {
    const serviceId = new TextEncoder().encode(`reefkv-backup-${of}`)
    const request = pdpb.UpdateServiceGCSafePointRequest.create({ serviceId, ttl, safePoint })
    const answer = yield* pd.call(services.PD.methods.UpdateServiceGCSafePoint, request, yield* answerDeadline)
    const refusal = answer.header?.error?.message ?? ""
    return refusal === "" ? answer.minSafePoint : yield* new BackupError({ message: `the scheduler: ${refusal}` })
  })
  /** A backup is of use also if this fails. */
  const tryUpdate = (...change: Parameters<typeof update>) =>
    Effect.catch(Effect.asVoid(update(...change)), ({ message }) =>
      Console.error(`warning: the backup's hold on old versions was not updated: ${terminalLine(message)}`)
    )
  const hasAllSince = since !== undefined && (yield* update(ttlSeconds, since)) <= since
  const first = hasAllSince ? since : timestamp
  if (!hasAllSince && (yield* update(ttlSeconds)) > timestamp) {
    return yield* new BackupError({ message: cannotGoOn })
  }
  yield* Effect.forkScoped(Effect.repeat(tryUpdate(ttlSeconds, first), Schedule.spaced(renewEvery)))
  const release: Hold["release"] = Effect.fnUntraced(function* (keepSeconds) {
    yield* tryUpdate(BigInt(keepSeconds))
    if (since !== undefined) yield* tryUpdate(0n, since, since)
  })
  const hold: Hold = { hasAllSince, release }
  return hold
})
