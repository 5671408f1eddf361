/** The clients of deploy.hunt.test.ts, with a load balancer in front of the servers, and a model of what the servers have acknowledged. */
import { expect } from "bun:test"
import { call, type Server } from "./Workshop.ts"

const clientCount = 4
/** Each client waits so long between two requests, which bounds the load. */
const pauseMs = 40

/** The limit of each customer in an hour. A customer makes twice as many requests. */
export const limit = 10
/** One more counter has windows that end during the run. */
export const windowMs = 2_000

export interface Instance extends Server {
  readonly version: 1 | 2
}

export interface User {
  readonly id: number
  readonly email: string
  visits: number
  plan: string
}

export const ask = async (server: Server, action: string, fields: object) =>
  (await call(server, "/api", { action, ...fields })).result

/**
 * Finds the user by the unique field, and throws if the row is not what was acknowledged. A read returns all stored fields, so
 * version 1 has the plan too, once version 2 has written the row.
 */
export const checkUser = async (instance: Instance, { email, id, plan, visits }: User): Promise<void> => {
  const [key, value] = (await ask(instance, "find", { email })) ?? []
  const isOlder = instance.version === 1
  expect([key, isOlder ? { plan: "free", ...value } : value]).toEqual([
    [id],
    { [isOlder ? "mail" : "email"]: email, visits, plan }
  ])
}

export class Load {
  /** All clients visit the first user, so their transactions conflict. Each other user belongs to one client. */
  readonly users: Array<User> = []
  /** The name of a counter → the answers to its requests. */
  readonly limited = new Map<string, Array<{ count: number; isAllowed: boolean }>>()
  readonly failures: Array<string> = []
  requests = 0
  /** Updates by version 1 of a user whose plan version 2 has set. */
  olderUpdates = 0
  private readonly underWay = new Map<Instance, Set<Promise<unknown>>>()
  private clients: ReadonlyArray<Promise<void>> = []
  private isStopping = false
  private limitedRequests = 0

  add(instance: Instance): void {
    this.underWay.set(instance, new Set())
  }

  /** Sends the server no more requests, and waits for its answers. The other servers stay under load. */
  async remove(instance: Instance): Promise<void> {
    const requests = this.underWay.get(instance) ?? []
    this.underWay.delete(instance)
    await Promise.all(requests)
  }

  async start(first: Instance): Promise<void> {
    this.add(first)
    const shared = await this.signUp(first)
    this.clients = Array.from({ length: clientCount }, () => this.runClient(shared))
  }

  async stop(): Promise<void> {
    this.isStopping = true
    await Promise.all(this.clients)
  }

  private async runClient(shared: User): Promise<void> {
    const own: Array<User> = []
    for (let step = 0; !this.isStopping; step++) {
      const servers = [...this.underWay]
      const [instance, requests] = servers[this.requests++ % servers.length]!
      const request = this.act(instance, step, own, shared).catch((error) => void this.failures.push(String(error)))
      requests.add(request)
      await request
      requests.delete(request)
      await Bun.sleep(pauseMs)
    }
  }

  private async act(instance: Instance, step: number, own: Array<User>, shared: User): Promise<void> {
    // A round of actions has one user. Later rounds come back to it.
    const user = own[Math.floor(step / 7) % Math.min(own.length, 5)]!
    switch (step % 7) {
      case 0:
        return void own.push(await this.signUp(instance))
      case 1:
        if (instance.version === 1) return this.visit(instance, user)
        await ask(instance, "setPlan", { id: user.id, plan: `plan ${step}` })
        user.plan = `plan ${step}`
        return
      case 2:
        return this.visit(instance, user)
      case 3:
        return this.visit(instance, shared)
      case 4:
        return checkUser(instance, user)
      case 5:
        return this.count(instance, `customer ${Math.floor(this.limitedRequests++ / (2 * limit))}`, "1h")
      default:
        return this.count(instance, "window", `${windowMs}ms`)
    }
  }

  private async signUp(instance: Instance): Promise<User> {
    const id = this.users.length
    const user = { id, email: `user${id}@example.org`, visits: 0, plan: "free" }
    this.users.push(user)
    await ask(instance, "signUp", user)
    return user
  }

  private async visit(instance: Instance, user: User): Promise<void> {
    await ask(instance, "visit", { id: user.id })
    user.visits++
    if (instance.version === 1 && user.plan !== "free") this.olderUpdates++
  }

  private async count(instance: Instance, client: string, ttl: string): Promise<void> {
    const answer = await ask(instance, "limited", { client, limit, ttl })
    this.limited.set(client, [...(this.limited.get(client) ?? []), answer])
  }
}
