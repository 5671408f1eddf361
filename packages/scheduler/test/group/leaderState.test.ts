import { expect, test } from "bun:test"
import { LeaderState, Tenure } from "../../src/group/LeaderState.ts"

const serve = (state, raftTerm) => {
  const tenure = new Tenure()
  state.onRole(raftTerm)
  state.afterRole()
  state.becomeLoading(tenure)
  expect(state.becomeServing(`term ${raftTerm}`)).toBe(true)
  return tenure
}

test("a deposed leader stops serving and writing at once, and fails its waiting writes after the store's pass", () => {
  const state = new LeaderState()
  const tenure = serve(state, 1)
  const calls = []
  tenure.writers.add(() => calls.push("the write fails"))
  tenure.listeners.add(() => calls.push("the stream ends"))
  state.onRole(0)
  expect([state.term(), state.mayWrite(tenure), calls]).toEqual([undefined, false, []])
  state.afterRole()
  expect(calls).toEqual(["the stream ends", "the write fails"])
})

test("a write of an earlier tenure that fails late does not end the present tenure", () => {
  const state = new LeaderState()
  const earlier = serve(state, 1)
  state.becomeLost(earlier)
  state.becomeIdle()
  const present = serve(state, 2)
  state.becomeLost(earlier)
  expect([state.term(), state.mayWrite(present), state.mayWrite(earlier)]).toEqual(["term 2", true, false])
})
