/** The layers of one store, from its configuration: engine, scheduler client, store and servers. */

import { expandHome } from "@reefkv/base"
import { validateStoreConfig } from "@reefkv/core"
import { layerNotices } from "@reefkv/scheduler"
import {
  ConfigProblems,
  GrpcSchedulerClient,
  planOfMemory,
  StoreServer,
  type StoreServerOptions,
  type storeKeys,
  storeServerLayerInDirectory,
  type Values
} from "@reefkv/server"
import { type ApiVersion, Memory, metapb } from "@reefkv/wire"
import { Effect, Layer } from "effect"
import { layerCpuMeter } from "../runtime/cpuMeter.ts"
import { securityLayer } from "../security/security.ts"
import { parseAddress } from "../settings/address.ts"
import { obeyRules } from "../settings/sectionRules.ts"
import { loadEngine } from "./engines.ts"
import { upgradeStore, upgradingFirst } from "./upgrade.ts"

export type StoreValues = Values<typeof storeKeys>

export const apiVersions: Readonly<Record<StoreValues["storage"]["apiVersion"], ApiVersion | undefined>> = {
  auto: undefined,
  dual: "DUAL",
  v1: "V1",
  v1ttl: "V1TTL",
  v2: "V2"
}

const refuse = (...problems: ReadonlyArray<string>) => Effect.fail(new ConfigProblems({ problems }))

const parseLabel = (text: string) => {
  const at = text.indexOf("=")
  return at > 0
    ? Effect.succeed(metapb.StoreLabel.create({ key: text.slice(0, at), value: text.slice(at + 1) }))
    : refuse(`server.labels: expected key=value, got "${text}"`)
}

const makeTracer = Effect.fnUntraced(function* (endpoint: string) {
  if (!URL.canParse(endpoint)) {
    return yield* refuse(`tracing.endpoint: expected a URL such as http://127.0.0.1:4318/v1/traces, got "${endpoint}"`)
  }
  const { makeOtlpTracer } = yield* Effect.promise(() => import("@reefkv/rpc/otlp"))
  return yield* makeOtlpTracer({ url: endpoint, serviceName: "reefkv-store" })
})

/** Makes the layer of a store. The arguments after `values` are given only if the store is part of a node. */
export const storeProcess = (
  values: StoreValues,
  nodeAddress?: string,
  tenure?: metapb.Tenure,
  localTso?: StoreServerOptions["localTso"]
) =>
  Layer.unwrap(
    Effect.gen(function* () {
      const { server, storage } = values
      const { host, port } = yield* parseAddress("server.addr", server.addr)
      const status = server.statusAddr === "" ? undefined : yield* parseAddress("server.status-addr", server.statusAddr)
      const labels = yield* Effect.forEach(server.labels, parseLabel)
      if (values.pd.endpoints.length === 0) return yield* refuse("pd.endpoints: expected at least one address")
      for (const endpoint of values.pd.endpoints) {
        yield* parseAddress("pd.endpoints", endpoint.replace(/^https?:\/\//, ""))
      }
      yield* obeyRules("raftstore", values.raftstore, validateStoreConfig)
      const engine = yield* loadEngine(storage.engine)
      const { endpoint } = values.tracing
      const tracer = endpoint === "" ? undefined : yield* makeTracer(endpoint)
      const files = { directory: expandHome(storage.dataDir), cacheBytes: storage.cacheBytes }
      let whyStarting: string | undefined
      const upgrade = upgradeStore(files.directory, ({ message, percent }) =>
        Effect.sync(() => {
          whyStarting = percent === 100 ? undefined : message
        })
      )
      return storeServerLayerInDirectory(
        {
          whyStarting: () => whyStarting,
          host,
          port,
          advertiseAddress: server.advertiseAddr === "" ? undefined : server.advertiseAddr,
          status,
          labels,
          nodeAddress,
          localTso,
          tenure,
          tracer,
          gracefulShutdownMs: server.gracefulShutdownTimeoutMs,
          apiVersion: apiVersions[storage.apiVersion],
          acceptedLoss: values.recovery.acceptLoss,
          storage: { ttlCheckPollIntervalMs: storage.ttlCheckPollIntervalMs },
          store: values.raftstore
        },
        upgradingFirst(engine, upgrade),
        files
      ).pipe(
        Layer.provide(GrpcSchedulerClient.layer({ endpoints: values.pd.endpoints })),
        Layer.provide(securityLayer(values.security, server.advertiseAddr || server.addr)),
        Layer.provide(layerCpuMeter()),
        Layer.provide(layerNotices()),
        Layer.provide(Layer.succeed(Memory, planOfMemory(storage.memory)))
      )
    })
  )

export { StoreServer }
