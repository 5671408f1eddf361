"""Counts checks, prints a line for each group, and makes the keys and values of a run."""

import asyncio
import os
import time

# A group that hangs must not cost the whole run.
GROUP_TIMEOUT_SECONDS = 90
# Later failures are counted, but not printed.
PRINTED_FAILURES_MAX = 20
PRINTED_CHARACTERS_MAX = 600


class Suite:
    def __init__(self, cluster, program):
        self.cluster = cluster
        self.prefix = f"python/{os.getpid()}/{program}/".encode()
        self.passed = 0
        self.failed = 0

    def check(self, is_ok, failure):
        if is_ok:
            self.passed += 1
            return
        self.failed += 1
        if self.failed <= PRINTED_FAILURES_MAX:
            print(f"FAIL {failure[:PRINTED_CHARACTERS_MAX]}")

    def equal(self, got, expected, what):
        self.check(got == expected, f"{what}: {got!r:.250} instead of {expected!r:.250}")

    async def fails(self, call, cause, what):
        """The client raises a plain Exception for every error, so only the text shows the cause."""
        try:
            await call
        except Exception as error:
            self.check(cause in str(error), f"{what}: {error} instead of {cause}")
        else:
            self.check(False, f"{what}: no error instead of {cause}")

    async def group(self, name, checks):
        """An error that ends the group counts as one failure."""
        passed, failed, started = self.passed, self.failed, time.monotonic()
        try:
            await asyncio.wait_for(checks, GROUP_TIMEOUT_SECONDS)
        except Exception as error:
            self.check(False, f"{name}: {error!r}")
        failures = self.failed - failed
        count = self.passed - passed + failures
        print(f"{name:<42} {count:>6} checks {failures:>4} failed {(time.monotonic() - started) * 1000:>6.0f} ms")

    def finish(self):
        print(f"{self.passed} passed, {self.failed} failed")
        return self.failed == 0

    def named(self, name):
        return self.prefix + name.encode()

    def key(self, i):
        return self.named(f"{i:08}")

    def value(self, i):
        """Some values are longer than 255 bytes, because stores keep such values apart from the commit record."""
        return f"value-{i}-{i:0{10 + i % 5 * 100}}".encode()

    def pairs(self, numbers):
        return [(self.key(i), self.value(i)) for i in numbers]
