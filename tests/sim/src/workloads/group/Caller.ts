/**
 * A client of the scheduler group that does not look for the leader. It stays with one member until a call fails, and
 * sometimes switches at random. Followers and deposed leaders therefore get requests too.
 */
import { type GrpcChannel, GrpcCode, type GrpcError, isNotLeader, notConnected } from "@reefkv/rpc"
import type { Host, Rng } from "@reefkv/sim"
import { memberChannel } from "@reefkv/sim"
import { type Method, pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { Run } from "../../Run.ts"

/**
 * The timeout of a call. It is longer than most pauses, so that a paused member's answer still arrives after it
 * resumes.
 */
const timeoutMs = 1_500
const wander = 0.15

/** Returns true if the error proves that the request had no effect. */
export const isRefusal = (error: GrpcError): boolean => isNotLeader(error) || error.message === notConnected

export class Caller {
  private readonly run: Run
  private readonly rng: Rng
  private member: Host

  constructor(run: Run, name: string) {
    this.run = run
    this.rng = run.world.rng(`caller ${name}`)
    this.member = run.cluster.scheduler.host
  }

  get header(): pdpb.RequestHeader {
    return pdpb.RequestHeader.create({ clusterId: this.run.cluster.scheduler.clusterId ?? 0n })
  }

  channel(): GrpcChannel {
    const { clients, rpc } = this.run.cluster
    if (this.rng.chance(wander)) this.move()
    return memberChannel(clients, this.member, rpc)
  }
  move(): void {
    const { group, scheduler } = this.run.cluster
    this.member = group === undefined || this.rng.chance(0.5) ? scheduler.host : this.rng.pick(group.members).host
  }

  call<Request, Response>(
    method: Method<Request, Response>,
    request: Partial<Request>,
    answered: (response: Response) => void,
    failed: (error: GrpcError) => void = () => {}
  ): void {
    const { cluster, world } = this.run
    const onFailure = (error: GrpcError): void => {
      if (error.code === GrpcCode.unimplemented) world.fail(`${method.name}: ${error.message}`)
      this.move()
      failed(error)
    }
    const call = this.channel().unary(method, method.request.create(request), { timeoutMs })
    cluster.clients.fork(Effect.match(call, { onSuccess: answered, onFailure })).addObserver((exit) => {
      if (exit._tag === "Failure") world.fail(`${method.name}: ${exit.cause}`)
    })
  }
}
