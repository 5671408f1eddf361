/** All commands of the tool. */

import { actAsTool } from "@reefkv/base"
import { Shell } from "@reefkv/node"
import { version } from "@reefkv/wire"
import { Effect, Layer } from "effect"
import { Command, Completions } from "effect/cli"
import { backup } from "./commands/backup.ts"
import { certs } from "./commands/certs.ts"
import { checkIndexes } from "./commands/checkIndexes.ts"
import { checkReferences } from "./commands/checkReferences.ts"
import { collections, row, rows } from "./commands/collections.ts"
import { compare } from "./commands/compare.ts"
import { config } from "./commands/config.ts"
import { consistencyCheck } from "./commands/consistencyCheck.ts"
import { convert } from "./commands/convert.ts"
import { exportLines } from "./commands/export.ts"
import { gc } from "./commands/gc.ts"
import { importLines } from "./commands/import.ts"
import { get, put, remove, scan } from "./commands/keyValue.ts"
import { member } from "./commands/member.ts"
import { merge } from "./commands/merge.ts"
import { addPeer, cancel, operators, removePeer, scatter, transferLeader } from "./commands/operators.ts"
import { makePrompt } from "./commands/prompt.ts"
import { queue, queues } from "./commands/queues.ts"
import { raft } from "./commands/raft.ts"
import { ready } from "./commands/ready.ts"
import { region, regionForKey, regions, split } from "./commands/regions.ts"
import { removeNode } from "./commands/removeNode.ts"
import { restore } from "./commands/restore.ts"
import { salvage } from "./commands/salvage.ts"
import { pause, resume, schedulers } from "./commands/schedulers.ts"
import { sql } from "./commands/sql.ts"
import { status } from "./commands/status.ts"
import { keepStore, label, removeStore, store, stores } from "./commands/stores.ts"
import { token } from "./commands/token.ts"
import { unsafe } from "./commands/unsafe.ts"
import { upgrade } from "./commands/upgrade.ts"
import { versions } from "./commands/versions.ts"
import { connections } from "./connections.ts"
import { root } from "./root.ts"
import { checkRootFlags, refuseGiven } from "./unusedFlags.ts"

/**
 * Returns a function that makes a command refuse a flag of the root command, which it would ignore. At the prompt the
 * flag is accepted, because each line inherits the prompt's flags.
 */
const refusing =
  (isAtPrompt: boolean, name: "data" | "keyspace") =>
  <Name extends string, Input, ContextInput, E, R>(command: Command.Command<Name, Input, ContextInput, E, R>) =>
    Command.provideEffectDiscard(
      command,
      Effect.flatMap(root, (flags) =>
        refuseGiven(
          `cannot be used with ${command.name}, because it would have no effect`,
          isAtPrompt ? {} : { [`--${name}`]: flags[name] }
        )
      )
    )

const groupsOf = (isAtPrompt: boolean) => {
  const withoutKeyspace = refusing(isAtPrompt, "keyspace")
  const withoutData = refusing(isAtPrompt, "data")
  return [
    status,
    {
      group: "Look",
      commands: [
        withoutKeyspace(ready),
        withoutKeyspace(stores),
        withoutKeyspace(store),
        regions,
        region,
        regionForKey,
        withoutKeyspace(raft),
        withoutKeyspace(consistencyCheck),
        withoutKeyspace(operators),
        withoutKeyspace(schedulers)
      ]
    },
    {
      group: "Change the cluster",
      commands: [
        withoutKeyspace(config),
        withoutKeyspace(removeNode),
        withoutKeyspace(removeStore),
        withoutKeyspace(keepStore),
        withoutKeyspace(label),
        withoutKeyspace(member),
        split,
        withoutKeyspace(merge),
        withoutKeyspace(transferLeader),
        withoutKeyspace(addPeer),
        withoutKeyspace(removePeer),
        withoutKeyspace(scatter),
        withoutKeyspace(cancel),
        withoutKeyspace(pause),
        withoutKeyspace(resume),
        gc,
        withoutKeyspace(unsafe)
      ]
    },
    { group: "Set up", commands: [withoutData(withoutKeyspace(certs)), withoutData(token)] },
    {
      group: "Data",
      commands: [
        collections,
        rows,
        row,
        sql,
        queues,
        queue,
        checkIndexes,
        checkReferences,
        backup,
        restore,
        withoutKeyspace(salvage),
        withoutKeyspace(convert),
        withoutData(withoutKeyspace(upgrade)),
        compare,
        exportLines,
        importLines,
        get,
        put,
        remove,
        scan,
        versions
      ]
    }
  ] as const
}

/** The commands that can be typed at the interactive prompt: all except the command that starts the prompt. */
const lines = root.pipe(Command.withSubcommands(groupsOf(true)), (command) =>
  Command.provide(command, (input) => connections(input))
)
const prompt = makePrompt(Completions.fromCommand(lines), Command.runWith(lines, { version }))

const asTool = Layer.effectDiscard(Effect.acquireRelease(Effect.sync(actAsTool), (end) => Effect.sync(end)))

export const ctl = root.pipe(
  Command.withSubcommands([prompt, ...groupsOf(false)]),
  (command) => Command.provide(command, (input) => connections(input)),
  (command) => Command.provide(command, asTool),
  (command) => Command.provideEffectDiscard(command, (input) => checkRootFlags(input)),
  Command.provideEffectDiscard(Shell.use(({ mustFinish }) => mustFinish))
)
