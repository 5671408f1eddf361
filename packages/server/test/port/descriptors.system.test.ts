import { expect, test } from "bun:test"
import { connect } from "node:net"

test.skipIf(process.platform !== "linux")(
  "with more connections than descriptors, on two ports, the process can still open files and says why it refuses",
  async () => {
    const connections = 400
    const program = [process.execPath, `${import.meta.dir}/fewDescriptors.ts`, String(connections)]
    await using child = Bun.spawn(["bash", "-c", 'ulimit -n 256; exec "$0" "$@"', ...program], { stdout: "pipe" })
    const reader = child.stdout.pipeThrough(new TextDecoderStream()).getReader()
    const ports = JSON.parse((await reader.read()).value)
    const sockets = Array.from({ length: connections }, (_, i) =>
      connect(ports[i % 2], "127.0.0.1").on("error", () => {})
    )
    let output = ""
    for (let part = await reader.read(); !part.done; part = await reader.read()) output += part.value
    for (const socket of sockets) socket.destroy()
    expect(output).toContain('{"files":50,"refused":true}')
    expect(
      output.match(/refuses new connections: \d+ are open, and the process is near its limit of 256/g)
    ).toHaveLength(2)
  },
  120_000
)
