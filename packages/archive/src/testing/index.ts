export { type Minio, minioPath, startMinio, withMinio } from "./minio.ts"
export { startProxy } from "./proxy.ts"
export { startStandIn } from "./standIn.ts"
