import { noteToolWrite } from "@reefkv/process/internal"
import { Effect, Option } from "effect"
import { root } from "./root.ts"

/** For a command that writes. The backup of a directory must learn of that. */
export const noteWrite = Effect.gen(function* () {
  const { data } = yield* root
  if (Option.isSome(data)) yield* noteToolWrite("ctl", data.value)
})
