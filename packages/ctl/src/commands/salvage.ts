/** `salvage <directory>`: copies the readable data of the damaged database at `--data` into a new directory. */

import { expandHome } from "@reefkv/base"
import { runtimeProblem, withoutSalvageAdvice } from "@reefkv/engine"
import { apiVersions } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CtlError, onFile } from "../CtlError.ts"
import { root } from "../root.ts"

/**
 * Removes the advice to run a salvage from an engine's error, because it is useless when the salvage itself has failed.
 */
const withoutOwnAdvice = <E extends { readonly message: string }>(error: E): E | CtlError => {
  const message = withoutSalvageAdvice(error.message)
  return message === error.message ? error : new CtlError({ message })
}

export const salvage = Command.make(
  "salvage",
  {
    directory: Argument.String("directory").pipe(
      Argument.withDescription("A new or empty directory for the copy"),
      Argument.map(expandHome)
    ),
    apiVersion: Flag.Literals("api-version", ["v1", "v1ttl", "v2", "dual"]).pipe(
      Flag.withDescription("The API version of a node's store. It is used only if the store's own record is lost"),
      Flag.optional
    )
  },
  Effect.fnUntraced(function* ({ apiVersion, directory }) {
    const { data } = yield* root
    if (Option.isNone(data) || directory === "") {
      return yield* new CtlError({ message: "name both directories: ctl --data DAMAGED salvage NEW", exitCode: 2 })
    }
    const problem = runtimeProblem()
    if (problem !== undefined) return yield* new CtlError({ message: problem })
    const { runSalvage } = yield* onFile(data.value, () => import("../salvage/runSalvage.ts"))
    yield* runSalvage(
      data.value,
      directory,
      apiVersions.find((one) => Option.contains(apiVersion, one.toLowerCase()))
    ).pipe(Effect.mapError(withoutOwnAdvice))
  })
).pipe(
  Command.withDescription(
    "Copy all readable data of the stopped database or single node at --data into a new directory, and list what is lost. The exit code is 4 if anything is lost or doubtful, and otherwise 1 if a part could not be verified"
  ),
  Command.withExamples([
    {
      command: "ctl --data app.db salvage saved.db",
      description: "Save the intact rows of app.db, without changing it"
    }
  ])
)
