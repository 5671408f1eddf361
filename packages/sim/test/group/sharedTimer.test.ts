/** Members of a group on the shared timer of a server process. */
import { expect, test } from "bun:test"
import { Clock, Duration, Effect, Layer } from "effect"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { layerSharedTimer } from "../../../process/src/runtime/sharedTimer.ts"
import { Group } from "./Group.ts"

const three = ["a", "b", "c"]

const started = (seed) => {
  const group = new Group(seed)
  const timers = { fired: 0, lateMs: 0 }
  const counting = Effect.map(Clock.Clock, (clock) => ({
    ...clock,
    sleep: (duration) =>
      Effect.map(clock.sleep(Duration.sum(duration, Duration.millis(timers.lateMs))), () => void timers.fired++)
  }))
  for (const name of three) {
    const { host } = group.at(name)
    const start = host.start.bind(host)
    host.start = (program, listener) => {
      const sharing = Effect.flatMap(Layer.build(layerSharedTimer()), (timer) => Effect.provideContext(program, timer))
      start(Effect.provideServiceEffect(sharing, Clock.Clock, counting), listener)
    }
    group.start(name, three)
  }
  group.awaitMembers(three)
  return { group, timers }
}

test.each(seedRange(1))(
  "an idle member has 11 timers a second at most, and a lost leader is replaced (seed %d)",
  (seed) => {
    const { group, timers } = started(seed)
    timers.fired = 0
    group.wait(5_000)
    expect(timers.fired / 5 / three.length).toBeLessThanOrEqual(11)

    const old = group.awaitLeader()
    old.isCut = true
    const leaders = () => three.filter((name) => group.at(name).member.now() !== undefined)
    group.until("a new leader", () => leaders().some((name) => name !== old.name))
    expect(leaders()).toHaveLength(1)
  }
)

test("late timers are reported as a slow process, and not as a slow disk", () => {
  const { group, timers } = started(seedRange(1)[0])
  timers.lateMs = 150
  group.wait(5_000)
  expect(group.at("a").member.health.report()).toMatchObject({ pauseMs: 150, diskWaitMs: 0, syncMs: 0 })
})
