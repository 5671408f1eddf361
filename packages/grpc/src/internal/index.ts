export { drainHeader, drainOptions } from "../drain.ts"
export { listenError } from "../GrpcServer.ts"
export { certificateEnds, endWarnings } from "../tls/certificateEnds.ts"
export { TokenRetries } from "../tls/TokenRetries.ts"
