/** `bun run ctl …`: inspects and changes a cluster. */
import { ctl } from "@reefkv/ctl"
import { runProcess } from "@reefkv/node"

runProcess(ctl)
