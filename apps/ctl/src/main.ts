/** `bun run ctl …`: inspects and changes a cluster. */
import { ctlWith } from "@reefkv/ctl/internal"
import { runProcess } from "@reefkv/process"
import { layerQueueControl } from "@reefkv/process/internal"
import { Command } from "effect/cli"

const ctl = ctlWith(async () => (await import("reefkv/internal")).rowFiles)
runProcess(
  Command.provide(
    ctl,
    layerQueueControl(() => import("reefkv/internal"))
  )
)
