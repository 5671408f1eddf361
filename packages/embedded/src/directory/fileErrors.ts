import { KvError, type KvErrorCode } from "@reefkv/client"
import { messageOf } from "@reefkv/wire"
import { Effect } from "effect"

/** The error of an `open` that will fail again until the user changes something. */
export const cannotOpen = (directory: string | undefined, why: string, cause?: unknown, code?: KvErrorCode): KvError =>
  new KvError({ reason: "refused", code, message: `cannot open the store in ${directory}: ${why}`, cause })

/** Runs `change`. If it throws, the message of the error begins with `problem`. */
export const changeFiles = <A>(problem: string, change: () => A): Effect.Effect<A, KvError> =>
  Effect.try({
    try: change,
    catch: (cause) =>
      new KvError({
        reason: "refused",
        message: `${problem}: ${messageOf(cause)}`,
        cause
      })
  })
