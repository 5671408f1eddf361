/**
 * Proves that keys are served. For each of the scheduler's regions it sends the leader a read without keys. A leader
 * answers that only with a lease or after a quorum has confirmed it.
 */
import { kvrpcpb, metapb, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { PdStore } from "../pdFormats.ts"
import type { Replica } from "../raft/Replica.ts"
import type { ClusterAccess } from "./ClusterAccess.ts"
import { allKeys, type HexRange, overlapSearch, without } from "./ranges.ts"
import type { Situation } from "./situation.ts"

const answerMs = 3_000
const readsAtOnce = 64
const { V1, V2 } = kvrpcpb.APIVersion

export class Serving {
  /** The ranges that have answered. They add up over the rounds, because a busy cluster never stops splitting. */
  private proven: Array<HexRange> = []
  private apiVersion: kvrpcpb.APIVersion = V1
  private readonly access: ClusterAccess

  constructor(access: ClusterAccess) {
    this.access = access
  }

  get provenCount(): number {
    return this.proven.length
  }

  /** Call this after a region was forced, because its keys may have had another region before. */
  forget(): void {
    this.proven = []
  }

  /** Asks the regions that have not answered yet. Returns why keys outside `holes` are not served, if there are any. */
  readonly check = Effect.fnUntraced(
    { self: this },
    function* ({ known, left, replicas }: Situation, holes: ReadonlyArray<HexRange>) {
      const regions = known.map((region) => ({ region, start: region.start_key, end: region.end_key }))
      const open = () => without(allKeys, [...this.proven, ...holes])
      const leaders = Map.groupBy(
        replicas.filter(({ replica }) => replica.role === "leader"),
        ({ replica }) => replica.id
      )
      const stores = new Map(left.map((one) => [one.store.id, one]))
      const whyNotServed = Effect.fnUntraced(
        { self: this },
        function* ({ region, ...range }: (typeof regions)[number]) {
          const [leader] = leaders.get(region.id)?.sort((a, b) => b.replica.term - a.replica.term) ?? []
          const store = leader && stores.get(leader.storeId)
          if (leader === undefined || store === undefined) return [`region ${region.id} has no leader`]
          const { conf_ver, version } = leader.replica.epoch
          // Clients find a region through the scheduler.
          if (region.epoch.version !== version || (region.epoch.conf_ver ?? 0) < conf_ver) {
            return [`the scheduler has no current report of region ${region.id}`]
          }
          const problem = yield* this.read(store, leader.replica)
          if (problem !== undefined) return [`region ${region.id} answers no read: ${problem}`]
          this.proven.push(range)
          return []
        }
      )
      const asked = new Set(open().flatMap(overlapSearch(regions)))
      const reasons = (yield* Effect.forEach(asked, whyNotServed, { concurrency: readsAtOnce })).flat()
      const unproven = open()
      if (unproven.length === 0) return []
      const gaps = unproven.map(({ end, start }) => `the scheduler knows no region from "${start}" to "${end}" (hex)`)
      return reasons.length > 0 ? reasons : gaps
    }
  )

  /** Returns undefined if the leader has answered, and otherwise the problem. */
  private read(store: PdStore, { epoch, id, peer_id }: Replica): Effect.Effect<string | undefined> {
    const send = (apiVersion: kvrpcpb.APIVersion) => {
      const context = kvrpcpb.Context.create({
        apiVersion,
        regionId: id,
        regionEpoch: { confVer: epoch.conf_ver, version: epoch.version },
        peer: metapb.Peer.create({ id: peer_id, storeId: store.store.id })
      })
      const request = kvrpcpb.RawBatchGetRequest.create({ context })
      return Effect.tap(this.access.call(store, services.Tikv.methods.RawBatchGet, request, answerMs), ({ pairs }) =>
        Effect.sync(() => {
          if (pairs.length === 0) this.apiVersion = apiVersion
        })
      )
    }
    const { apiVersion } = this
    // The only pair that a read without keys can return is a refusal. Every store accepts either V1 or V2.
    return send(apiVersion).pipe(
      Effect.flatMap((answer) =>
        answer.pairs.length === 0 ? Effect.succeed(answer) : send(apiVersion === V1 ? V2 : V1)
      ),
      Effect.match({
        onSuccess: ({ pairs: [refusal], regionError }) =>
          regionError?.message ?? (refusal && (refusal.error?.abort ?? "refused")),
        onFailure: ({ message }) => message
      })
    )
  }
}
