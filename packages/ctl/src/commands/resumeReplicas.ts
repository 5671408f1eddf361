/**
 * `unsafe resume-replicas`: resumes replicas that release 0.6 or older halted because they differed from their leader.
 */

import { plural } from "@reefkv/backup"
import { resumeHalted } from "@reefkv/core"
import { textFlag } from "@reefkv/node"
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { withStopped } from "../raft/stopped.ts"
import { print } from "../root.ts"

export const resumeReplicas = Command.make(
  "resume-replicas",
  { dataDir: textFlag("data-dir").pipe(Flag.withDescription("The directory of a stopped store")) },
  Effect.fnUntraced(function* ({ dataDir }) {
    const ids = yield* withStopped(dataDir, ({ engine }) => resumeHalted(engine))
    yield* print({ region_ids: ids }, () =>
      ids.length === 0
        ? "nothing was changed: no replica of this store was halted for differing from its leader"
        : `${plural(ids.length, "replica")} will run again at the next start, of region ${ids.join(", ")}. Then run \`ctl consistency-check\``
    )
  })
).pipe(
  Command.withDescription(
    "Resume the replicas of a stopped store that release 0.6 or older has halted because they differed from their leader. Their data is not verified"
  )
)
