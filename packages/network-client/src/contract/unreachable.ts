/** How errors name an address that the cluster has told this client, and that it cannot reach. */
import { GrpcCode, type GrpcError } from "@reefkv/grpc"
import type { StoreId } from "@reefkv/wire"
import { errnoOf, isConnectionRefused, isNotConnected, isUnknownHost, tlsProblemOf } from "./grpcTexts.ts"

/** What follows the address in a sentence. Undefined: the error says nothing about the address. No error: it is silent. */
const causeOf = (error: GrpcError | undefined): string | undefined => {
  if (error === undefined || error.code === GrpcCode.deadlineExceeded) return "does not answer"
  if (isUnknownHost(error)) return "is not a known host"
  const tlsProblem = tlsProblemOf(error)
  if (tlsProblem !== undefined) return `cannot be used: ${tlsProblem}`
  if (!isNotConnected(error)) return undefined
  if (isConnectionRefused(error)) return "refuses connections"
  return `cannot be reached (${errnoOf(error) ?? "no connection"})`
}

const described = (who: string, address: string, error: GrpcError | undefined): string =>
  `${who} at ${address}${causeOf(error) === undefined ? `: ${error?.message}` : ` ${causeOf(error)}`}`

const advice = (who: string): string =>
  `If ${who} runs, set its --server.advertise-addr to an address that this client can reach`

export const isUnreachable = (error: GrpcError): boolean => causeOf(error) !== undefined

/** `store 1 at 10.0.0.1:20160 refuses connections`. */
export const storeProblem = (storeId: StoreId, address: string, error?: GrpcError): string =>
  described(`store ${storeId}`, address, error)

/** The most stores that one error names. */
const storesNamedMax = 3

/** Several results of `storeProblem`, and what helps. `haveAnswered`: all these addresses have worked for this client. */
export const unreachableStores = (problems: ReadonlyArray<string>, haveAnswered = false): string => {
  const more = problems.length > storesNamedMax ? `; ${problems.length - storesNamedMax} more stores fail too` : ""
  const isOne = problems.length === 1
  const help = haveAnswered
    ? `${isOne ? "The store has" : "These stores have"} answered before: check \`reefkv ctl status\`, and this client's network`
    : advice(isOne ? "the store" : "such a store")
  return `${problems.slice(0, storesNamedMax).join("; ")}${more}. ${help}`
}

/** `member` has answered, and has named `leader`. */
export const unreachableLeader = (member: string, leader: string, error: GrpcError): string =>
  `${member} answers, but ${described("its leader", leader, error)}. ${advice("that scheduler")}`
