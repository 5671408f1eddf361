/** The client's border to gRPC: its only module that reads the text of a status. grpc-js has one code for all failed connections. */
import { GrpcCode, type GrpcError, notConnected } from "@reefkv/grpc"
import { codeOfText, type KvErrorCode } from "@reefkv/wire/internal"
import { KvError } from "./KvError.ts"

const tlsProblem = `${notConnected}: `

export const isNotConnected = ({ message }: GrpcError): boolean => message.startsWith(notConnected)

export const isConnectionRefused = ({ message }: GrpcError): boolean => message.includes("ECONNREFUSED")

export const isUnresolved = ({ message }: GrpcError): boolean => /ENOTFOUND|Name resolution failed/.test(message)

/** Also true if the name server has failed for the moment. */
export const isUnknownHost = (error: GrpcError): boolean =>
  error.code === GrpcCode.unavailable && (isUnresolved(error) || error.message.includes("EAI_AGAIN"))

export const tlsProblemOf = ({ message }: GrpcError): string | undefined =>
  message.startsWith(tlsProblem) ? message.slice(tlsProblem.length) : undefined

/** Such as `EHOSTUNREACH`. */
export const errnoOf = ({ message }: GrpcError): string | undefined => /\bE[A-Z]{4,}\b/.exec(message)?.[0]

/** The status of a guest's request has the error of the directory's owner as its cause. */
export const codeOfStatus = ({ cause, message }: GrpcError): KvErrorCode | undefined =>
  (cause instanceof KvError ? cause.code : undefined) ?? codeOfText(message)
