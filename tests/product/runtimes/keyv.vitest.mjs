/** Keyv's own tests for stores. They are for Keyv 5. */
import keyvTestSuite, { keyvIteratorTests } from "@keyv/test-suite"
import Keyv from "keyv"
import { open } from "reefkv"
import { keyvStore } from "reefkv/keyv"
import * as vitest from "vitest"

const db = await open()
keyvTestSuite(vitest, Keyv, () => keyvStore(db))
keyvIteratorTests(vitest, Keyv, () => keyvStore(db))
vitest.afterAll(() => db.close())
