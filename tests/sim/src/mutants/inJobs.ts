/** Bugs in queues, repeating jobs, locks and counters. */
import type { MutantsByName } from "./Mutant.ts"

export const inJobs: MutantsByName = {
  "job-commits-without-message": {
    what: "job.done lets a transaction commit although another one has deleted the message",
    workload: "queues",
    in: "JobLease.done",
    from: 'throw errorIn(messages.name, "another consumer has taken the message", "conflict")'
  },
  "job-taken-early": {
    what: "a consumer takes messages that are due within the next half second",
    workload: "queues",
    in: "Taker.finishAndTake",
    from: "keyAt(nowMs + momentMs)",
    to: "keyAt(nowMs + 500)"
  },
  "group-over-limit": {
    what: "a consumer takes a message of a group whose slots are all in use",
    workload: "queues",
    in: "Taker.freeSlots",
    from: "limit - used.size",
    to: "limit"
  },
  "stopped-job-lost": {
    what: "a message that a stopping consumer should hand back is deleted",
    workload: "queues",
    in: "Attempt.store",
    from: 'outcome.type === "handed back"',
    to: "false"
  },
  "id-not-kept": {
    what: "an id with keepId is free as soon as its message is done",
    workload: "queues",
    in: "admit",
    from: "nowMs < claim.untilMs",
    to: "false"
  },
  "send-during-job-dropped": {
    what: "a send whose id belongs to a running job is dropped",
    workload: "queues",
    in: "admit",
    from: "if (claim.keepMs !== undefined)",
    to: "if (true)"
  },
  "follower-starts-early": {
    what: "a message that was sent during a job starts while that job waits for its retry",
    workload: "queues",
    in: "mayStart",
    from: "message.id === undefined || !isUnstarted(stored)",
    to: "true"
  },
  "dead-letter-too-early": {
    what: "a message becomes a dead letter one attempt too early",
    workload: "queues",
    in: "Attempt.fail",
    from: "message.attempts >= attemptsMax",
    to: "message.attempts + 1 >= attemptsMax"
  },
  "postponed-job-lost": {
    what: "the return of a handler deletes the message that it has postponed",
    workload: "queues",
    in: "JobLease.postpone",
    from: "this.isDone = true",
    also: [{ in: "Attempt.call", from: "this.hasCalledPostpone = true" }]
  },
  "group-in-order-of-starts": {
    what: "transactions that send to one group may overlap, so a later commit can come first",
    workload: "job-groups",
    in: "GroupRows.writeTails",
    from: "await Promise.all([this.table.put(tail, []), this.table.delete(...tail)])"
  },
  "take-moves-due-messages": {
    what: "the take moves the due messages of groups itself, so it waits for their senders",
    workload: "busy-groups",
    in: "Promotions.handle",
    from: "found !== undefined && joinsGroup(found.stored)",
    to: "false"
  },
  "unmoved-message-overtaken": {
    what: "a consumer takes the messages of a group that were sent after a due message which is not moved yet",
    workload: "busy-groups",
    in: "Dequeue.begin",
    from: "if (limitMs === undefined) continue",
    to: "continue"
  },
  "slot-freed-with-message": {
    what: "job.done frees the slot of a handler that goes on",
    workload: "job-groups",
    in: "JobLease.finishOwn",
    from: "withoutSlot(this.message)",
    to: "this.message"
  },
  "slot-freed-at-timeout": {
    what: "a timeout or a stop frees the slot of a handler that goes on",
    workload: "job-groups",
    in: "JobLease.keepSlotUntil",
    from: "if (returned.aborted) return",
    to: "return"
  },
  "lowered-limit-ignored": {
    what: "a consumer does not count the slots that were taken under a higher limit",
    workload: "job-groups",
    in: "Taker.freeSlots",
    from: "used.add(number)",
    to: "if (number < limit) used.add(number)"
  },
  "rolled-back-postpone-deletes": {
    what: "the return of a handler deletes the message whose postpone was rolled back",
    workload: "job-groups",
    in: "Attempt.call",
    from: "this.hasCalledPostpone = true"
  },
  "jump-without-rival": {
    what: "a single consumer skips messages after conflicts with cancels",
    workload: "job-order",
    in: "Rivals.jumpAfterConflict",
    from: "!(await this.findsRival(views, nowMs))",
    to: "false"
  },
  "slot-freed-before-outcome": {
    what: "a handler that has timed out frees its slot, although its failure could not be stored",
    workload: "job-order",
    in: "JobLease.keepSlotUntil",
    from: "this.freeSlotIfEnded()",
    to: "this.end(async () => true)"
  },
  "take-commits-after-pause": {
    what: "a take that has read the queue before a pause commits after it",
    workload: "job-order",
    in: "Taker.lease",
    from: "if (taken.length > 0) due.relyOnNoPause()"
  },
  "own-id-dropped": {
    what: "the message that a job sends with its own id is dropped as a duplicate",
    workload: "tenants",
    in: "admit",
    from: '{ type: "add", inherited: { ...claim, earlier } }',
    to: '{ type: "drop" }'
  },
  "group-limit-per-process": {
    what: "a consumer counts only its own jobs of a group",
    workload: "tenants",
    in: "Taker.freeSlots",
    from: "slot.endMs > nowMs ||"
  },
  "priority-reversed": {
    what: "the lowest priority runs first",
    workload: "tenants",
    in: "laneOf",
    from: "priorityMax - priority",
    to: "priorityMax + priority"
  },
  "pause-ignored": {
    what: "a consumer takes messages of a paused queue",
    workload: "tenants",
    in: "Taker.finishAndTake",
    from: "isPaused || free === 0",
    to: "free === 0"
  },
  "overlap-after-repeat": {
    what: "repeat forgets the last job of a schedule that must not overlap",
    workload: "schedules",
    in: "makeSchedules",
    from: "...(before?.last && { last: before.last })"
  },
  "occurrence-skipped-by-repeat": {
    what: "repeat moves an unchanged schedule past the occurrences that were not sent yet",
    workload: "schedules",
    in: "makeSchedules",
    from: "isSameTime && before !== undefined ? before.nextMs :"
  },
  "occurrence-sent-twice": {
    what: "a schedule that has sent several occurrences advances by only one",
    workload: "schedules",
    in: "sendDue",
    from: "{ ...schedule, nextMs,",
    to: "{ ...schedule, nextMs: due[1] ?? nextMs,",
    also: [{ in: "sendDue", from: "!isInRun(runs, due[index + 1] ?? nextMs)", to: "true" }]
  },
  "lock-renewed-by-earlier-holder": {
    what: "a holder renews or frees a lock that another process has taken",
    workload: "locks",
    in: "change",
    from: "if (!isSame(recordOf(await txn.get(key)), holder)) return false"
  },
  "lock-lost-silently": {
    what: "the signal of a lease is not aborted when the lease is lost",
    workload: "locks",
    in: "renew",
    from: 'lost.abort(new KvError({ reason: "deadline", message: "the lease of the lock could not be renewed in time" }))'
  },
  "addition-repeated": {
    what: "an addition is written again after its answer was lost",
    workload: "counters",
    in: "Adder.enqueue",
    from: "return this.store.transaction(",
    to: "return ((body) => this.store.transaction(body).catch(() => this.store.transaction(body)))("
  },
  "counter-ttl-extended": {
    what: "each addition extends the TTL of a counter",
    workload: "counters",
    in: "changeCounter",
    from: "if (isNew) expiresMs =",
    to: "expiresMs =",
    also: [{ in: "changeCounter", from: "isNew && expiresMs !== never", to: "expiresMs !== never" }]
  },
  "live-counter-deleted": {
    what: "a counter that begins again keeps its old expiry entry, so the cleanup deletes it while it is in use",
    workload: "counters",
    in: "changeCounter",
    from: "txn.delete(counterDueKey(previousMs, packed))"
  }
}
