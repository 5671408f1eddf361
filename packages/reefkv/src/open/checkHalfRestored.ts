/**
 * A directory whose restore was interrupted must not look whole. If a user has begun that restore, the directory opens with a
 * warning, so that `db.restore` can continue. If `restoreIfEmpty` has begun it, no user knows of it, so the directory is refused.
 */
import type { EmbeddedStore } from "@reefkv/client/embedded"
import { runCall } from "@reefkv/client/parts"
import { errorIn } from "@reefkv/database/internal"
import type { OnEvent } from "@reefkv/database/internal/api"
import { pdpb } from "@reefkv/wire"
import { Effect } from "effect"

/** The record of `restoreMark.ts` in the package `backup`, which `open` must not load. */
const markName = "restore"
const answerMs = 2_000
const repeatsMax = 2

interface Mark {
  readonly from?: unknown
  readonly isAutomatic?: unknown
}

/** It closes the store if it rejects. */
export const checkHalfRestored = async (
  store: { readonly embedded: EmbeddedStore; close(): Promise<void> },
  onEvent: OnEvent
): Promise<void> => {
  const read = store.embedded.parts.at(-1)?.pd.updateBackupState
  if (read === undefined) return
  const request = pdpb.UpdateBackupStateRequest.create({ listPrefixes: [markName] })
  const reading = Effect.clockWith((clock) => read(request, Number(clock.monotonicTimeNanosUnsafe()) / 1e6 + answerMs))
  // The owner of a shared directory may be ending, and another process then answers. A failure must not fail `open`.
  const records = await runCall(Effect.retry(reading, { times: repeatsMax })).catch((error: unknown) => {
    onEvent({ type: "failed", work: "the check for an unfinished restore at each open", error })
    return []
  })
  const mark = records.find(({ name }) => name === markName)
  if (mark === undefined) return
  const { from, isAutomatic } = JSON.parse(mark.text) as Mark
  const problem = `the database is incomplete: its restore from ${from} is not finished`
  if (isAutomatic === true) {
    await store.close()
    const advice = "Let it finish, or repeat it with `reefkv ctl restore` or the option restoreIfEmpty"
    throw errorIn("open", `${problem}. ${advice}`, "refused")
  }
  onEvent({ type: "half-restored", message: `${problem}. Run that restore again, or use a new directory` })
}
