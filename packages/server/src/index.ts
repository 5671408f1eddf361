export * from "@reefkv/grpc"
export { GroupError } from "@reefkv/scheduler-group"
export { Client } from "./access/Client.ts"
export { type AccessRules, Clients } from "./access/Clients.ts"
export { CertificateGrant, decodeStrictly } from "./access/Grant.ts"
export { PortAccess } from "./access/PortAccess.ts"
export { awaitEmptyPeers } from "./awaitEmptyPeers.ts"
export { serveDirectoryDashboard } from "./dashboard/directoryDashboard.ts"
export {
  type EventLevel,
  type EventLine,
  schedulerEventLine,
  storeEventLine
} from "./events/eventLine.ts"
export { changeOf, makeFirstReport } from "./events/firstReport.ts"
export {
  layer as memberServerLayer,
  layerInDirectory as memberServerLayerInDirectory,
  MemberServer,
  type MemberServerOptions
} from "./memberServer.ts"
export { getFrom } from "./port/getFrom.ts"
export { listen } from "./port/OnePort.ts"
export { readEventStream } from "./port/readEventStream.ts"
export {
  layer as schedulerServerLayer,
  layerInDirectory as schedulerServerLayerInDirectory,
  layerPort as schedulerPortLayer,
  SchedulerServer,
  type SchedulerServerOptions
} from "./schedulerServer.ts"
export { GrpcSchedulerClient } from "./store/schedulerClient/index.ts"
export { makeTikvService, type TikvLimits, type TikvParts, type TikvService } from "./store/tikv/index.ts"
export { GrpcTransport } from "./store/transport/index.ts"
export {
  layer as storeServerLayer,
  layerInDirectory as storeServerLayerInDirectory,
  STORE_CLOSE_GRACE_MS,
  StoreServer,
  type StoreServerError,
  type StoreServerOptions,
  type StoreServerService
} from "./storeServer.ts"
