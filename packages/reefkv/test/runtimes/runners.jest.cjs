const { afterEach, beforeEach, expect, jest: timers, test } = require("@jest/globals")

const [reefkv, testing] = [require("reefkv"), require("reefkv/testing")]
require("./runners.cjs")({ reefkv, testing, timers, test, expect, beforeEach, afterEach })
