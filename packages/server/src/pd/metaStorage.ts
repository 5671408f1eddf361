/**
 * `meta_storagepb.MetaStorage` on the PD port: etcd's keys, for clients that talk only to PD. While connecting, Go clients
 * look for router services here, and retry for 5 s unless the call succeeds. TiDB servers watch their resource groups.
 *
 * The cluster id is not checked, because the Go client sends no header. A request that etcd rejects gets the error in its
 * header. Source: pd `pkg/mcs/metastorage/server/grpc_service.go`, `client/meta_storage_client.go`.
 */

import { type Binding, GrpcCode, type Reply, reservedUnary, serverStream } from "@reefkv/rpc"
import type { EtcdRefusal, SchedulerError } from "@reefkv/scheduler"
import { etcdserverpb, meta_storagepb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { withControllerConfig } from "./controllerConfig.ts"
import { answerEtcd, refusalTextOf } from "./etcd/etcdCall.ts"
import type { PdContext } from "./pdCall.ts"

export const metaStorageBindings = (pd: PdContext): ReadonlyArray<Binding> => {
  const { etcd } = pd.scheduler
  const { methods } = services.MetaStorage
  const headerOf = (
    header: etcdserverpb.ResponseHeader | undefined,
    error?: meta_storagepb.Error
  ): meta_storagepb.ResponseHeader => ({
    clusterId: pd.scheduler.clusterId,
    revision: header?.revision ?? etcd.revision(),
    error
  })
  /**
   * Replies with the result of `effect`. If etcd rejects the request, `refused` builds a response that has only a
   * header with the error.
   */
  const answer = <Response>(
    reply: Reply<Response>,
    effect: Effect.Effect<Response, EtcdRefusal | SchedulerError>,
    refused: (response: { readonly header: meta_storagepb.ResponseHeader }) => Response
  ) =>
    answerEtcd(
      pd,
      reply,
      Effect.catchTag(effect, "EtcdRefusal", ({ reason }) => {
        const error = { type: meta_storagepb.ErrorType.UNKNOWN, message: refusalTextOf(reason) }
        return Effect.succeed(refused({ header: headerOf(undefined, error) }))
      })
    )
  return [
    reservedUnary(methods.Get, (request, reply) => {
      const { key, limit, rangeEnd, revision } = request
      return answer(
        reply,
        Effect.map(
          etcd.range(etcdserverpb.RangeRequest.create({ key, rangeEnd, limit, revision })),
          ({ header, ...found }) => withControllerConfig(request, { ...found, header: headerOf(header) })
        ),
        meta_storagepb.GetResponse.create
      )
    }),
    reservedUnary(methods.Put, ({ key, lease, prevKv, value }, reply) =>
      answer(
        reply,
        Effect.map(etcd.put(etcdserverpb.PutRequest.create({ key, value, lease, prevKv })), ({ header, ...put }) => ({
          ...put,
          header: headerOf(header)
        })),
        meta_storagepb.PutResponse.create
      )
    ),
    reservedUnary(methods.Delete, ({ key, prevKv, rangeEnd }, reply) =>
      answer(
        reply,
        Effect.map(etcd.deleteRange({ key, rangeEnd, prevKv }), ({ header, ...deleted }) => ({
          ...deleted,
          header: headerOf(header)
        })),
        meta_storagepb.DeleteResponse.create
      )
    ),
    serverStream(methods.Watch, ({ key, prevKv, rangeEnd, startRevision }, sink) => {
      const stream = etcd.watch(({ cancelReason, canceled, compactRevision, events, header }) => {
        if (!canceled) {
          if (events.length === 0) return true
          return sink.write({ header: headerOf(header), compactRevision: 0, events })
        }
        if (compactRevision > 0) {
          const message = `the required revision ${startRevision} is compacted; the oldest one is ${compactRevision}`
          const error = { type: meta_storagepb.ErrorType.DATA_COMPACTED, message }
          sink.write({ header: headerOf(header, error), compactRevision, events: [] })
        }
        sink.fail(GrpcCode.outOfRange, cancelReason || refusalTextOf("compacted"))
        etcd.unwatch(stream)
        return true
      })
      stream.create(etcdserverpb.WatchCreateRequest.create({ key, rangeEnd, startRevision, prevKv }))
      return { cancelled: () => etcd.unwatch(stream), writable: () => stream.onWritable() }
    })
  ]
}
