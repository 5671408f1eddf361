#!/usr/bin/env node
/** `npx reefkv …`: runs a cluster, one of its processes or a server for Deno's clients, and controls clusters. */
import { ctl } from "@reefkv/ctl"
import { whyNodeIsTooOld } from "@reefkv/database"
import {
  dashboardCommand,
  furtherStoreCommand,
  listenForNodeStop,
  nodeCommand,
  runProcess,
  schedulerCommand,
  storeCommand
} from "@reefkv/node"
import { Command } from "effect/cli"
import { dashboardFiles } from "./dashboardFiles.ts"
import { kvConnect } from "./kvConnect.ts"
import { start } from "./start.ts"

const tooOld = whyNodeIsTooOld()
// Allow `--version` on an old Node, because an installation from git runs it to build the package, even if only Bun
// will use the package.
if (tooOld !== undefined && process.argv[2] !== "--version") {
  console.error(`error: ${tooOld}`)
  process.exit(1)
}

// Handle this internal command separately, so that the help does not list it.
if (process.argv[2] === furtherStoreCommand.name)
  runProcess(Command.make("reefkv").pipe(Command.withSubcommands([furtherStoreCommand])), listenForNodeStop)
else
  runProcess(
    Command.make("reefkv").pipe(
      Command.withDescription("ReefKV is a transactional key-value store that speaks TiKV's protocol"),
      Command.withSubcommands([
        start,
        nodeCommand(process.env, dashboardFiles()),
        schedulerCommand(process.env, dashboardFiles()),
        storeCommand(process.env),
        ctl,
        dashboardCommand(dashboardFiles()),
        kvConnect
      ])
    )
  )
