/** Bugs in the scheduler group, in its RPC port, and in the discovery of its leader. */
import type { MutantsByName } from "./Mutant.ts"

const workload = "group"

export const inGroup: MutantsByName = {
  "timestamp-without-lease": {
    what: "a leader serves from its memory without a look at its lease",
    workload: "scenario/group/paused-leader",
    in: "makeLeadership",
    from: "return term !== undefined && router.readNow(EMPTY)?.term === term.raftTerm ? term : undefined",
    to: "return term"
  },
  "stream-without-lease": {
    what: "the lease is checked when a stream opens, but not for its requests",
    workload: "scenario/group/paused-leader",
    in: "TermStream.mayServe",
    from: "this.port.member.now() === this.term",
    to: "true"
  },
  "term-confirmed-without-quorum": {
    what: "a leader whose lease has ended asks no other member before it answers",
    workload: "scenario/group/paused-leader",
    in: "makeLeadership",
    from: "yield* router.readEffect(request, (done) => done.term)",
    to: "term.raftTerm"
  },
  "stream-outlives-term": {
    what: "a watch stays with the scheduler of a term that has ended",
    workload: "scenario/group/watch-ends-with-its-term",
    in: "TermStream.attach",
    from: "this.stopListening = term?.onEnd(() => this.onTermEnd())"
  },
  "record-acknowledged-before-commit": {
    what: "a write of the scheduler returns when it is proposed",
    workload,
    in: "makeLeadership",
    from: "unanswered++",
    to: "unanswered++; resume(Effect.void)"
  },
  "deposed-write-succeeds": {
    what: "the writes that wait when a leader is deposed count as written",
    workload,
    in: "makeLeadership",
    from: "resume(Effect.fail(leaderChanged(why)))",
    to: "resume(Effect.void)"
  },
  "term-without-barrier": {
    what: "a new leader loads the records before it has applied the entries of its predecessor",
    workload,
    in: "makeLeadership",
    from: "yield* write([barrier])"
  },
  "unknown-write-says-not-leader": {
    what: "a write that may still be committed fails with the text that means it had no effect",
    workload: "scenario/group/write-outlives-its-leader",
    in: "leaderChanged",
    from: "the scheduler's leader has changed",
    to: "not leader"
  },
  "unsynced-records-stay-local": {
    what: "records that need no sync are written only to the leader's engine",
    workload,
    in: "makeTermScheduler",
    from: "write: (commands) => Effect.suspend(() => write(commandsOf(commands)))",
    to: "write: (commands, how) => how.sync ? Effect.suspend(() => write(commandsOf(commands))) : local.write(commands, how)"
  },
  "deletes-not-replicated": {
    what: "only the puts of a write are proposed",
    workload,
    in: "commandsOf",
    from: ".takeOps()",
    to: '.takeOps().filter(({ type }) => type === "put")'
  },
  "window-of-predecessor-ignored": {
    what: "a new leader begins its timestamps at its own clock",
    workload,
    in: "makeTermScheduler",
    from: "foreign: false",
    to: "foreign: false, tsoWindowMs: 0"
  },
  "safe-point-only-in-memory": {
    what: "the GC safe point is not among the replicated records",
    workload,
    in: "makeGcState",
    from: "[commands.gcSafePoint(ts)]",
    to: "[]"
  },
  "settings-only-in-memory": {
    what: "changed settings are not among the replicated records",
    workload,
    in: "makeScheduler",
    from: 'yield* log.write([{ type: "config", config: newOverrides }], { sync: true })'
  },
  "keyspace-ids-from-one": {
    what: "a new leader numbers keyspaces from the start, and overwrites older ones",
    workload,
    in: "makeKeyspaces",
    from: "Math.max(...existing.map(idOfKeyspace)) + 1",
    to: "++created",
    also: [{ in: "makeKeyspaces", from: "const oneAtATime =", to: "let created = 0; const oneAtATime =" }]
  },
  "leases-end-at-failover": {
    what: "a new leader does not give etcd's leases their TTL",
    workload,
    in: "makeEtcd",
    from: "leases.add(id, ttlSeconds)",
    to: "leases.add(id, ttlSeconds).expiresMs = 0"
  },
  "watch-resumes-at-present": {
    what: "a watch that moves to a new leader misses the changes in between",
    workload,
    in: "WatchStream.create",
    from: "request.startRevision > 0 ?",
    to: "request.startRevision === 2 ?"
  },
  "founding-without-all": {
    what: "empty members found a cluster although a listed one does not answer",
    workload: "scenario/group/wiped-founder-alone",
    in: "found",
    from: "if (silent.length > 0) return",
    to: "if (false) return"
  },
  "wiped-member-keeps-its-id": {
    what: "a member with an empty directory votes as the one that it was",
    workload,
    in: "openLocalMember",
    from: "1 + Math.floor((yield* Random.next) * 2 ** idBits)",
    to: "seat.name.charCodeAt(1)"
  },
  "full-disk-keeps-leadership": {
    what: "a leader that cannot write does not step down",
    workload: "scenario/group/leader-disk-full",
    in: "makeLeadership",
    from: "own.isDiskFull = true",
    to: "{}"
  },
  "lease-gone-before-commit": {
    what: "answers about a lease show a revocation that is being written",
    workload: "scenario/group/revocation-lost-with-the-leader",
    in: "makeEtcd",
    from: "mustWait() ?",
    to: "false ?"
  },
  "leader-never-searched-again": {
    what: "stores and clients stay with the first leader that they have found",
    workload: "scenario/group/leader-dies",
    in: "makePdConnection",
    from: "if (current !== lost) return",
    to: "return"
  }
}
