import { expect, test } from "bun:test"
import { RereadableInput } from "../../src/transfer/RereadableInput.ts"

test("a pipe that stays silent holds up neither the search for a title nor the close", async () => {
  const chunk = Uint8Array.of(1)
  const pipe = async function* () {
    yield chunk
    await new Promise(() => {})
  }
  const input = new RereadableInput(pipe())
  for (let i = 0; i < 2; i++) expect(await Array.fromAsync(input.start())).toEqual([chunk])
  await input.close()
})
