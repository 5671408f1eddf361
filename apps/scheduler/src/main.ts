/** `bun run scheduler`: runs one scheduler. */
import { dashboardFiles } from "@reefkv/app-dashboard/assets"
import { runProcess, schedulerCommand } from "@reefkv/process"

runProcess(schedulerCommand(process.env, dashboardFiles))
