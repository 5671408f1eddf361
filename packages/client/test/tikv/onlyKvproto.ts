/** Forbids ReefKV's extensions in requests, and removes them from replies. */
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { encode, equalBytes, kvrpcpb, versionQuestion } from "@reefkv/wire"
import type { AnyMethod, Behaviour, OnCall } from "./Behaviour.ts"
import { ownMethods } from "./extensions.ts"
import { removeExtensions } from "./findExtensions.ts"

const isVersionQuestion = (request: kvrpcpb.RawBatchGetRequest): boolean => {
  const question = versionQuestion(request.context?.clusterId ?? 0n)
  return equalBytes(encode(kvrpcpb.RawBatchGetRequest, request), encode(kvrpcpb.RawBatchGetRequest, question))
}

export const onlyKvproto: Behaviour = (tikv) => {
  const check = (method: AnyMethod, request: object): void => {
    if (ownMethods.includes(method.path)) {
      tikv.forbid(`the method ${method.path}`)
      throw new GrpcError({ code: GrpcCode.unimplemented, message: `unknown method ${method.name}` })
    }
    // Source: tikv `src/server/service/kv.rs`, `kv_import`.
    if (method.name === "KvImport") throw tikv.forbid("KvImport ends a TiKV store")
    for (const found of removeExtensions(method.request, request)) tikv.forbid(`${found}, in ${method.name}`)
  }
  const plain = <Reply extends object>(method: AnyMethod, reply: Reply): Reply => {
    removeExtensions(method.response, reply)
    return reply
  }
  const every: OnCall<object, object> = async (request, next, { method }) => {
    check(method, request)
    return plain(method, await next(request))
  }
  return {
    calls: {
      every,
      // The one exception: a client must ask before it can know. TiKV cannot decode an unknown enum value.
      RawBatchGet: (request, next, call) => {
        if (!isVersionQuestion(request)) return every(request, next as never, call) as never
        const message = `Failed to deserialize response message: Codec(WireError(InvalidEnumValue(${request.context?.apiVersion})))`
        throw new GrpcError({ code: GrpcCode.internal, message })
      }
    },
    streams: {
      every: (client, open, { method }) => {
        const next = open({ ...client, message: (reply) => client.message(plain(method, reply)) })
        return {
          ...next,
          write: (request) => {
            check(method, request)
            next.write(request)
          }
        }
      }
    }
  }
}
