/** `compare <other>`: checks whether two databases have the same data. */

import { existsSync, realpathSync } from "node:fs"
import { plural } from "@reefkv/backup"
import { expandHome } from "@reefkv/base"
import { textFlag } from "@reefkv/node"
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { withCtlErrors } from "../backup/withCtlErrors.ts"
import { CtlError } from "../CtlError.ts"
import { bytesJson, showBytes } from "../keys.ts"
import { backups, directoryEndpoint, openEndpoint } from "../openEndpoint.ts"
import { addressesIn } from "../PdApi.ts"
import { Progress } from "../Progress.ts"
import { print, root } from "../root.ts"

export const compare = Command.make(
  "compare",
  {
    other: Argument.String("other").pipe(
      Argument.withDescription("The directory of the other database, or the address of its scheduler as host:port")
    ),
    otherKeyspace: textFlag("other-keyspace").pipe(
      Flag.withDescription("The keyspace of the other cluster, if it has API version v2. The default is DEFAULT"),
      Flag.optional
    )
  },
  Effect.fnUntraced(
    function* ({ other, otherKeyspace: keyspace }) {
      const flags = yield* root
      const path = expandHome(other)
      const isCluster = !existsSync(path) && addressesIn(other).some((one) => /:\d+$/.test(one))
      if (!isCluster && Option.isSome(keyspace)) {
        return yield* new CtlError({ message: `--other-keyspace: ${other} is not a cluster`, exitCode: 2 })
      }
      const { compareData, connectEndpoint } = yield* backups
      const there = isCluster
        ? yield* connectEndpoint({ endpoints: addressesIn(other), keyspace: Option.getOrUndefined(keyspace) })
        : yield* directoryEndpoint(path)
      const here = yield* openEndpoint()
      const own = Option.getOrElse(flags.data, () => flags.pd)
      // Refuse to compare a database with itself, where "all equal" would prove nothing. This happens easily without
      // --pd, because the default address often points to the old cluster.
      const isItself = Option.isSome(flags.data)
        ? !isCluster && realpathSync(own) === realpathSync(path)
        : isCluster &&
          here.clusterId === there.clusterId &&
          here.data.form.keyspace?.id === there.data.form.keyspace?.id
      if (isItself) return yield* new CtlError({ message: `${own} and ${other} are the same database`, exitCode: 2 })
      const progress = new Progress("compare")
      const { differences, first, keys } = yield* compareData([here.data, there.data], (count) =>
        progress.count(plural(count, "key"))
      )
      progress.end()
      const texts = { "only-here": `only in ${own}`, "only-there": `only in ${other}`, differs: "differs" }
      const lines = first.map(({ key, kind, problem }) => `${kind} key ${showBytes(key)}: ${texts[problem]}`)
      const named = first.map(({ key, ...rest }) => ({ ...rest, ...bytesJson("key", key) }))
      const sum = `${plural(keys, "key")} compared, ${differences === 0 ? "all equal" : plural(differences, "difference")}`
      yield* print({ keys, differences, first: named }, () => [...lines, sum].join("\n"))
      if (differences > 0) return yield* new CtlError({ message: "" })
    },
    Effect.scoped,
    withCtlErrors
  )
).pipe(
  Command.withDescription(
    "Compare all keys and values with those of another database, and name the first differences. The exit code is 1 if there are any"
  ),
  Command.withExamples([{ command: "ctl compare shop.db", description: "Compare the cluster with a directory" }])
)
