/**
 * Loaded before every test (bunfig.toml). A property without a seed of its own gets this one, so that a commit passes or fails
 * whenever it is tested. `bun run hunt` sets a new one.
 */
import fc from "fast-check"

fc.configureGlobal({ seed: Number(process.env["REEFKV_SEED"] ?? 20261226) })
