/**
 * Keeps GC from deleting the versions that a backup reads. The backup sets a service safe point of its own, which
 * expires an hour after its last renewal. An interrupted backup can therefore resume within an hour.
 */
import type { PdClient } from "@reefkv/client"
import { pdpb, services, terminalLine } from "@reefkv/wire"
import { Console, Effect, Schedule } from "effect"
import { BackupError } from "../common/BackupError.ts"
import { cannotGoOn, type Hold } from "./BackupEndpoint.ts"
import { answerDeadline } from "./schedulerCalls.ts"

const ttlSeconds = 3_600n
const renewEvery = "5 minutes"

/**
 * Sets the safe point for a backup at `timestamp`, and renews it until the scope closes. For an incremental backup,
 * `since` is the timestamp of the previous backup.
 */
export const holdVersions = Effect.fnUntraced(function* (pd: PdClient, timestamp: bigint, since: bigint | undefined) {
  const update = Effect.fnUntraced(function* (ttl: bigint, safePoint = timestamp, of = timestamp) {
    const serviceId = new TextEncoder().encode(`reefkv-backup-${of}`)
    const request = pdpb.UpdateServiceGCSafePointRequest.create({ serviceId, ttl, safePoint })
    const answer = yield* pd.call(services.PD.methods.UpdateServiceGCSafePoint, request, yield* answerDeadline)
    const refusal = answer.header?.error?.message ?? ""
    return refusal === "" ? answer.minSafePoint : yield* new BackupError({ message: `the scheduler: ${refusal}` })
  })
  /** Updates the safe point, but only warns if that fails, because the backup is still useful. */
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
