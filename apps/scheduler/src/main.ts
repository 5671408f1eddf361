/** `bun run scheduler`: runs one scheduler. */
import { dashboardFiles } from "@reefkv/app-dashboard/assets"
import { runProcess, schedulerCommand } from "@reefkv/node"

runProcess(schedulerCommand(process.env, dashboardFiles))
