export { CommitBarrier } from "../host/durable/CommitBarrier.ts"
