/**
 * Adds `max_read_ts` to the reply of a prewrite that has locked its keys, so that the client can recognize an old commit
 * timestamp. It is taken when the locks are applied, because reads miss them until then.
 */
import type { kvrpcpb } from "@reefkv/wire"
import type { Done } from "../command/ClientCall.ts"
import type { CommandRequest } from "../command/Command.ts"
import type { Runner } from "./Runner.ts"

export const reportingReads =
  <Response>(prewrite: CommandRequest, done: Done<Response>, runner: Pick<Runner, "maxReadTs">): Done<Response> =>
  (reply) => {
    const { errors, onePcCommitTs, regionError } = reply as kvrpcpb.PrewriteResponse
    const hasLocked = regionError === undefined && errors.length === 0 && onePcCommitTs === 0n
    done(hasLocked ? { ...reply, maxReadTs: runner.maxReadTs(prewrite.context?.regionId ?? 0) } : reply)
  }
