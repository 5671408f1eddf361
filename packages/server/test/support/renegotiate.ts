/**
 * A program for Node: a client begins a second handshake on its connection, before and after the server's certificates have changed.
 * It prints what happened. The arguments are the PEM texts of the CA, a certificate and its key.
 */
import { once } from "node:events"
import { createServer } from "node:net"
import { connect, createSecureContext } from "node:tls"
import { makeTlsEntrance } from "../../src/port/TlsEntrance.ts"

const [ca, cert, key] = process.argv.slice(2)
let certificates = { ca, cert, key, context: createSecureContext() }
const entrance = makeTlsEntrance({
  tls: { current: () => certificates },
  deadlineMs: 10_000,
  isCertificateOptional: false,
  onSecure: (socket) => socket.resume(),
  onFailed: (socket) => socket.destroy()
})
const server = createServer(entrance.enter).listen(0, "127.0.0.1")
await once(server, "listening")
const address = server.address()
if (address === null || typeof address === "string") throw new Error("expected a TCP port")

const renegotiate = async (): Promise<string> => {
  const socket = connect({ host: "127.0.0.1", port: address.port, ca, cert, key, maxVersion: "TLSv1.2" })
  await once(socket, "secureConnect")
  return new Promise((resolve) => {
    socket.on("error", () => resolve("refused"))
    socket.renegotiate({}, (error) => resolve(error ? "refused" : "renegotiated"))
    socket.resume()
  })
}
const before = await renegotiate()
certificates = { ...certificates }
console.log(before, await renegotiate())
process.exit(0)
