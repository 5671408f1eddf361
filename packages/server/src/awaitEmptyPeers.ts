/**
 * Waits until a scheduler whose directory already has data may found a group. That is the case when all peers answer,
 * and no peer has data or belongs to a group. No file is open during the wait, so a refusal or an interruption changes
 * no byte. Meanwhile the port is open, and reports to the peers that this directory has data.
 */
import { unary } from "@reefkv/rpc"
import { askAround, askPeers, checkRound, listOf, type Seat, silenceText, whyListsDiffer } from "@reefkv/scheduler"
import { type ClusterId, grouppb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { makePeers } from "./group/Peers.ts"
import { openPdPort } from "./PdServer.ts"
import { json } from "./port/HttpServer.ts"

const roundPauseMs = 100
/** The number of rounds before the reason for waiting is logged. A member of a group stays quiet for the same time. */
const quietRounds = 30
/**
 * How long the port stays open after a refusal. A peer that also has data must learn of this directory's data before
 * the port closes, or the peer would wait for ever.
 */
const lastAnswersMs = 1_500

export const awaitEmptyPeers = Effect.fnUntraced(function* (options: {
  readonly host: string
  readonly port: number
  readonly seat: Seat
  readonly initialMembers: ReadonlyArray<Seat>
  readonly clusterId: ClusterId
}) {
  const { clusterId, host, initialMembers, port, seat } = options
  const answer = grouppb.HelloResponse.create({
    receiver: grouppb.Member.create(seat),
    initialMembers: listOf(initialMembers),
    hasRecords: true
  })
  let reason = "the node is starting"
  const bindings = [unary(services.Group.methods.Hello, (_, reply) => reply.send(answer))]
  yield* openPdPort({ bindings, http: () => Effect.succeed(json(`no leader: ${reason}`, 503)) }, { host, port })
  const links = yield* makePeers
  const others = initialMembers.map(({ address }) => address).filter((address) => address !== seat.address)
  const applicant = { seat, initialMembers, ownClusterId: clusterId, knownClusterId: clusterId }
  for (let rounds = 0; ; rounds++) {
    const round = yield* askAround(links, seat, yield* askPeers(links, others, { clusterId: 0n, sender: undefined }))
    yield* Effect.tapError(checkRound(applicant, round), () =>
      Effect.sleep(round.answers.some(({ hasRecords }) => hasRecords) ? lastAnswersMs : 0)
    )
    const difference = whyListsDiffer(applicant, round)
    if (difference === undefined && round.silent.length === 0) return
    reason = difference ?? `all initial members must answer; no answer from ${silenceText(round)}`
    if (rounds === quietRounds) yield* Effect.logWarning(`scheduler ${seat.name} waits: ${reason}`)
    yield* Effect.sleep(roundPauseMs)
  }
}, Effect.scoped)
