/** etcd's keys: `etcdserverpb.KV`. */

import type { Binding } from "@reefkv/rpc"
import { services } from "@reefkv/wire"
import type { PdContext } from "../pdCall.ts"
import { etcdUnary } from "./etcdCall.ts"

export const keyBindings = (pd: PdContext): ReadonlyArray<Binding> => {
  const { etcd } = pd.scheduler
  const { methods } = services.KV
  return [
    etcdUnary(pd, methods.Range, etcd.range),
    etcdUnary(pd, methods.Put, etcd.put),
    etcdUnary(pd, methods.DeleteRange, etcd.deleteRange),
    etcdUnary(pd, methods.Txn, etcd.txn),
    etcdUnary(pd, methods.Compact, ({ revision }) => etcd.compact(revision))
  ]
}
