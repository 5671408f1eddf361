/**
 * The prices of request units for resource control, which PD saves under an etcd key at its start. Until a TiKV store
 * gets these prices, it asks for them and logs an error once a second (tikv `load_controller_config`). The scheduler
 * answers such a store with PD's defaults. It does not save the defaults, so other clients see no new key.
 */

import { equalBytes, meta_storagepb } from "@reefkv/wire"

const utf8 = new TextEncoder()
const key = utf8.encode("resource_group/controller")
const value = utf8.encode(
  JSON.stringify({
    "request-unit": {
      "read-base-cost": 1 / 8,
      "read-per-batch-base-cost": 1 / 2,
      "read-cost-per-byte": 1 / 65_536,
      "write-base-cost": 1,
      "write-per-batch-base-cost": 1,
      "write-cost-per-byte": 1 / 1_024,
      "read-cpu-ms-cost": 1 / 3
    }
  })
)

/**
 * Returns the default prices if the request asks for them and no client has saved any. Otherwise returns `found`
 * unchanged.
 */
export const withControllerConfig = (
  request: meta_storagepb.GetRequest,
  found: meta_storagepb.GetResponse
): meta_storagepb.GetResponse =>
  found.kvs.length === 0 && request.header?.source === "resource_control" && equalBytes(request.key, key)
    ? { ...found, count: 1, kvs: [meta_storagepb.KeyValue.create({ key, value })] }
    : found
