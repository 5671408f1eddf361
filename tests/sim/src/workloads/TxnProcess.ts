/**
 * A simulated process that runs the transactional client of packages/client on its own host. The process can be killed
 * at any moment. Its pending calls then never return, and its locks stay behind.
 */
import type { ClientOptions, KvError, TxnClientService } from "@reefkv/client"
import type { Cluster } from "@reefkv/sim"
import { Host, makeSimTxnClient } from "@reefkv/sim"
import { Effect, Exit, type Result } from "effect"

export class TxnProcess {
  readonly host: Host
  /** See `feedOver`. Set it before the first call. */
  feedLostMs: number | undefined
  private readonly cluster: Cluster
  private readonly options: Partial<ClientOptions>
  private readonly hasFullFeed: boolean
  private client: TxnClientService | undefined
  private waiting: Array<(client: TxnClientService) => void> = []

  constructor(cluster: Cluster, name: string, options: Partial<ClientOptions>, hasFullFeed = false) {
    this.host = new Host(cluster.world, name)
    this.cluster = cluster
    // Workloads that test serializable transactions ask for them. All others test the commit at the weaker level.
    this.options = { isolation: "snapshot", ...options }
    this.hasFullFeed = hasFullFeed
  }

  /** Runs `use` with the process's client, and passes the result to `ended`. Starts the process first if it is down. */
  run<A>(
    what: string,
    use: (client: TxnClientService) => Effect.Effect<A, KvError>,
    ended: (result: Result.Result<A, KvError>) => void
  ): void {
    const { host } = this
    const { world } = this.cluster
    const begin = (client: TxnClientService): void => {
      host.fork(Effect.result(use(client))).addObserver((exit) => {
        if (Exit.isSuccess(exit)) ended(exit.value)
        else world.fail(`${host.name}: ${what}: ${exit.cause}`)
      })
    }
    const { client } = this
    if (client !== undefined) {
      world.after(0, host, () => begin(client))
      return
    }
    this.waiting.push(begin)
    if (host.phase === "down") this.start()
  }

  kill(): void {
    this.host.kill()
    this.client = undefined
    this.waiting = []
  }

  private start(): void {
    const { cluster, host } = this
    const wires = {
      host,
      scheduler: cluster.scheduler,
      rpc: cluster.rpc,
      hasFullFeed: this.hasFullFeed,
      feedLostMs: this.feedLostMs,
      hostOf: (storeId: number) => cluster.storeOf(storeId)?.host
    }
    host.start(makeSimTxnClient(wires, this.options), {
      onStarted: (client) => {
        this.client = client
        for (const begin of this.waiting.splice(0)) begin(client)
      },
      onFailure: (cause) => cluster.world.fail(`${host.name} cannot start: ${cause}`)
    })
  }
}
