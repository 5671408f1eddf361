/** A directory whose restore was interrupted opens, so that the restore can continue. It must not look whole. */
import type { EmbeddedStore } from "@reefkv/client/embedded"
import { runCall } from "@reefkv/client/parts"
import { pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { OnEvent } from "./common/events.ts"

/** The record of `restoreMark.ts` in the package `backup`, which `open` must not load. */
const markName = "restore"
const answerMs = 2_000
const repeatsMax = 2

const sourceOf = (text: string): unknown => (JSON.parse(text) as { readonly from?: unknown }).from

export const warnIfHalfRestored = async ({ parts }: EmbeddedStore, onEvent: OnEvent): Promise<void> => {
  const read = parts.at(-1)?.pd.updateBackupState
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
  onEvent({
    type: "half-restored",
    message: `the database is not whole: its restore from ${sourceOf(mark.text)} is not finished. Run that restore again, or use a new directory`
  })
}
