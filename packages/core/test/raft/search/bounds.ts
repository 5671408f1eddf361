/** The bounds that CI and the hunt search. Voters 2 and 3 of a settled group are alike, so transfers choose voter 2. */
import { type Message, MessageType } from "../../../src/raft/message.ts"
import type { Bound } from "./Bound.ts"

const everyone = [1, 2, 3]
/** A lease is broken as soon as an election is won, so the searches for leases need not follow the winner's appends. */
const isLaterAppend = ({ type, term }: Message): boolean => type === MessageType.append && term > 1
const leases = { start: "settled", lastTerm: 2, isLost: isLaterAppend, transferees: [2] } as const
const transfer = { leaderTicks: 2, transfers: 1 } as const
const restart = { restarts: 1 } as const

export const smallBounds = {
  "the first election": {
    start: "new",
    lastTerm: 1,
    timeouts: [1, 2],
    budgets: { 1: restart, 2: restart, 3: restart }
  },
  "a proposal and a new leader": {
    start: "settled",
    lastTerm: 2,
    timeouts: [2],
    budgets: { 1: { proposals: 1, ...restart }, 2: restart, 3: restart }
  },
  "a lease and elections": { ...leases, timeouts: everyone, budgets: { 1: { leaderTicks: 1 }, 3: restart } },
  "a lease and an empty voter": {
    ...leases,
    start: "oneBehind",
    timeouts: [2],
    budgets: { 1: { leaderTicks: 1 }, 3: restart }
  },
  "a transfer and a restart": { ...leases, timeouts: [2], budgets: { 1: transfer, 2: restart } },
  "a transfer and rest": {
    ...leases,
    timeouts: [2],
    budgets: { 1: { ...transfer, rests: 1 }, 2: { rests: 1 }, 3: { rests: 1 } }
  }
} as const satisfies Record<string, Bound>

export const largeBounds = {
  "the first election among all": {
    start: "new",
    lastTerm: 1,
    timeouts: everyone,
    budgets: { 1: restart, 2: restart, 3: restart }
  },
  "a proposal and rival candidates": {
    start: "settled",
    lastTerm: 2,
    timeouts: [2, 3],
    budgets: { 1: { proposals: 1 } }
  },
  "a lease and two later terms": {
    ...leases,
    lastTerm: 3,
    timeouts: [1, 2],
    budgets: { 1: { leaderTicks: 1 }, 3: restart }
  },
  "a transfer, a restart and elections": { ...leases, timeouts: everyone, budgets: { 1: transfer, 2: restart } },
  "a transfer and restarts of all": {
    ...leases,
    timeouts: [2],
    budgets: { 1: { ...transfer, ...restart }, 2: { restarts: 2 }, 3: restart }
  },
  "a transfer, a restart and a proposal": {
    ...leases,
    isLost: (message) => isLaterAppend(message) || (message.type === MessageType.append && message.to === 3),
    timeouts: [],
    budgets: { 1: { ...transfer, proposals: 1 }, 2: restart }
  },
  "two transfers": {
    ...leases,
    timeouts: [],
    transferees: [2, 3],
    budgets: { 1: { ...transfer, transfers: 2 }, 2: restart }
  },
  "a transfer and three rounds": {
    ...leases,
    timeouts: [],
    budgets: { 1: { ...transfer, leaderTicks: 3 }, 2: restart }
  }
} as const satisfies Record<string, Bound>
