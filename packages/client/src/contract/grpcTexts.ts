/**
 * Classifies gRPC errors by their status text, because grpc-js uses one status code for all failed connections. No
 * other module of the client parses that text.
 */
import { GrpcCode, type GrpcError, notConnected } from "@reefkv/rpc"
import { codeOfText, type KvErrorCode } from "@reefkv/wire"
import { KvError } from "./KvError.ts"

const tlsProblem = `${notConnected}: `

export const isNotConnected = ({ message }: GrpcError): boolean => message.startsWith(notConnected)

export const isConnectionRefused = ({ message }: GrpcError): boolean => message.includes("ECONNREFUSED")

export const isUnresolved = ({ message }: GrpcError): boolean => /ENOTFOUND|Name resolution failed/.test(message)

/** Returns true if the host name could not be resolved, even if the DNS failure is temporary. */
export const isUnknownHost = (error: GrpcError): boolean =>
  error.code === GrpcCode.unavailable && (isUnresolved(error) || error.message.includes("EAI_AGAIN"))

export const tlsProblemOf = ({ message }: GrpcError): string | undefined =>
  message.startsWith(tlsProblem) ? message.slice(tlsProblem.length) : undefined

/** Extracts a system error code, such as `EHOSTUNREACH`, from the message. */
export const errnoOf = ({ message }: GrpcError): string | undefined => /\bE[A-Z]{4,}\b/.exec(message)?.[0]

/**
 * Returns the KvError code of a gRPC error. If the request went to another process that owns an embedded store's
 * directory, that process's KvError is the `cause`, and its code is used.
 */
export const codeOfStatus = ({ cause, message }: GrpcError): KvErrorCode | undefined =>
  (cause instanceof KvError ? cause.code : undefined) ?? codeOfText(message)
