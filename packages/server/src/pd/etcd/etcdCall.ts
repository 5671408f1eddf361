/**
 * The rules for every reply of the etcd services: the header has the ids of the cluster and of its member, the revision,
 * and a term; an error is a gRPC status with etcd's code and text, by which clients recognise it.
 *
 * Source: etcd `api/v3rpc/rpctypes/error.go`, `server/etcdserver/api/v3rpc/header.go`.
 */

import { type Binding, GrpcCode, type Outbound, type Reply, reservedUnary } from "@reefkv/rpc"
import { EtcdRefusal, type EtcdRefusalReason, type SchedulerError } from "@reefkv/scheduler"
import type { etcdserverpb, Method } from "@reefkv/wire"
import { Cause, Effect, Exit } from "effect"
import { type PdContext, type Refusal, refusalOf } from "../pdCall.ts"

const { failedPrecondition, invalidArgument, notFound, outOfRange, resourceExhausted } = GrpcCode
const refusals: Readonly<Record<EtcdRefusalReason, readonly [code: number, text: string]>> = {
  emptyKey: [invalidArgument, "key is not provided"],
  valueProvided: [invalidArgument, "value is provided"],
  leaseProvided: [invalidArgument, "lease is provided"],
  keyNotFound: [invalidArgument, "key not found"],
  duplicateKey: [invalidArgument, "duplicate key given in txn request"],
  tooManyOps: [invalidArgument, "too many operations in txn request"],
  requestTooLarge: [invalidArgument, "request is too large"],
  responseTooLarge: [resourceExhausted, "the ranges of the txn request are too large for one response"],
  compacted: [outOfRange, "mvcc: required revision has been compacted"],
  futureRevision: [outOfRange, "mvcc: required revision is a future revision"],
  leaseNotFound: [notFound, "requested lease not found"],
  leaseExists: [failedPrecondition, "lease already exists"],
  leaseTtlTooLarge: [outOfRange, "too large lease TTL"],
  noSpace: [resourceExhausted, "mvcc: database space exceeded"],
  tooManyRequests: [resourceExhausted, "too many requests"]
}

export const refusalTextOf = (reason: EtcdRefusalReason): string => `etcdserver: ${refusals[reason][1]}`

const etcdRefusalOf = (cause: Cause.Cause<EtcdRefusal | SchedulerError>): Refusal => {
  const error = Cause.squash(cause)
  if (!(error instanceof EtcdRefusal)) return refusalOf(cause as Cause.Cause<SchedulerError>)
  return { code: refusals[error.reason][0], message: refusalTextOf(error.reason) }
}

/**
 * Builds a response header. The revision comes from `partial`, or else is the current one. The Raft term is always
 * reported as 1.
 */
export const etcdHeader = (
  pd: PdContext,
  partial: etcdserverpb.ResponseHeader | undefined
): etcdserverpb.ResponseHeader => ({
  clusterId: pd.scheduler.clusterId,
  memberId: pd.memberId,
  revision: partial?.revision ?? pd.scheduler.etcd.revision(),
  raftTerm: 1
})

/** Replies with the response, or with a gRPC status. */
export const answerEtcd = <Response>(
  pd: PdContext,
  reply: Reply<Response>,
  effect: Effect.Effect<Response, EtcdRefusal | SchedulerError>
): Outbound => {
  const fiber = pd.run(effect)
  fiber.addObserver((exit) => {
    if (Exit.isSuccess(exit)) {
      reply.send(exit.value)
      return
    }
    const refusal = etcdRefusalOf(exit.cause)
    reply.fail(refusal.code, refusal.message)
  })
  return { cancelled: () => fiber.interruptUnsafe() }
}

interface WithHeader {
  header: etcdserverpb.ResponseHeader | undefined
}

/** A unary method of etcd. */
export const etcdUnary = <Request, Response extends WithHeader>(
  pd: PdContext,
  method: Method<Request, Response> & { readonly requestStream: false; readonly responseStream: false },
  handler: (request: Request) => Effect.Effect<Response, EtcdRefusal | SchedulerError>
): Binding =>
  reservedUnary(method, (request, reply) =>
    answerEtcd(
      pd,
      reply,
      Effect.map(handler(request), (response) => ({ ...response, header: etcdHeader(pd, response.header) }))
    )
  )
