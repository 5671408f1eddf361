import { expect, test } from "bun:test"
import { grouppb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { GroupView } from "../../src/group/GroupView.ts"
import { greetOthers } from "../../src/group/greet.ts"

const memberOf = (id) => ({ id, name: `m${id}`, address: `m${id}:2379` })

test("a founder without its replica asks a member that has greeted it, and learns of its removal", async () => {
  const self = memberOf(1)
  const view = new GroupView(self, () => 0)
  view.onHeard(memberOf(2))
  const links = { hello: () => Effect.succeed(grouppb.HelloResponse.create({ clusterId: 7n, removed: [self] })) }
  const round = Effect.gen(function* () {
    const member = { clusterId: () => 7n, self, view, links, options: { initialMembers: [self] } }
    const fiber = yield* Effect.forkChild(Effect.flip(greetOthers(member)))
    yield* TestClock.adjust("1 minute")
    return fiber.pollUnsafe()
  })
  const exit = await Effect.runPromise(Effect.provide(round, TestClock.layer()))
  expect(exit).toMatchObject({ _tag: "Success", value: { isRemoved: true } })
})
