/** `bun run ctl …`: inspects and changes a cluster. */
import { ctlWith } from "@reefkv/ctl/internal"
import { runProcess } from "@reefkv/process"

runProcess(ctlWith(async () => (await import("reefkv/internal")).rowFiles))
