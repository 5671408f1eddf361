export { type Minio, minioPath, startMinio, withMinio } from "./minio.ts"
export { startStandIn } from "./standIn.ts"
