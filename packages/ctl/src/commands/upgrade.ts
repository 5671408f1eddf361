/** `upgrade <directory>`: brings a stopped data directory of an earlier release to today's format. */
import { existsSync } from "node:fs"
import { join, resolve } from "node:path"
import { expandHome } from "@reefkv/base"
import { runtimeProblem } from "@reefkv/engine"
import { terminalLine } from "@reefkv/wire"
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError, onFile } from "../CtlError.ts"
import { Progress } from "../Progress.ts"
import { print } from "../root.ts"

export const upgrade = Command.make(
  "upgrade",
  {
    directory: Argument.String("directory").pipe(
      Argument.withDescription("The directory of a stopped store, scheduler, node or embedded database"),
      Argument.map(expandHome)
    )
  },
  Effect.fnUntraced(function* (input) {
    if (input.directory === "") return yield* new CtlError({ message: "name the directory", exitCode: 2 })
    const problem = runtimeProblem()
    if (problem !== undefined) return yield* new CtlError({ message: problem })
    const directory = resolve(input.directory)
    const { foldersOf, upgradeDirectory } = yield* onFile(directory, () => import("@reefkv/embedded/tools"))
    const folders = yield* onFile(directory, async () => foldersOf(directory))
    if (!folders.some((folder) => ["engine", "data.db"].some((name) => existsSync(join(folder, name))))) {
      return yield* new CtlError({ message: `${directory} is not a data directory` })
    }
    const bar = new Progress("upgrading")
    const upgraded = yield* Effect.ensuring(
      upgradeDirectory(directory, { onProgress: ({ percent }) => Effect.sync(() => bar.show(percent, 100, "")) }),
      Effect.sync(() => bar.end())
    )
    const result = upgraded ? "is upgraded. Earlier releases cannot open it any more" : "needs no upgrade"
    yield* print({ directory, upgraded }, () => terminalLine(`${directory} ${result}.`))
  })
).pipe(
  Command.withDescription(
    "Upgrade the files of an earlier release, as a program or a server does at its start. After an interruption, run it again"
  )
)
