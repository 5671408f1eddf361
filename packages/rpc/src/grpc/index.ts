export {
  type Binding,
  bidi,
  type Call,
  clientStream,
  type Flow,
  type Inbound,
  type Outbound,
  type Reply,
  type Sink,
  serverStream,
  unary
} from "./Binding.ts"
export { makeEffectBinder } from "./effectHandlers.ts"
export {
  type CallOptions,
  type GrpcChannel,
  makeGrpcChannel,
  type RequestStream,
  type StreamListener
} from "./GrpcChannel.ts"
export {
  type Address,
  type GrpcServerService,
  type GrpcServerStats,
  listenTcp,
  makeGrpcServer,
  RECEIVE_BYTES_MAX
} from "./GrpcServer.ts"
export { GrpcCode, GrpcError, isDenial, ListenError, notConnected } from "./GrpcStatus.ts"
export { makeHealth } from "./Health.ts"
export { type Connect, connectTcp, openRequestLink } from "./RequestLink.ts"
export { certificateNameOf } from "./tls/certificateName.ts"
export { connectionProblem } from "./tls/connectionProblem.ts"
export { makeFileValue } from "./tls/FileValue.ts"
export { readPem } from "./tls/readPem.ts"
export { type Certificates, makeTls, Security, type Tls, type TlsFiles } from "./tls/Tls.ts"
export {
  headerOfToken,
  makeTokenSource,
  TokenError,
  type TokenSource,
  tokenFlagNeedsTls,
  tokenHeader,
  tokenOptionNeedsTls
} from "./tls/TokenSource.ts"
export { parseTraceparent, TraceLimit, traceHeaders } from "./traceContext.ts"
