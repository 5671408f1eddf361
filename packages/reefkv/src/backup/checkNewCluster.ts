/** Makes `open` with `cluster` and a plain backup refuse a new cluster beside an archive that has data. */
import { checkNewDatabase, connectEndpoint, hasMarks, openLocation } from "@reefkv/backup"
import { recordsOf } from "@reefkv/backup/reports"
import type { Kv, NetworkClientOptions } from "@reefkv/client"
import { endpointsOf, runCall, withSecurity } from "@reefkv/client"
import { codeOf, errorIn } from "@reefkv/database"
import { Effect } from "effect"
import type { checkBackup } from "./checkBackup.ts"

/** Fails with `unavailable` if the cluster or the archive does not answer, so that the caller can try again. */
export const checkNewCluster = (
  store: Kv,
  client: NetworkClientOptions,
  { location, secrets }: ReturnType<typeof checkBackup>
): Promise<void> => {
  const check = Effect.gen(function* () {
    // A cluster that has written to an archive needs no further connections.
    const pd = store.txnClient.scheduler.pd
    if (pd !== undefined && (yield* hasMarks({ records: recordsOf(pd) }))) return
    const connect = connectEndpoint({ endpoints: endpointsOf(client.endpoints) ?? [] })
    const endpoint = yield* withSecurity({ ...client, onCertificateWarning: () => {} }, connect)
    yield* checkNewDatabase(endpoint, yield* openLocation(location, secrets))
  })
  return runCall(
    Effect.mapError(Effect.scoped(check), (error) => {
      const isAway = error.reason === "unavailable" || error.reason === "deadline"
      return errorIn("open: backup", error.message, isAway ? "unavailable" : "refused", codeOf(error))
    })
  )
}
