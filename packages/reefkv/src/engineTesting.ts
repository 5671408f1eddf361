/** The entry `reefkv/engine/testing`: the tests that a storage engine must pass. */
export { testEngine } from "@reefkv/engine/testing"
