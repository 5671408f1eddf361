import atexit
import os
import time
import unittest

from tikv_client import TransactionClient

# The threads of tikv-client 0.0.4 can crash Python if it exits directly after a call.
atexit.register(time.sleep, 0.3)


class OrderTest(unittest.TestCase):
    def test_order_is_stored(self):
        client = TransactionClient.connect([os.environ["REEFKV_PD"]])
        key = f"{self.id()}/order/1".encode()  # the name of the test is its key prefix
        order = client.begin()
        order.put(key, b"tea")
        order.commit()
        later = client.snapshot(client.current_timestamp(), pessimistic=False)
        self.assertEqual(later.get(key), b"tea")
