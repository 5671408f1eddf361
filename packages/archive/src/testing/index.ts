export { type Minio, minioPath, startMinio, withMinio } from "./minio.ts"
