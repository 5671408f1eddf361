#!/usr/bin/env node
/** `npx reefkv …`: runs a cluster, one of its processes or a server for Deno's clients, and controls clusters. */
import { ctl } from "@reefkv/ctl"
import { dashboardCommand, nodeCommand, runProcess, schedulerCommand, storeCommand } from "@reefkv/process"
import { Command } from "effect/cli"
import { dashboardFiles } from "./dashboardFiles.ts"
import { kvConnect } from "./kvConnect.ts"
import { start } from "./start.ts"

runProcess(
  Command.make("reefkv").pipe(
    Command.withDescription("A transactional key-value store that speaks TiKV's protocol"),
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
