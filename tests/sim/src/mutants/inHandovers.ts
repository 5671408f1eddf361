/** Bugs in the handover of an archive between containers. */
import type { MutantsByName } from "./Mutant.ts"

export const inHandovers: MutantsByName = {
  "holder-writes-while-releasing": {
    what: "a holder goes on acknowledging writes while it sends its rest",
    workload: "deploys",
    in: "Tenure.sendRest",
    from: "this.isReleasing = true"
  },
  "holder-releases-without-its-rest": {
    what: "a holder records its release without a flush",
    workload: "deploys",
    in: "Tenure.sendRest",
    from: "Effect.isSuccess(writer.flush)",
    to: "Effect.succeed(true)"
  },
  "woken-holder-does-not-check": {
    what: "a holder that was frozen or cut off acknowledges writes after the end of its lease",
    workload: "deploys",
    in: "Tenure.confirm",
    from: "this.confirmedAt = sentAt",
    to: "this.confirmedAt = { nowMs: Infinity, wallMs: Infinity }"
  },
  "successor-does-not-wait": {
    what: "a standby takes the archive without waiting for the answer to its request",
    workload: "deploys",
    in: "chooseMove",
    from: "silentMs >= silenceMsMax &&"
  },
  "successor-commits-stale-reads": {
    what: "a transaction that has read before the catch-up commits",
    workload: "deploys",
    in: "Follower.applying",
    from: "gate.staleBeforeTs = yield* endpoint.data.timestamp"
  },
  "waiting-write-commits-before-the-log": {
    what: "a write that has waited for a takeover commits below the timestamp from which the log continues",
    workload: "deploys",
    in: "plainPrewrite",
    from: "env.lastTimestamp !== undefined",
    to: "false"
  },
  "successor-lacks-raw-keys": {
    what: "a standby applies only the log",
    workload: "deploys",
    in: "Follower.catchUp",
    from: "yield* adoptRawKeys(this.parts.endpoint, this.stateOf(timeline))"
  },
  "unsent-writes-vanish": {
    what: "a holder that was superseded drops its unsent writes without a copy or a warning",
    workload: "deploys",
    in: "Follower.setAside",
    from: "count > 0",
    to: "false"
  },
  "standby-stays-behind-a-merge": {
    what: "a standby takes a merged object for the end of the log, and never lists the log",
    workload: "standbys",
    in: "LogPoller.poll",
    from: "this.readsLeft === 0",
    to: "false"
  },
  "holder-merges-between-two-polls": {
    what: "a holder merges its newest objects before a standby can have seen them",
    workload: "standbys",
    in: "keepMerging",
    from: "yield* Effect.sleep(restMs)"
  },
  "standby-repeats-its-steps": {
    what: "a standby applies older objects again after a failure in a later step",
    workload: "standbys",
    in: "Follower.applyLog",
    from: "this.next = next",
    to: "if (next.ts >= ts) this.next = next"
  },
  "standby-compares-in-steps": {
    what: "a standby that compares all keys shows a mix of two states",
    workload: "standbys",
    in: "adoptTransactionalKeys",
    from: "mixed?.begin(yield* data.timestamp)"
  },
  "first-crash-blocks-the-archive": {
    what: "no container starts after the first one was killed before its first base",
    workload: "deploys",
    in: "findLogUnlessEmpty",
    from: "if (log.timeline.last.holder?.isEmpty === true) return undefined"
  }
}
