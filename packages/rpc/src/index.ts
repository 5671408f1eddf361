/** gRPC servers and channels, their security, and the connection to the scheduler. */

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
} from "./grpc/Binding.ts"
export { authorityDays, filesIn, type KeyPair, loadIssuer, makeCertificateSet } from "./grpc/certificates/index.ts"
export { drainHeader, drainOptions } from "./grpc/drain.ts"
export { makeEffectBinder } from "./grpc/effectHandlers.ts"
export {
  type CallOptions,
  type GrpcChannel,
  makeGrpcChannel,
  type RequestStream,
  type StreamListener
} from "./grpc/GrpcChannel.ts"
export {
  type Address,
  type GrpcServerService,
  type GrpcServerStats,
  listenError,
  listenTcp,
  makeGrpcServer,
  RECEIVE_BYTES_MAX
} from "./grpc/GrpcServer.ts"
export { GrpcCode, GrpcError, isDenial, ListenError, notConnected } from "./grpc/GrpcStatus.ts"
export { makeHealth } from "./grpc/Health.ts"
export { kernelQueueOf } from "./grpc/kernelQueue.ts"
export { followRequest } from "./grpc/names/followName.ts"
export { lookUp } from "./grpc/names/lookUp.ts"
export { type Connect, connectTcp, frameRequest, openRequestLink } from "./grpc/RequestLink.ts"
export { forwardedRead, reservedUnary } from "./grpc/reservedReply.ts"
export { certificatesIn } from "./grpc/tls/bundle.ts"
export { certificateEnds, endWarnings } from "./grpc/tls/certificateEnds.ts"
export { certificateNameOf } from "./grpc/tls/certificateName.ts"
export { connectionProblem } from "./grpc/tls/connectionProblem.ts"
export { makeFileValue } from "./grpc/tls/FileValue.ts"
export { readPem } from "./grpc/tls/readPem.ts"
export { type Certificates, certificatesOf, makeTls, Security, type Tls, type TlsFiles } from "./grpc/tls/Tls.ts"
export { TokenRetries } from "./grpc/tls/TokenRetries.ts"
export {
  headerOfToken,
  makeTokenSource,
  TokenError,
  type TokenSource,
  tokenFlagNeedsTls,
  tokenHeader,
  tokenOptionNeedsTls
} from "./grpc/tls/TokenSource.ts"
export { makeTokenKeys, readTokenKeys, signToken, verifyToken } from "./grpc/tokens/token.ts"
export { parseTraceparent, TraceLimit, traceHeaders } from "./grpc/traceContext.ts"
export { addressOf, isAddress } from "./pd/address.ts"
export { isNotLeader, isTransient, isWrongCluster } from "./pd/callErrors.ts"
export { FORWARD_HEADER, type PdChannel } from "./pd/leaderChannel.ts"
export { foreignMember, type MemberReport, NoLeader } from "./pd/NoLeader.ts"
export { defaultPdTimes, makePdConnection, type PdConnection, type PdLeader, type PdTimes } from "./pd/PdConnection.ts"
