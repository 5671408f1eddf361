/**
 * Checks that no two schedulers would issue timestamps: a member must not serve by its lease once another member leads
 * a later term.
 */
import type { Checker, Cluster, Host } from "@reefkv/sim"
import type { raft_serverpb } from "@reefkv/wire"
import { isFromLeader } from "./messages.ts"

export class SchedulerLeases implements Checker {
  private readonly cluster: Cluster
  private latest: { readonly host: Host; readonly term: number } | undefined

  constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  onRaftMessage({ message }: raft_serverpb.RaftMessage, from: Host): void {
    if (message === undefined || !isFromLeader(message) || message.term <= (this.latest?.term ?? 0)) return
    if (this.cluster.group?.hosts.includes(from)) this.latest = { host: from, term: message.term }
  }

  check(): void {
    const { cluster, latest } = this
    if (latest === undefined) return
    for (const { host, running, tenure } of cluster.group?.processes ?? []) {
      if (tenure === undefined || host === latest.host || host.paused) continue
      const term = running?.now()?.raftTerm
      if (term === undefined || term >= latest.term) continue
      cluster.world.fail(
        `${host.name} would issue timestamps in term ${term}, but ${latest.host.name} was elected in term ${latest.term}`
      )
    }
  }
}
