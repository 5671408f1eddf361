/** Builds the error messages for an address that the cluster advertises, but that this client cannot reach. */

import { GrpcCode, type GrpcError } from "@reefkv/rpc"
import type { StoreId } from "@reefkv/wire"
import { counted } from "@reefkv/wire"
import { errnoOf, isConnectionRefused, isNotConnected, isUnknownHost, tlsProblemOf } from "./grpcTexts.ts"

/**
 * Returns the phrase that follows the address in a message, such as "refuses connections". No `error` means that the
 * address did not answer. Returns undefined if the error is not about reaching the address.
 */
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

const adviceIfAnswered = (whoHas: string): string =>
  `${whoHas} answered before: check \`reefkv ctl status\`, and this client's network`

export const isUnreachable = (error: GrpcError): boolean => causeOf(error) !== undefined

/** Describes an unreachable store, as in `store 1 at 10.0.0.1:20160 refuses connections`. */
export const storeProblem = (storeId: StoreId, address: string, error?: GrpcError): string =>
  described(`store ${storeId}`, address, error)

/** The maximum number of stores that one error names. */
const storesNamedMax = 3

/**
 * Combines the `storeProblem` texts of several stores, and adds advice. `hasAnswered` returns true if a store's address
 * has worked for this client before.
 */
export const unreachableStores = (
  problems: ReadonlyMap<StoreId, string>,
  hasAnswered: (id: StoreId) => boolean = () => false
): string => {
  const more =
    problems.size > storesNamedMax
      ? `; ${counted(problems.size - storesNamedMax, "more store fails", "more stores fail")} too`
      : ""
  const isOne = problems.size === 1
  const ids = [...problems.keys()]
  const answered = ids.find(hasAnswered)
  const unproven = ids.filter((id) => !hasAnswered(id))
  const help =
    answered === undefined
      ? advice(isOne ? "the store" : "such a store")
      : unproven.length === 0
        ? adviceIfAnswered(isOne ? "The store has" : "These stores have")
        : `${adviceIfAnswered(`Store ${answered} has`)}. ${advice(`store ${unproven[0]}`)}`
  return `${[...problems.values()].slice(0, storesNamedMax).join("; ")}${more}. ${help}`
}

/**
 * Describes a scheduler `member` that answered, but whose `leader` is unreachable. `hasAnswered` is true if the
 * leader's address has worked for this client before.
 */
export const unreachableLeader = (member: string, leader: string, error: GrpcError, hasAnswered: boolean): string => {
  const help = hasAnswered ? adviceIfAnswered("That scheduler has") : advice("that scheduler")
  return `${member} answers, but ${described("its leader", leader, error)}. ${help}`
}
