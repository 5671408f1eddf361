/**
 * A client that holds etcd leases, each with one attached key. It renews each lease for a while, and then revokes or
 * abandons it.
 */
import { services } from "@reefkv/wire"
import { LeaseLife } from "../../checkers/LeaseLife.ts"
import type { Run } from "../../Run.ts"
import { Caller } from "./Caller.ts"
import { bytesOf, type Client } from "./Client.ts"

const { KV, Lease } = services
/** The TTL of the leases, which is the shortest TTL that etcd grants. */
const ttlSeconds = 2
/** Tolerance for rounding, because the scheduler reads its clock in whole milliseconds. */
const slackMs = 2
const heldMax = 3
const renewalTimeoutMs = 1_500

interface Held {
  readonly id: bigint
  readonly key: Uint8Array
  readonly life: LeaseLife
  readonly renewUntilMs: number
  hasKey: boolean
}

export const etcdLeases = (run: Run): Client => {
  const { cluster, options, rng, world } = run
  const caller = new Caller(run, "leases")
  const all: Array<Held> = []
  let lastId = 0n

  const grant = (): void => {
    const id = ++lastId
    const life = new LeaseLife(world, id, (ttlSeconds * 1_000) / (1 + options.clockDrift) - slackMs)
    const granted = life.ask("its grant", true)
    caller.call(Lease.methods.LeaseGrant, { id, ttl: BigInt(ttlSeconds) }, () => {
      granted(true)
      const key = bytesOf(`lease/${id}`)
      const held = { id, key, life, renewUntilMs: world.nowMs + rng.between(0, 4_000), hasKey: false }
      all.push(held)
      caller.call(KV.methods.Put, { key, lease: id }, () => {
        held.hasKey = true
      })
    })
  }
  const renew = ({ id, life }: Held): void => {
    const renewed = life.ask("a renewal", true)
    const stream = caller.channel().bidi(Lease.methods.LeaseKeepAlive, {
      message: ({ ttl }) => {
        renewed(ttl > 0n)
        stream.cancel()
      },
      ended: () => {}
    })
    stream.write({ id })
    world.after(renewalTimeoutMs, cluster.clients, () => stream.cancel())
  }
  const look = ({ hasKey, id, key, life }: Held): void => {
    if (hasKey && rng.chance(0.5)) {
      const found = life.ask("a read of its key")
      caller.call(KV.methods.Range, { key }, ({ kvs }) => found(kvs.length > 0))
    } else {
      const found = life.ask("a request for its TTL")
      caller.call(Lease.methods.LeaseTimeToLive, { id }, ({ ttl }) => found(ttl >= 0n))
    }
  }
  const revoke = (held: Held): void => {
    held.life.mayBeRevoked = true
    const found = held.life.ask("its revocation")
    caller.call(Lease.methods.LeaseRevoke, { id: held.id }, () => found(false))
    // Renew or read the lease while its revocation is being written.
    world.after(rng.double() * 10, cluster.clients, () => (rng.chance(0.5) ? renew(held) : look(held)))
  }
  const live = () => all.filter(({ life }) => life.goneBy === undefined)

  return {
    everyMs: 60,
    act: () => {
      const held = live()[rng.below(heldMax)]
      if (rng.chance(0.2) && all.length > 0) look(rng.pick(all.slice(-2 * heldMax)))
      else if (held === undefined) grant()
      else if (world.nowMs < held.renewUntilMs) (rng.chance(0.7) ? renew : look)(held)
      else (rng.chance(0.2) ? revoke : look)(held)
    },
    finish: () => {
      const why = () => {
        for (const held of live()) look(held)
        return live().length === 0 ? undefined : `lease ${live()[0]!.id} exists`
      }
      run.until("leases that are not renewed expire", why, 10_000, 200)
      for (const held of all) look(held)
    }
  }
}
