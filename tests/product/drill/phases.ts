/** What happens to the site. Each phase ends with three ready instances. */
import { rmSync } from "node:fs"
import type { Instance } from "./Instance.ts"
import { say } from "./Report.ts"
import type { Site } from "./Site.ts"

/** Longer than a call's default timeout, so that the two other instances must answer by themselves. */
const downMs = 20_000
const steadyMs = 20_000

const startAll = (site: Site) => Promise.all(site.instances.map((instance) => instance.start()))

const takeDown = async (instance: Instance): Promise<void> => {
  say(`killing ${instance.name}`)
  await instance.kill()
  await Bun.sleep(downMs)
}

interface Phase {
  readonly allowsFailedCalls: boolean
  readonly play: (site: Site) => Promise<unknown>
}

export const phases: Readonly<Record<string, Phase>> = {
  grow: { allowsFailedCalls: true, play: startAll },
  steady: { allowsFailedCalls: false, play: () => Bun.sleep(steadyMs) },
  kill: {
    allowsFailedCalls: false,
    play: async (site) => {
      for (const findLeader of [() => site.regionLeader(), () => site.schedulerLeader()]) {
        const leader = await findLeader()
        await takeDown(leader)
        await leader.start()
      }
    }
  },
  deploy: {
    allowsFailedCalls: false,
    play: async (site) => {
      for (const instance of site.instances) {
        await instance.stop()
        await instance.start()
      }
    }
  },
  "lose-disk": {
    allowsFailedCalls: true,
    play: async (site) => {
      const leader = await site.regionLeader()
      await takeDown(leader)
      rmSync(leader.options.directory, { recursive: true })
      await leader.start()
    }
  },
  "kill-all": {
    allowsFailedCalls: true,
    play: async (site) => {
      await Promise.all(site.instances.map((instance) => instance.kill()))
      await startAll(site)
    }
  }
}
