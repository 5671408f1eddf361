/** The part of `debugpb.Debug`, TiKV's service for tikv-ctl, that this store answers. */
import type { RouterService } from "@reefkv/core"
import { type Binding, GrpcCode, unary } from "@reefkv/rpc"
import { debugpb, epochOf, services } from "@reefkv/wire"
import { untilAnswered } from "./unaryCommands.ts"

const { methods } = services.Debug

/**
 * `CheckRegionConsistency` starts a comparison of a region's replicas, and returns once the check is in the Raft log.
 * The results appear on the status ports of the region's stores.
 */
export const debugBindings = (router: RouterService): ReadonlyArray<Binding> => [
  unary(methods.CheckRegionConsistency, ({ regionId }, reply) => {
    const region = router.region(regionId)?.region
    if (region === undefined) {
      reply.fail(GrpcCode.notFound, `region ${regionId} has no peer on this store`)
      return undefined
    }
    const header = { regionId, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
    router.admin({ header, command: { type: "consistencyCheck" } }, (done) => {
      if (done._tag === "AdminDone") reply.send(debugpb.RegionConsistencyCheckResponse.create())
      else reply.fail(GrpcCode.failedPrecondition, `region ${regionId}: ${done._tag}`)
    })
    return untilAnswered
  })
]
