/** Reads what the holder has written into the folder `archive` of `makePrograms`. */
import { openLocation, readTimeline } from "@reefkv/backup"
import { awaitCondition } from "@reefkv/node/testing"
import { Effect } from "effect"

export const holderIn = async ({ at }, access = {}) =>
  (await Effect.runPromise(Effect.flatMap(openLocation(at("archive"), access), readTimeline))).last.holder

/** Returns a function that waits until the holder has answered a standby's request. */
export const nextAnswer = async (programs, access = {}) => {
  const { turn } = await holderIn(programs, access)
  return () =>
    awaitCondition(
      "an answer",
      () => holderIn(programs, access).then((now) => (now.turn > turn ? now : undefined)),
      60_000
    )
}
