/**
 * A running cluster of the previous release is replaced process by process, by the steps of docs/guide/upgrade.md.
 * Clients of both versions write meanwhile, and know only the first scheduler's address.
 */
import { expect } from "bun:test"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { awaitCondition, fetchJson, flagArgs, makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"

const today = join(import.meta.dir, "../../..")
export const machines = [1, 2, 3]
export const waitMs = 120_000
export const cannotRun = process.platform !== "linux" || !hasCommit(previousRelease.commit)

export const startRelease = async () => {
  const old = await checkoutOf(previousRelease.commit)
  const workplace = makeWorkplace()
  // The ports are fixed, so each run of the tests has its own addresses.
  const hostOf = (machine) => `127.${50 + (process.pid % 50)}.${(process.pid >> 6) % 250}.${machine}`
  const schedulerOf = (machine) => `${hostOf(machine)}:2379`
  const folder = (name) => join(workplace.directory, name)
  const processes = new Map()
  const serves = (started) => started.waitForLine(/listening on/, waitMs)
  const flags = {
    scheduler: (machine) => ({
      "server.addr": schedulerOf(machine),
      "storage.data-dir": folder(`scheduler-${machine}`)
    }),
    store: (machine) => ({
      "server.addr": `${hostOf(machine)}:20160`,
      "server.status-addr": `${hostOf(machine)}:20180`,
      "pd.endpoints": schedulerOf(1),
      "storage.data-dir": folder(`store-${machine}`),
      "storage.api-version": "v2"
    }),
    node: (machine) => ({ data: folder(`node-${machine}`), host: hostOf(machine), peers: machines.map(hostOf).join() })
  }
  const startFrom = (checkout) => (app, machine, extra?) => {
    const [name, main] = [`${app} ${machine}`, join(checkout, "packages/reefkv/src/cli/reefkv.ts")]
    const args = [app, ...flagArgs({ ...flags[app](machine), ...extra })]
    return processes.set(name, spawnProcess({ name, main, args })).get(name)
  }
  const [start, startOld] = [today, old].map(startFrom)
  const api = (path, machine = 1) => fetchJson(schedulerOf(machine), `/pd/api/v1/${path}`)

  const failures = []
  const callers = []
  let isOver = false
  const counts = [0, 0]
  const write = async (kv, caller) => {
    for (; !isOver; await Bun.sleep(20)) {
      const key = `${caller}/${counts[caller]}`
      try {
        await kv.transaction((tx) => tx.put(key, key))
        await kv.put(key, key)
        counts[caller]++
      } catch (error) {
        failures.push(String(error))
      }
    }
    await kv.close()
  }
  const writesGoOn = () => {
    const before = [...counts]
    const hasGoneOn = () => counts.every((count, i) => count > before[i] + 1) || failures.length > 0 || undefined
    return awaitCondition("both clients write", hasGoneOn, waitMs)
  }
  const isWhole = async () => {
    const [{ regions }, { stores }] = await Promise.all([api("regions"), api("stores")])
    const hasVoters = ({ leader, peers, pending_peers = [] }) =>
      leader?.id > 0 &&
      pending_peers.length === 0 &&
      peers.filter(({ role_name }) => role_name === "Voter").length === 3
    const areUp = stores.filter(({ store }) => store.state_name === "Up").length === 3
    return (areUp && regions.length > 0 && regions.every(hasVoters)) || undefined
  }
  const untilWell = async () => {
    await awaitCondition("all regions are on three stores", isWhole, waitMs)
    await writesGoOn()
    expect(failures).toEqual([])
  }
  const areVoters = async () => {
    const { members } = await api("members")
    return members.filter(({ is_learner }) => !is_learner).length === 3 || undefined
  }
  const untilThreeVote = () => awaitCondition("three schedulers vote", areVoters, waitMs)
  const stopWriters = async () => {
    isOver = true
    await Promise.all(callers)
    expect(failures).toEqual([])
  }
  const expectAllWrites = async (schedulers) => {
    await using kv = await connect(schedulers.map(schedulerOf), { timeoutMs: waitMs })
    const keys = counts.flatMap((count, caller) => Array.from({ length: count }, (_, i) => `${caller}/${i}`))
    const texts = (values) => values.map((value) => value && Buffer.from(value).toString())
    expect(texts(await kv.getMany(keys))).toEqual(keys)
    expect(texts(await kv.transaction((tx) => tx.getMany(keys)))).toEqual(keys)
  }

  return {
    ...{
      expectAllWrites,
      folder,
      hostOf,
      schedulerOf,
      serves,
      start,
      startOld,
      stopWriters,
      untilThreeVote,
      untilWell
    },
    /** Starts `app` on each machine. Stores get one scheduler. */
    begin: async (app: "store" | "node" = "store") => {
      const scheduler = app === "store" ? [startOld("scheduler", 1)] : []
      await Promise.all([...scheduler, ...machines.map((machine) => startOld(app, machine))].map(serves))
      const clients = [connect, (await import(join(old, "packages/client/src/index.ts"))).connect]
      for (const [caller, open] of clients.entries()) {
        // A process of the sources can take long to start on a busy machine.
        callers.push(write(await open(schedulerOf(1), { timeoutMs: waitMs }), caller))
      }
      await untilWell()
    },
    stop: async (name) => expect((await processes.get(name).stop()).code).toBe(0),
    /** Kills the processes of the first machine. Both clients go on, and nothing is lost. */
    end: async () => {
      await untilThreeVote()
      await untilWell()
      await stopWriters()
      for (const [name, one] of processes) if (name.endsWith(" 1")) await one.kill()
      await expectAllWrites(machines)
    },
    [Symbol.asyncDispose]: async () => {
      isOver = true
      await Promise.all([...processes.values()].map((one) => one.kill()))
      await workplace[Symbol.asyncDispose]()
    }
  }
}
