export * as GrpcSchedulerClient from "./GrpcSchedulerClient.ts"
