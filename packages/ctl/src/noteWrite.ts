import { noteToolWrite } from "@reefkv/node"
import { Effect, Option } from "effect"
import { root } from "./root.ts"

/** Records that this command writes to the `--data` directory, so that the directory's backup learns of the write. */
export const noteWrite = Effect.gen(function* () {
  const { data } = yield* root
  if (Option.isSome(data)) yield* noteToolWrite("ctl", data.value)
})
