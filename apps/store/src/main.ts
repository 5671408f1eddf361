/** `bun run store`: runs one store. */
import { runProcess, storeCommand } from "@reefkv/node"

runProcess(storeCommand(process.env))
