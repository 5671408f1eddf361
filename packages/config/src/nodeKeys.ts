/** The configuration keys of a node: those of a store and [schedule]. [node] takes the place of their addresses and directories. */
import { integer, list, text } from "./key.ts"
import { schedulerKeys } from "./schedulerKeys.ts"
import { storeKeys } from "./storeKeys.ts"

const { log, raftstore, security, server, storage, tracing } = storeKeys
const { dataDir: _, ...storageWithoutDirectory } = storage

export const nodeKeys = {
  node: {
    dataDir: text("data/node", "The directory for the folders scheduler and store; created if absent. Short: --data."),
    host: text(
      "127.0.0.1",
      "The address of this machine; host:port gives its scheduler another port than 2379. Short: --host."
    ),
    peers: list(
      [],
      "The hosts of the nodes that run schedulers; empty means this one alone. Other nodes run only a store. Short: --peers."
    ),
    storePort: integer(20_160, "The port of the store."),
    statusPort: integer(20_180, "The store's port for /status, /metrics and /config.")
  },
  server: { labels: server.labels, gracefulShutdownTimeoutMs: server.gracefulShutdownTimeoutMs },
  storage: storageWithoutDirectory,
  log,
  tracing,
  security,
  raftstore,
  schedule: schedulerKeys.schedule
}
