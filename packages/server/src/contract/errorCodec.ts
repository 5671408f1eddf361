/**
 * Converts between SchedulerError and `pdpb.Error`. pdpb has no type for some reasons. These are sent as UNKNOWN with
 * the reason in brackets before the text, like PD's `[PD:cluster:ErrX]`. An error of a real PD can be decoded too;
 * without a known type or bracket its reason is `refused`.
 */
import { type SchedulerError, type SchedulerErrorReason, schedulerError } from "@reefkv/scheduler"
import { pdpb } from "@reefkv/wire"

const { ErrorType } = pdpb

/** client-go looks for this text to mark a store as a tombstone, so it must not change. */
const STORE_NOT_FOUND = /^invalid store ID \d+, not found/

/** Reasons without a type in pdpb. Releases from 0.1 on send and read these prefixes. */
const bracketed: { readonly [reason in SchedulerErrorReason]?: string } = {
  stale: "[stale] ",
  notFound: "[not found] ",
  clusterMismatch: "[cluster mismatch] "
}

export const toPdError = (error: SchedulerError): pdpb.Error => {
  // Replace the type OK, because a client would treat it as success.
  const type = error.type === ErrorType.OK ? ErrorType.UNKNOWN : error.type
  const plain = type !== ErrorType.UNKNOWN || STORE_NOT_FOUND.test(error.message)
  return { type, message: `${plain ? "" : (bracketed[error.reason] ?? "")}${error.message}` }
}

export const fromPdError = (error: pdpb.Error): SchedulerError => {
  switch (error.type) {
    case ErrorType.NOT_BOOTSTRAPPED:
      return schedulerError("notBootstrapped", error.message)
    case ErrorType.ALREADY_BOOTSTRAPPED:
      return schedulerError("alreadyBootstrapped", error.message)
    case ErrorType.REGION_NOT_FOUND:
    case ErrorType.ENTRY_NOT_FOUND:
    case ErrorType.GLOBAL_CONFIG_NOT_FOUND:
    case ErrorType.REGIONS_NOT_CONTAIN_ALL_KEY_RANGE:
      return schedulerError("notFound", error.message, error.type)
    default: {
      if (STORE_NOT_FOUND.test(error.message)) return schedulerError("notFound", error.message, error.type)
      for (const reason of ["stale", "notFound", "clusterMismatch"] as const) {
        const prefix = bracketed[reason] ?? ""
        if (error.message.startsWith(prefix)) {
          return schedulerError(reason, error.message.slice(prefix.length), error.type)
        }
      }
      return schedulerError("refused", error.message, error.type)
    }
  }
}
