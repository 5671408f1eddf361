/**
 * The configuration keys of a node: the keys of a store, plus [schedule]. The [node] section replaces the address and
 * directory keys of the store and the scheduler.
 */
import { choice, durationMs, integer, type Key, list, text } from "./key.ts"
import { schedulerKeys } from "./schedulerKeys.ts"
import { storeKeys } from "./storeKeys.ts"

const { log, raftstore, security, server, storage, tracing } = storeKeys
const { dataDir: _, ...storageWithoutDirectory } = storage

/**
 * Defines a port key whose default becomes 0 if `node.host` has a non-default port. Such a node probably shares its
 * machine with other nodes, which cannot all use the usual ports.
 */
const port = (name: string, usual: number, doc: string): Key<number> => ({
  ...integer(usual, `${doc} 0 chooses a free port. If node.host has another port than 2379, the default is 0.`),
  resolve: (given) => Number(given[name] ?? (/^(\[.*\]|[^:]*):(?!2379$)\d+$/.test(String(given.host)) ? 0 : usual))
})

export const nodeKeys = {
  node: {
    dataDir: text(
      "data/node",
      "The data directory, which holds the folders scheduler and store. It is created if it does not exist. The short flag is --data."
    ),
    host: text(
      "127.0.0.1",
      "The address of this machine. Write host:port if its scheduler must use another port than 2379. The short flag is --host."
    ),
    listen: text(
      "",
      "The address on which the node listens, such as 0.0.0.0, if that is not node.host. Others still connect to node.host. Write host:port if the scheduler's port differs too. The short flag is --listen."
    ),
    probeAddr: text(
      "",
      "The host:port for the probes of an orchestrator: GET /live and GET /ready, in plain HTTP without a client certificate. The answers tell nothing but health. The short flag is --probe-addr."
    ),
    peers: list(
      [],
      "The addresses of the nodes that create the cluster. Give each of them the same list. Without it, this node creates a cluster alone. A node that joins later lists running nodes. If it lists three or more and not itself, it is an extra node, which can be stopped for good at any time. The short flag is --peers."
    ),
    schedulers: choice(
      ["3", "5"],
      "3",
      "The number of nodes that are members of the scheduler group. The other nodes are standbys."
    ),
    replaceAfterMs: durationMs(
      30_000,
      "A standby replaces a member of the scheduler group that has been silent for this long, but for at least 3s. 0s turns this off."
    ),
    stores: integer(
      1,
      "The number of stores on this machine. Each store uses about one core and has its own cache of storage.cache-size. Each additional store is a process that uses the next ports and the folder store-2, store-3 and so on. The short flag is --stores."
    ),
    dashboardNames: list(
      [],
      "Additional host names under which browsers may reach the dashboard, for example through a proxy."
    ),
    storePort: port("storePort", 20_160, "The port of the store."),
    statusPort: port("statusPort", 20_180, "The store's port for /status, /metrics and /config.")
  },
  server: { labels: server.labels, gracefulShutdownTimeoutMs: server.gracefulShutdownTimeoutMs },
  storage: storageWithoutDirectory,
  log,
  tracing,
  security,
  raftstore,
  backup: schedulerKeys.backup,
  recovery: {
    ...storeKeys.recovery,
    clusterId: text(
      "",
      "Set this only after the schedulers' data is lost on all nodes. The nodes then create a new scheduler group for the cluster with this id."
    )
  },
  schedule: schedulerKeys.schedule
}
