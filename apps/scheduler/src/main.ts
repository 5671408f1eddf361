/** `bun run scheduler`: runs one scheduler. */
import { dashboardFiles } from "@reefkv/app-dashboard/assets"
import { runProcess, schedulerCommand } from "@reefkv/process"
import { layerQueueControl } from "@reefkv/process/internal"
import { Command } from "effect/cli"

runProcess(
  Command.provide(
    schedulerCommand(process.env, dashboardFiles),
    layerQueueControl(() => import("reefkv/internal"))
  )
)
