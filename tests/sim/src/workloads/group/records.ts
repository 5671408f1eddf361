/**
 * Clients of keyspaces, resource groups and settings, which check that acknowledged changes are never lost. Real
 * clients create keyspaces and change settings over HTTP. The simulated network has no HTTP, so these requests call the
 * scheduler's service directly.
 */
import { idOfKeyspace } from "@reefkv/scheduler"
import type { Operation } from "@reefkv/sim"
import { resource_manager, services } from "@reefkv/wire"
import { Effect } from "effect"
import type { Run } from "../../Run.ts"
import { Caller, isRefusal } from "./Caller.ts"
import { type Client, untilAnswered } from "./Client.ts"

/** After this time the outcome of a request counts as unknown. */
const answerMs = 1_500

/**
 * Records the start of an operation on a register, and returns a function that records its end. Only the first call of
 * that function counts.
 */
const begin = ({ cluster: { history } }: Run, register: string) => {
  const called = history.now()
  let isOver = false
  return (operation: Operation, isKnown = true): void => {
    if (isOver) return
    isOver = true
    const returned = isKnown ? history.now() : Number.POSITIVE_INFINITY
    history.add(register, { client: "operator", called, returned, operation }, "scheduler")
  }
}

export const keyspaces = (run: Run): Client => {
  const { cluster, rng, world } = run
  const caller = new Caller(run, "keyspaces")
  const created = new Map<number, string>()
  let names = 0
  const create = (): void => {
    const name = `space${++names}`
    cluster.scheduler.ask((scheduler) =>
      Effect.map(scheduler.keyspaces.create(name, new Map()), (keyspace) => {
        const id = idOfKeyspace(keyspace)
        if (created.has(id)) world.fail(`keyspaces ${created.get(id)} and ${name} have the id ${id}`)
        created.set(id, name)
      })
    )
  }
  const list = (done = () => {}): void => {
    const before = [...created]
    caller.call(services.Keyspace.methods.GetAllKeyspaces, { header: caller.header }, ({ keyspaces: listed }) => {
      const lost = before.find(([id, name]) => !listed.some((one) => idOfKeyspace(one) === id && one.name === name))
      if (lost !== undefined) world.fail(`keyspace ${lost[1]} was created with id ${lost[0]}, and is not listed`)
      done()
    })
  }
  return {
    everyMs: 200,
    act: () => (rng.chance(0.5) ? create() : list()),
    finish: () => untilAnswered(run, "the keyspaces", list)
  }
}

export const resourceGroups = (run: Run): Client => {
  const { methods } = services.ResourceManager
  const { GroupMode, ResourceGroup, TokenLimitSettings } = resource_manager
  const caller = new Caller(run, "resource groups")
  let fillRate = 0
  const add = (): void => {
    const settings = TokenLimitSettings.create({ fillRate: ++fillRate })
    const rUSettings = { rU: { settings, tokens: 0 } }
    const group = ResourceGroup.create({ name: "shop", mode: GroupMode.RUMode, rUSettings })
    const put = { type: "put", value: String(fillRate) } as const
    const end = begin(run, "resource group")
    caller.call(
      methods.AddResourceGroup,
      { group },
      () => end(put),
      (error) => (isRefusal(error) ? undefined : end(put, false))
    )
  }
  const list = (done = () => {}): void => {
    const end = begin(run, "resource group")
    caller.call(methods.ListResourceGroups, {}, ({ groups }) => {
      const settings = groups.find(({ name }) => name === "shop")?.rUSettings?.rU?.settings
      end({ type: "get", found: settings && String(settings.fillRate) })
      done()
    })
  }
  return {
    everyMs: 200,
    act: () => (run.rng.chance(0.4) ? add() : list()),
    finish: () => untilAnswered(run, "the resource groups", list)
  }
}

/** Changes a setting whose value does not matter to the run. */
export const settings = (run: Run): Client => {
  const { cluster, options, rng, world } = run
  const { scheduler } = cluster
  const configured = options.scheduler.maxStoreDownMs ?? 0
  let value = configured
  const change = (): void => {
    const maxStoreDownMs = ++value
    const put = { type: "put", value: String(maxStoreDownMs) } as const
    const end = begin(run, "setting")
    scheduler.ask((service) => Effect.map(service.updateConfig({ maxStoreDownMs }), () => end(put)))
    world.after(answerMs, undefined, () => end(put, false))
  }
  const read = (done = () => {}): void => {
    const end = begin(run, "setting")
    scheduler.ask((service) =>
      Effect.map(service.config, ({ maxStoreDownMs }) => {
        end({ type: "get", found: maxStoreDownMs === configured ? undefined : String(maxStoreDownMs) })
        done()
      })
    )
  }
  return {
    everyMs: 200,
    act: () => (rng.chance(0.4) && scheduler.service !== undefined ? change() : read()),
    finish: () => untilAnswered(run, "the setting", read)
  }
}
