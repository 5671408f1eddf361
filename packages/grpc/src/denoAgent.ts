/**
 * Deno 2.9 can crash as a whole when its HTTP/2 client reads a GOAWAY frame (denoland/deno#36788). So a channel on Deno says that in
 * its user agent, and a server that stops closes such a connection without the frame.
 */
import type { HeaderList } from "./http2/HpackDecoder.ts"

const agent = "Deno"

export const agentOptions = "Deno" in globalThis ? { "grpc.primary_user_agent": agent } : {}

export const isOfDeno = (headers: HeaderList): boolean =>
  headers.some(([name, value]) => name === "user-agent" && value.startsWith(`${agent} `))
