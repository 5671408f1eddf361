/** The raw commands of one store with a MemoryRouter, and clocks that tests set. */
import type { Digests, RaftLogService } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import type { kvrpcpb, metapb } from "@reefkv/wire"
import { kvrpcpb as kv, metapb as meta } from "@reefkv/wire"
import { Clock, Effect, Exit, Logger, Scope } from "effect"
import type { Command, CommandRequest } from "../../src/command/Command.ts"
import { defaultStorageConfig, type StorageConfig } from "../../src/command/StorageConfig.ts"
import type { TransactionStepSink } from "../../src/command/TransactionSteps.ts"
import { ClientOutage } from "../../src/gc/endExpired.ts"
import { rawBatchPut } from "../../src/raw/batchPut.ts"
import { makeStorage, type Storage } from "../../src/Storage.ts"
import { MemoryRouter } from "../../src/testing/MemoryRouter.ts"

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
export const text = (value: Uint8Array): string => new TextDecoder().decode(value)

export interface World {
  readonly storage: Storage
  readonly router: MemoryRouter
  readonly disk: MemoryDisk
  readonly engine: ReturnType<typeof makeMemoryEngine>
  /** `gcSafePoint` and `timestamp`: what the scheduler answers. */
  readonly clock: { seconds: number; ms: number; outageMs: number; gcSafePoint: bigint; timestamp: bigint }
  readonly context: (regionId?: number) => kvrpcpb.Context
  readonly call: <Request extends CommandRequest, Response>(
    command: Command<Request, Response>,
    request: Request
  ) => Promise<Response>
  /** Rejects if a finished command still holds a latch, a long read or a snapshot. */
  readonly close: () => Promise<void>
}

export const wholeRegion = (): metapb.Region =>
  meta.Region.create({
    id: 1,
    regionEpoch: { confVer: 1, version: 1 },
    peers: [meta.Peer.create({ id: 11, storeId: 1 })]
  })

/** `timers`: the clock on which the storage sleeps. `logger`: gets its log instead of the console. */
export const makeWorld = async (
  config: Partial<StorageConfig> = {},
  {
    digests,
    hasWideValues,
    logger,
    raftLog,
    raftEntryMaxBytes = 8 << 20,
    steps,
    timers,
    timestamp
  }: {
    readonly digests?: Digests
    readonly hasWideValues?: () => boolean
    readonly raftLog?: Pick<RaftLogService, "mismatches">
    readonly logger?: Logger.Logger<unknown, void>
    readonly raftEntryMaxBytes?: number
    readonly timers?: Clock.Clock
    readonly steps?: TransactionStepSink
    /** Asks the scheduler. Default: `clock.timestamp`, at once. */
    readonly timestamp?: Effect.Effect<bigint, unknown>
  } = {}
): Promise<World> => {
  const disk = new MemoryDisk()
  const engine = Object.assign(makeMemoryEngine({ disk }), digests && { digests })
  const clock = { seconds: 1_000, ms: 0, outageMs: 0, gcSafePoint: 0n, timestamp: 0n }
  const router = new MemoryRouter(engine, [wholeRegion()], {
    storeId: 1,
    raftEntryMaxBytes,
    monotonicMs: () => clock.ms
  })
  const scope = Scope.makeUnsafe()
  let closed = false
  const storage = await Effect.runPromise(
    makeStorage({
      config: { ...defaultStorageConfig, ...config },
      clocks: { nowSeconds: () => clock.seconds, monotonicMs: () => clock.ms },
      router,
      engine,
      ...(raftLog && { raftLog }),
      ...(hasWideValues && { hasWideValues }),
      timestampNow: () => clock.timestamp || undefined,
      ...(steps === undefined ? {} : { steps }),
      scheduler: {
        timestamp: timestamp ?? Effect.sync(() => clock.timestamp),
        gcSafePoint: Effect.sync(() => clock.gcSafePoint)
      }
    }).pipe(
      Scope.provide(scope),
      Effect.provideService(ClientOutage, () => clock.outageMs),
      Effect.updateService(Clock.Clock, (clock) => timers ?? clock),
      Effect.updateService(Logger.CurrentLoggers, (loggers) => (logger === undefined ? loggers : new Set([logger])))
    )
  )
  while (storage.stats().leadersWithoutTimestamp > 0) await new Promise((resolve) => setImmediate(resolve))
  return {
    storage,
    router,
    disk,
    engine,
    clock,
    context: (regionId = 1) => {
      const region = router.regionOf(regionId)
      return kv.Context.create({
        regionId,
        regionEpoch: region.regionEpoch,
        peer: region.peers[0],
        apiVersion: config.apiVersion === "V2" ? kv.APIVersion.V2 : kv.APIVersion.V1
      })
    },
    call: (command, request) => new Promise((resolve) => storage.run(command, request, 0, resolve)),
    close: async () => {
      if (closed) return
      closed = true
      await Effect.runPromise(Scope.close(scope, Exit.void))
      const left = { ...storage.stats(), openSnapshots: engine.stats().openSnapshots }
      engine.close()
      if (Object.values(left).some((count) => count > 0)) throw new Error(`left behind: ${JSON.stringify(left)}`)
    }
  }
}

/** Puts `pairs` in order; fails the test if one is rejected. */
export const putAll = async (world: World, pairs: ReadonlyArray<readonly [string, string]>, cf = ""): Promise<void> => {
  const response = await world.call(
    rawBatchPut,
    kv.RawBatchPutRequest.create({
      context: world.context(),
      pairs: pairs.map(([key, value]) => kv.KvPair.create({ key: bytes(key), value: bytes(value) })),
      cf
    })
  )
  if (response.error !== "" || response.regionError !== undefined) throw new Error(JSON.stringify(response))
}
