/**
 * Makes `open` refuse a directory whose automatic restore was interrupted, because no user knows about that restore. If
 * a user began the restore, the directory opens so that `db.restore` can continue, and the client refuses other calls.
 */

import { runCall } from "@reefkv/client"
import type { OnEvent } from "@reefkv/database"
import { errorIn } from "@reefkv/database"
import type { EmbeddedStore } from "@reefkv/embedded"
import { pdpb, restoreRecordName } from "@reefkv/wire"
import { Effect } from "effect"

const markName = restoreRecordName()
const answerMs = 2_000
const repeatsMax = 2

interface Mark {
  readonly from?: unknown
  readonly isAutomatic?: unknown
}

/** Closes the store before it rejects. */
export const checkHalfRestored = async (
  store: { readonly embedded: EmbeddedStore; close(): Promise<void> },
  onEvent: OnEvent
): Promise<void> => {
  const read = store.embedded.parts.at(-1)?.pd.updateBackupState
  if (read === undefined) return
  const request = pdpb.UpdateBackupStateRequest.create({ listPrefixes: [markName] })
  const reading = Effect.clockWith((clock) => read(request, Number(clock.monotonicTimeNanosUnsafe()) / 1e6 + answerMs))
  // Retry, because the owner of a shared directory may be exiting, and another process then takes over. If the read
  // still fails, only report it, so that `open` succeeds.
  const records = await runCall(Effect.retry(reading, { times: repeatsMax })).catch((error: unknown) => {
    onEvent({ type: "failed", work: "the check for an unfinished restore at each open", error })
    return []
  })
  const mark = records.find(({ name }) => name === markName)
  if (mark === undefined) return
  const { from, isAutomatic } = JSON.parse(mark.text) as Mark
  const problem = `its restore from ${from} is not finished`
  if (isAutomatic === true) {
    await store.close()
    const advice = "Let it finish, or repeat it with `reefkv ctl restore` or the option restoreIfEmpty"
    throw errorIn("open", `the database is incomplete: ${problem}. ${advice}`, "refused")
  }
}
