/** The configuration keys of a node: those of a store and [schedule]. [node] takes the place of their addresses and directories. */
import { choice, durationMs, integer, type Key, list, text } from "./key.ts"
import { schedulerKeys } from "./schedulerKeys.ts"
import { storeKeys } from "./storeKeys.ts"

const { log, raftstore, security, server, storage, tracing } = storeKeys
const { dataDir: _, ...storageWithoutDirectory } = storage

/** Nodes that share a host differ in the port of `host`, and cannot all have the usual other ports. */
const port = (name: string, usual: number, doc: string): Key<number> => ({
  ...integer(usual, `${doc} 0 lets the system choose, and is the default if node.host has another port than 2379.`),
  resolve: (given) => Number(given[name] ?? (/^(\[.*\]|[^:]*):(?!2379$)\d+$/.test(String(given.host)) ? 0 : usual))
})

export const nodeKeys = {
  node: {
    dataDir: text("data/node", "The directory for the folders scheduler and store; created if absent. Short: --data."),
    host: text(
      "127.0.0.1",
      "The address of this machine; host:port gives its scheduler another port than 2379. Short: --host."
    ),
    peers: list(
      [],
      "The nodes that found the cluster, the same list on each; empty means this one alone. For a later node: any that run. Short: --peers."
    ),
    schedulers: choice(["3", "5"], "3", "How many nodes hold the group of schedulers. The others are standbys."),
    replaceAfterMs: durationMs(
      30_000,
      "A scheduler that has been silent for this long, and at least 3s, loses its seat to a standby; 0s means never."
    ),
    stores: integer(
      1,
      "Stores on this machine. One uses about one core, and has its own storage.cache-size. Further ones are processes with the folders store-2, store-3, … and the next ports. Short: --stores."
    ),
    dashboardNames: list([], "Further host names under which browsers reach the dashboard, as through a proxy."),
    storePort: port("storePort", 20_160, "The port of the store."),
    statusPort: port("statusPort", 20_180, "The store's port for /status, /metrics and /config.")
  },
  server: { labels: server.labels, gracefulShutdownTimeoutMs: server.gracefulShutdownTimeoutMs },
  storage: storageWithoutDirectory,
  log,
  tracing,
  security,
  raftstore,
  recovery: {
    clusterId: text(
      "",
      "If the schedulers' data is lost on all nodes: the id of the cluster, whose group of schedulers is then founded anew."
    )
  },
  schedule: schedulerKeys.schedule
}
