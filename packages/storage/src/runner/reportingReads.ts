/**
 * Adds `max_read_ts` to the reply of a prewrite that has locked its keys, so that the client can recognize an old commit
 * timestamp. It is taken when the locks are applied, because reads miss them until then.
 */
import { type kvrpcpb, services } from "@reefkv/wire"
import type { RunForCaller, Runner } from "./Runner.ts"

export const reportingReads =
  (run: RunForCaller, runner: Pick<Runner, "maxReadTs">): RunForCaller =>
  (command, request, deadlineMs, done, trace, reservation, caller) => {
    if (command.method.path !== services.Tikv.methods.KvPrewrite.path)
      return run(command, request, deadlineMs, done, trace, reservation, caller)
    const report: typeof done = (reply) => {
      const { errors, onePcCommitTs, regionError } = reply as kvrpcpb.PrewriteResponse
      const hasLocked = regionError === undefined && errors.length === 0 && onePcCommitTs === 0n
      done(hasLocked ? { ...reply, maxReadTs: runner.maxReadTs(request.context?.regionId ?? 0) } : reply)
    }
    run(command, request, deadlineMs, report, trace, reservation, caller)
  }
